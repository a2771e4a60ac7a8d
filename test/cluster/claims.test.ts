/** A thing belongs to one group. */
import { describe, expect, it } from 'vitest';
import { CLAIMS_BY_TYPE } from '../../src/cluster/claims/by-type.ts';
import type { Command } from '../../src/cluster/command.ts';
import type { GroupDefinition, ResourceDefinition } from '../../src/cluster/definition.ts';
import { newAddressesOf } from '../../src/cluster/new-addresses.ts';
import { DEFAULT_POLICY, type GroupPolicy } from '../../src/cluster/policy.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { changesFor, tryChanges } from '../../src/cluster/wanted/wanted.ts';
import { claimsByType } from '../tools/generate.ts';
import { aVolume } from '../volume/a-volume.ts';
import {
  applyAll,
  assign,
  founded,
  group,
  member,
  outcomeOf,
  refusal,
  resource,
} from './a-cluster.ts';

const by = 'ada';
const UPGRADE: Command = { kind: 'set-level', level: 2 };
const firstLevel: ClusterState = { ...founded, groups: {} };
const empty = applyAll(firstLevel, UPGRADE);

const of = (type: string, parameters: ResourceDefinition['parameters']): ResourceDefinition => ({
  ...resource(type, type),
  parameters,
});
const ip = (address: string) => of('floating-ip', { address });
const disk = (identity: string) => of('disk', { identity });
const mount = (directory: string) => of('filesystem', { directory });
const redis = (directory: string) => of('redis', { directory });
const unit = (name: string) => of('systemd', { unit: name });
const nfs = (directory: string, options: string) =>
  of('nfs-export', { directory, options: [options] });
const emulated = (segment: string) => of('emulated-address', { segment, address: 'x' });
const X = ip('192.0.2.1/24');
const Y = ip('192.0.2.2/24');

/** The resources are named r0, r1, … */
function named(name: string, ...resources: ResourceDefinition[]): GroupDefinition {
  return {
    group: name,
    preferred: [],
    resources: resources.map((each, at) => ({ ...each, name: `r${at}` })),
  };
}

function define(definition: GroupDefinition, expectedRevision = 0): Command {
  return { kind: 'define-group', definition, expectedRevision, by, whenDown: true };
}

const defineVolume: Command = {
  kind: 'define-volume',
  definition: aVolume({ interconnect: 'net-a' }),
  expectedRevision: 0,
  by,
};

/** Starts the group `a` on n1. */
function served(state: ClusterState): ClusterState {
  const owned = applyAll(state, assign('a', group(state, 'a').epoch, 'n1'));
  return applyAll(owned, { kind: 'serving', ...ownerOf(owned), timings: [] });
}

function stopped(state: ClusterState): ClusterState {
  return applyAll(state, {
    kind: 'stopped',
    ...ownerOf(state),
    clean: true,
    proof: 'owner',
    secret: null,
  });
}

const ownerOf = (state: ClusterState) => ({
  group: 'a',
  expectedEpoch: group(state, 'a').epoch,
  node: 'n1',
});

function inBothOrders(a: Command, b: Command, state = empty): readonly string[] {
  const outcomes = [outcomeOf(applyAll(state, a), b), outcomeOf(applyAll(state, b), a)];
  return outcomes.map((outcome) => (outcome.ok ? 'ok' : outcome.code));
}
const REFUSED = ['DUPLICATE_ADDRESS', 'DUPLICATE_ADDRESS'];
const ACCEPTED = ['ok', 'ok'];

function tryFile(state: ClusterState, groups: GroupDefinition[], gone: string[] = []) {
  const changes = changesFor(state, { groups, gone, capacities: {}, prune: false }, by);
  return { order: changes.map(({ name }) => name), refused: tryChanges(state, changes).refused };
}

it('the state machine has the claims of the manifests (else: npm run generate)', () => {
  expect(CLAIMS_BY_TYPE).toEqual(claimsByType());
});

describe('two groups', () => {
  it.each([
    ['a disk', disk('naa.60AB'), disk('naa.60ab')],
    ['a disk and its link', disk('naa.6'), of('disk', { device: ['/dev/disk/by-id/wwn-0x6'] })],
    [
      'a namespace and its link',
      disk('eui.6'),
      of('disk', { device: '/dev/disk/by-id/nvme-eui.6' }),
    ],
    ['a device', of('disk', { device: ['/dev/a'] }), of('disk', { 'device@n2': ['/dev/a'] })],
    ['an IPv4 address', X, ip('192.0.2.1/32')],
    ['an IPv6 address', ip('2001:db8::a/64'), ip('2001:0DB8:0:0::A/48')],
    ['a MAC', of('virtual-mac', { mac: '02:AA' }), of('virtual-mac', { mac: '02:aa' })],
    ['a mount point', mount('/srv/a'), of('bind', { directory: '/srv//b/.././a/' })],
    ['nested mounts', mount('/srv/all'), mount('/srv/all/x/db')],
    ["a directory on the other's mount", mount('/srv/a'), redis('/srv/a/data')],
    ['nested directories', redis('/srv/a'), of('nfs-server', { directory: '/srv/a/b' })],
    ['a volume group', of('volume-group', { vgname: 'v' }), of('volume-group', { vgname: 'v' })],
    ['a unit', unit('nginx'), unit('nginx.service')],
    [
      'a pid file',
      of('application', { 'pid-file': '/p' }),
      of('application', { 'pid-file': '/p' }),
    ],
    ['an export', nfs('/a', 'fsid=1'), nfs('/a/', 'fsid=2')],
    ['an fsid', nfs('/a', 'rw,fsid=16'), nfs('/b', 'fsid=0x10')],
    ['an emulated address', emulated('/a'), emulated('/a')],
  ])('cannot share %s', (_, first, second) => {
    const [a, b] = [define(named('a', first)), define(named('b', second))];
    expect(inBothOrders(a, b)).toEqual(REFUSED);
    expect(inBothOrders(a, b, firstLevel)).toEqual(ACCEPTED);
  });

  it.each([
    ['paths that begin alike', mount('/srv/a'), mount('/srv/ab')],
    ['a path on two nodes', of('disk', { 'device@n1': '/a' }), of('disk', { 'device@n2': '/a' })],
    ['one name for different things', unit('db'), of('volume-group', { vgname: 'db' })],
    ['a service and a socket', unit('db'), unit('db.socket')],
    ['an NFS root each', nfs('/a', 'fsid=0'), nfs('/b', 'fsid=0')],
    ['one address on two segments', emulated('/a'), emulated('/b')],
  ])('may have %s', (_, first, second) => {
    expect(inBothOrders(define(named('a', first)), define(named('b', second)))).toEqual(ACCEPTED);
  });

  it('may share a unit, but no address, if they have no node in common', () => {
    const both = (shared: ResourceDefinition, policy: Partial<GroupPolicy>) =>
      inBothOrders(
        define({ ...named('a', shared), policy: { ...DEFAULT_POLICY, only: ['n1'] } }),
        define({ ...named('b', shared), policy: { ...DEFAULT_POLICY, ...policy } }),
      );
    expect(both(unit('u'), { only: ['n2'] })).toEqual(ACCEPTED);
    expect(both(unit('u'), { never: ['n1'] })).toEqual(ACCEPTED);
    expect(both(unit('u'), { only: ['n1', 'n2'] })).toEqual(REFUSED);
    expect(both(X, { only: ['n2'] })).toEqual(REFUSED);
  });
});

it.each([
  ['nested mounts and a service', [mount('/a'), mount('/a/b/log'), redis('/a/b')], true],
  ['two exports of one directory', [nfs('/a', 'fsid=1'), nfs('/a', 'fsid=1')], true],
  ['two mounts on one point', [mount('/a'), mount('/a')], false],
  ['two services in one directory', [redis('/a'), of('mariadb', { directory: '/a' })], false],
  ['a service inside another', [redis('/a/b'), of('postgresql', { directory: '/a' })], false],
])('one group with %s', (_, resources, isAccepted) => {
  expect(outcomeOf(empty, define(named('a', ...resources))).ok).toBe(isAccepted);
});

it.each<Command>([
  {
    kind: 'admit-member',
    member: { ...member(4), addresses: { 'net-a': '[FD00::0:1]:7000' } },
    invitation: null,
  },
  {
    kind: 'set-interconnect',
    interconnect: 'net-a',
    addresses: { n1: '10.0.0.9:1', n2: '[fd00::1]:1' },
    by,
  },
  { kind: 'set-witness', address: `[fd00::1]:7401/${'k'.repeat(43)}`, by },
])('$kind and a floating address exclude each other', (command) => {
  expect(inBothOrders(command, define(named('a', ip('fd00::1/64'))))).toEqual(REFUSED);
});

it('members may share a host', () => {
  const addresses = { n2: '10.0.0.1:7001' };
  expect(
    outcomeOf(empty, { kind: 'set-interconnect', interconnect: 'net-a', addresses, by }).ok,
  ).toBe(true);
});

it('a volume keeps its disk and its mount point at both levels, and holds the data of services', () => {
  for (const rival of [disk('naa.6001'), mount('/srv'), mount('/srv/shared/a')]) {
    const command = define(named('a', rival));
    expect(inBothOrders(defineVolume, command)).toEqual(REFUSED);
    expect(inBothOrders(defineVolume, command, firstLevel)).not.toContain('ok');
  }
  expect(inBothOrders(defineVolume, define(named('a', redis('/srv/shared/a'))))).toEqual(ACCEPTED);
  expect(inBothOrders(defineVolume, define(named('a', redis('/srv'))))).toEqual(REFUSED);
});

describe('a running group', () => {
  const running = served(applyAll(empty, define(named('a', X))));

  it('holds its old and its pending claims, and cannot roll back to what another has taken', () => {
    const pending = applyAll(running, define(named('a', Y), 1));
    expect(refusal(pending, define(named('b', X)))).toBe('DUPLICATE_ADDRESS');
    expect(refusal(pending, define(named('b', Y)))).toBe('DUPLICATE_ADDRESS');
    const taken = applyAll(stopped(pending), define(named('a', Y), 1), define(named('b', X)));
    expect(refusal(taken, define(named('a', X), 2))).toBe('DUPLICATE_ADDRESS');
  });

  it('changes or goes before the group that takes its address', () => {
    const moved = { order: ['a', 'b'], refused: null };
    expect(tryFile(running, [named('b', X), named('a', Y)])).toEqual(moved);
    expect(tryFile(running, [named('b', X)], ['a'])).toEqual(moved);
  });

  it('gives away no address that it keeps, and swaps none', () => {
    expect(tryFile(running, [named('b', X), named('a', X, Y)]).refused?.name).toBe('b');
    const two = applyAll(running, define(named('b', Y)));
    expect(tryFile(two, [named('a', Y), named('b', X)]).refused?.detail).toBe(
      'group a: IP address 192.0.2.2 is already used by group b',
    );
  });
});

describe('an upgrade', () => {
  const old = served(applyAll(firstLevel, define(named('a', X)), define(named('b', X, Y))));
  const upgraded = applyAll(old, UPGRADE);

  it('lets groups with an old conflict change, but adds no conflict', () => {
    const both = [named('a', X, unit('u')), named('b', X)];
    expect(tryFile(upgraded, both)).toEqual({ order: ['a', 'b'], refused: null });
    expect(tryFile(upgraded, [named('b', Y)]).refused).toBeNull();
    expect(refusal(upgraded, define(named('a', X, Y), 1))).toBe('DUPLICATE_ADDRESS');
    expect(refusal(upgraded, define(named('c', X)))).toBe('DUPLICATE_ADDRESS');
  });

  it('does not strand a pending definition', () => {
    const change = define(named('a', Y), 1);
    expect(outcomeOf(stopped(applyAll(old, change, UPGRADE)), change).ok).toBe(true);
  });

  it('makes no address new, and adds no field to a state of the first level', () => {
    expect(newAddressesOf(group(upgraded, 'a'))).toEqual([]);
    const changed = applyAll(stopped(old), define(named('a', Y), 1));
    expect(group(changed, 'a')).not.toHaveProperty('addedAddresses');
  });
});

it('an address is new until the whole group has served it', () => {
  const newIn = (state: ClusterState) => newAddressesOf(group(state, 'a'));
  const defined = applyAll(empty, define(named('a', X)));
  expect(newIn(defined)).toEqual(['r0']);
  expect(newIn(served(defined))).toEqual([]);
  const added = applyAll(stopped(served(defined)), define(named('a', Y, X), 1));
  expect(newIn(added)).toEqual(['r0']);
  const reordered = applyAll(added, define(named('a', X, Y), 2));
  expect(newIn(reordered)).toEqual(['r1']);
  const partly = applyAll(reordered, { kind: 'set-up-to', group: 'a', resource: 'r0', by });
  expect(newIn(served(partly))).toEqual(['r1']);
  expect(newIn(served(reordered))).toEqual([]);
});
