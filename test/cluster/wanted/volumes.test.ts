/** What `holdfast apply` does to volumes, and what the log refuses of it. */
import { expect, it } from 'vitest';
import type { VolumeDefinition } from '../../../src/cluster/definition.ts';
import { changesFor, tryChanges, type Wanted } from '../../../src/cluster/wanted/wanted.ts';
import { aVolume } from '../../volume/a-volume.ts';
import { member, volume } from '../../volume/a-volume-state.ts';
import { founded, resource } from '../a-cluster.ts';

const shared = volume('running', [member(1), member(2)]);
const state = { ...founded, level: 2, groups: {}, witness: 'disk:naa.9', volumes: { shared } };
const NOTHING: Wanted = { groups: [], gone: [], capacities: {}, prune: false };

const changes = (wanted: Partial<Wanted>) => changesFor(state, { ...NOTHING, ...wanted }, 'test');
const changed = (change: Partial<VolumeDefinition>) => ({
  volumes: [{ ...shared.definition, ...change }],
});

function second(identity: string, directory: string, interconnect = 'net-a'): Partial<Wanted> {
  const { disk, filesystem } = aVolume();
  return changed({
    volume: 'other',
    disk: { ...disk, parameters: { identity } },
    filesystem: { ...filesystem, directory },
    interconnect,
  });
}

function groupWith(type: string, parameters: Record<string, string>): Partial<Wanted> {
  const resources = [{ ...resource('one', type), parameters }];
  return { groups: [{ group: 'db', preferred: [], resources }] };
}

it.each<[string, Partial<Wanted>, readonly string[]]>([
  ['repeats a volume', { ...changed({}), prune: true }, []],
  ['prunes, and has no `volumes:`', { prune: true }, []],
  ['leaves a volume out', { volumes: [] }, []],
  ['prunes, and leaves a volume out', { volumes: [], prune: true }, ['delete, interrupts']],
  ['deletes a volume', { gone: ['shared'] }, ['delete, interrupts']],
  ['names all members', changed({ nodes: ['n1', 'n2'] }), ['change']],
  ['leaves a member out', changed({ nodes: ['n1'] }), ['change, interrupts']],
  ['changes `on-expulsion`', changed({ onExpulsion: 'reset' }), ['change']],
  ['adds a volume with a longer directory name', second('naa.2', '/srv/shared2'), ['create']],
])('a file that %s', (_, wanted, expected) => {
  const made = changes(wanted);
  expect(made.map((change) => change.what + (change.interrupts ? ', interrupts' : ''))).toEqual(
    expected,
  );
  expect(tryChanges(state, made).refused).toBeNull();
});

it.each<[string, Partial<Wanted>, RegExp]>([
  ['a second volume on the disk', second('naa.6001', '/b'), /disk .* used by volume/],
  ['a second volume above the first', second('naa.2', '/srv'), /lies above/],
  ['a second volume on another interconnect', second('naa.2', '/b', 'net-b'), /one interconnect/],
  ['a volume on an unknown interconnect', second('naa.2', '/b', 'none'), /no interconnect none/],
  ["a volume on the witness's disk", second('naa.9', '/b'), /WITNESS_DISK_SHARED/],
  [
    'a group on the disk of a volume',
    groupWith('disk', { identity: 'naa.6001' }),
    /used by volume/,
  ],
  ['a bind inside a volume', groupWith('bind', { directory: '/srv/./shared/a' }), /lies below/],
])('the log refuses %s', (_, wanted, why) => {
  expect(JSON.stringify(tryChanges(state, changes(wanted)).refused)).toMatch(why);
});
