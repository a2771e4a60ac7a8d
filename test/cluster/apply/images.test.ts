import { expect, it } from 'vitest';
import { pinOf } from '../../../src/cluster/apply/images.ts';
import type { Command, CommandOf } from '../../../src/cluster/command.ts';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { isSameImage } from '../../../src/cluster/image-pin.ts';
import { CONTAINER_LEVEL, levelNeeded } from '../../../src/cluster/level.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import {
  applyAll,
  assign,
  definition,
  founded,
  group,
  onN1,
  refusal,
  releaseTo,
  resource,
  stoppedN1,
} from '../a-cluster.ts';

const SHOP = 'shop:1';
const box = (name: string, image: string): ResourceDefinition => ({
  ...resource(name, 'container'),
  parameters: { image },
});
const define = (expectedRevision: number, ...resources: ResourceDefinition[]): Command => ({
  kind: 'define-group',
  definition: { ...definition('web'), resources },
  expectedRevision,
  by: 'op',
  inPlace: true,
});
const pin = (id: string, replaces: string | null, image = SHOP, node = 'n1'): Command => ({
  kind: 'pin-image',
  group: 'web',
  expectedEpoch: 1,
  pin: { parameters: { image }, node, id, digests: [] },
  replaces,
});
const order = (resource: string, verb: 'restart' | 'reload'): Command => ({
  kind: 'order-resource',
  group: 'web',
  resource,
  verb,
  by: 'op',
});
const pinsIn = (state: ClusterState) =>
  group(state).images?.map(({ id, node, mayRenew }) => (mayRenew ? `${id} renews on ${node}` : id));

const LAUNCHED = applyAll(
  founded,
  { kind: 'set-level', level: CONTAINER_LEVEL },
  define(1, box('shop', SHOP), box('cache', 'cache:1')),
  assign('web', 0, 'n1'),
  pin('a', null),
  pin('c', null, 'cache:1'),
);
const PINNED = applyAll(LAUNCHED, { kind: 'serving', ...onN1, timings: [] });

it('a pin outlasts its owner', () => {
  const moved = applyAll(PINNED, releaseTo('n2'), stoppedN1, assign('web', 1, 'n2'));
  expect(pinOf(group(moved), SHOP)).toMatchObject({ id: 'a', node: 'n1' });
  expect(pinOf(group(moved), 'shop:2')).toBeNull();
});

it('only the owner replaces a pin, and only one that it has seen', () => {
  expect(refusal(PINNED, pin('b', 'a', SHOP, 'n2'))).toBe('NOT_OWNER');
  const renewed = applyAll(PINNED, pin('b', 'a'));
  expect(pinsIn(renewed)).toEqual(['c', 'b']);
  expect(refusal(renewed, pin('a', null))).toBe('IMAGE_DIFFERS');
  expect(pinsIn(applyAll(renewed, pin('b', 'a')))).toEqual(['c', 'b']);
});

it("only an operator's restart allows another image, and only until the next launch", () => {
  const restart = { ...releaseTo(null), reason: 'restart' } as CommandOf<'release'>;
  const ordered = { ...restart, renewsImages: true } as const;
  const after = (...commands: Command[]) => pinsIn(applyAll(PINNED, ...commands));
  expect(after(restart)).toEqual(['a', 'c']);
  expect(after(order('shop', 'reload'))).toEqual(['a', 'c']);
  expect(after(order('shop', 'restart'))).toEqual(['a renews on n1', 'c']);
  expect(after(order('shop', 'restart'), pin('a', 'a'))).toEqual(['c', 'a']);
  expect(after(ordered)).toEqual(['a renews on n1', 'c renews on n1']);
  expect([ordered, pin('a', null)].map(levelNeeded)).toEqual([CONTAINER_LEVEL, CONTAINER_LEVEL]);
});

it('a restart allows no other image on an owner that has not launched the pinned one', () => {
  const onN2 = { group: 'web', expectedEpoch: 2, node: 'n2' };
  const moved = applyAll(PINNED, releaseTo('n2'), stoppedN1, assign('web', 1, 'n2'));
  const ordered = applyAll(
    moved,
    { kind: 'serving', ...onN2, timings: [] },
    order('shop', 'restart'),
  );
  expect(pinsIn(ordered)).toEqual(['a', 'c']);
});

it.each([
  ['has served', PINNED, ['a', 'c']],
  ['has never served', LAUNCHED, undefined],
])('a group that %s is deleted and defined again', (_, before, pins) => {
  const deletion: Command = { kind: 'delete-group', group: 'web', by: 'op' };
  const again = applyAll(
    before,
    releaseTo(null),
    stoppedN1,
    deletion,
    define(0, box('shop', SHOP)),
  );
  expect(pinsIn(again)).toEqual(pins);
});

it('the pin of a removed container stays while a rollback may bring that container back', () => {
  const editing = applyAll(PINNED, define(2, box('shop', SHOP)), pin('a', 'a'));
  expect(pinsIn(editing)).toEqual(['c', 'a']);
  const done = { ...onN1, revision: 3, failure: null, hasLeftovers: false };
  expect(pinsIn(applyAll(editing, { kind: 'edited', ...done }, pin('a', 'a')))).toEqual(['a']);
});

it.each([
  [{ id: 'config', digests: [] }, true],
  [{ id: 'index', digests: ['index'] }, true],
  [{ id: 'other', digests: ['other index'] }, false],
])('an engine that reports %j has the pinned image: %s', (found, isSame) => {
  expect(isSameImage({ id: 'config', digests: ['manifest', 'index'] }, found)).toBe(isSame);
});
