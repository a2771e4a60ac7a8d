import * as fc from 'fast-check';

/** Runs a property without throwing if it fails. Negative controls use it to look at the counterexample. */
export async function outcomeOf<Values>(
  property: fc.Property<Values>,
  parameters: fc.Parameters<Values>,
): Promise<fc.RunDetails<Values>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<Values>>();
  const plugins = [() => ({ onAllRunsComplete: resolve })];
  // One of the default plugins is what throws.
  await fc.assert(property, { ...parameters, noDefaultPlugins: true, plugins });
  return await promise;
}
