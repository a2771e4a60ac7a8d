import { expect, it } from 'vitest';
import { otherNodes } from '../../src/dashboard/page/other-nodes.ts';

const member = (number: number, state: 'alive' | 'dead' = 'alive') => ({
  node: `node${number}`,
  self: number === 1,
  state,
  addresses: { a: `10.1.0.${number}:7400`, b: `[fd00::${number}]:7400` },
});

it.each([
  ['https://node1:7443/', 'https://node2:7443/'],
  ['https://node1.example.org/', 'https://node2.example.org/'],
  ['https://10.1.0.1:7443/', 'https://10.1.0.2:7443/'],
  ['https://[fd00::1]:7443/', 'https://[fd00::2]:7443/'],
  ['https://192.0.2.1:7443/', 'https://node2:7443/'],
  ['http://127.0.0.1:8080/', null],
])('from %s, the way to the living node is %s', (page, href) => {
  const members = [member(1), member(2), member(3, 'dead')];
  expect(otherNodes(members, new URL(page))).toEqual([{ node: 'node2', href }]);
});

it('a node that was cut off names all others, because they may be the living ones', () => {
  const members = [member(1), member(2, 'dead'), member(3, 'dead')];
  expect(otherNodes(members, new URL('https://node1/'))).toHaveLength(2);
});
