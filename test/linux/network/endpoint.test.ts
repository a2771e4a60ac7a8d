import { expect, it } from 'vitest';
import { splitEndpoint } from '../../../src/linux/network/endpoint.ts';

it.each([
  ['10.1.0.1:7400', { host: '10.1.0.1', port: 7400 }],
  ['[2001:db8::1]:1', { host: '2001:db8::1', port: 1 }],
  ['node1:65535', { host: 'node1', port: 65_535 }],
  ['node1:65536', null],
  ['node1:0', null],
  ['node1', null],
  ['2001:db8::1:7400', null],
])('splits %s into %j', (text, expected) => {
  expect(splitEndpoint(text)).toEqual(expected);
});
