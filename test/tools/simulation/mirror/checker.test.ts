/** Each rule of the mirror's checker reports. `controls.suite.ts` shows that in whole histories. */
import { beforeEach, expect, it } from 'vitest';
import { MirrorChecker } from '../checkers/mirror.ts';

let broken: string[];
let checker: MirrorChecker;

beforeEach(() => {
  broken = [];
  const durableOn = (node: string) => (node === 'node1' ? ['record'] : []);
  checker = new MirrorChecker((rule, node) => broken.push(`${rule}: ${node}`), 'g', durableOn);
  checker.committed(['node1'], { owner: 'node1', epoch: 2 });
  checker.opened('node1', 2);
  checker.acknowledged('record');
});

it('an old owner may write to its stale leg', () => {
  checker.opened('node2', 1);
  checker.landed('node2', 1);
  checker.compared([]);
  expect(broken).toEqual([]);
});

it('a record must be durable before it is acknowledged', () => {
  checker.acknowledged('another record');
  expect(broken).toEqual(['a current leg has every record: node1']);
});

it('a leg must have all records before it becomes current', () => {
  checker.committed(['node1', 'node2'], { owner: 'node1', epoch: 2 });
  expect(broken).toEqual(['a current leg has every record: node2']);
});

it('the owner must not mount a stale leg', () => {
  checker.committed(['node1'], { owner: 'node2', epoch: 3 });
  checker.opened('node2', 3);
  expect(broken).toEqual(['no stale leg serves: node2']);
});

it('an old epoch must not write to the leg of the new owner', () => {
  checker.landed('node1', 1);
  expect(broken).toEqual(['no late write: node1']);
});

it('paired legs must be equal', () => {
  checker.compared([3]);
  expect(broken).toEqual(['the legs are equal: world']);
});
