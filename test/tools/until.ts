/** Tests, laboratories and benchmarks wait as the demo does. */
export * from '../../src/demo/until.ts';
