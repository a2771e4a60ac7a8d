import { describe, expect, it } from 'vitest';
import { apply } from '../../src/cluster/apply/apply.ts';
import type { Command } from '../../src/cluster/command.ts';
import { nodeFenceOf, optionalIn } from '../../src/cluster/critical.ts';
import {
  DISK_TYPES,
  type ResourceDefinition,
  STORAGE_TYPES,
} from '../../src/cluster/definition.ts';
import { editOf } from '../../src/cluster/edit.ts';
import { openEditOf } from '../../src/cluster/open-edit.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { changesFor } from '../../src/cluster/wanted/wanted.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { whyRestartIsUnsafe } from '../../src/planner/unsafe-restart.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import { resource } from '../owner/a-run.ts';
import { applyAll, assign, founded } from './a-cluster.ts';

type Resources = readonly ResourceDefinition[];

const address = (name: string, ip: string) => ({
  ...resource(name, 'floating-ip', []),
  parameters: { address: `${ip}/24` },
});
const LUN = resource('lun', 'disk', []);
const IP = address('ip', '192.0.2.1');
const SECOND = address('second', '192.0.2.2');
const DB = resource('db', 'postgresql', ['lun', 'ip']);
const EXPORTER = { ...resource('exporter', 'application', ['db']), critical: false } as const;
const ALL = [LUN, IP, SECOND, DB, EXPORTER];

const changed = (name: string, change: Partial<ResourceDefinition>): Resources =>
  ALL.map((known) => (known.name === name ? { ...known, ...change } : known));

it('the types of disks are those of the manifests', () => {
  const disks = [...MANIFESTS].filter(([, type]) => type.class === 'disk');
  expect(DISK_TYPES).toEqual(disks.map(([name]) => name));
});

it('the types of storage are those of the manifests', () => {
  const storage = [...MANIFESTS].filter(([, type]) => ['disk', 'mount'].includes(type.class));
  expect(STORAGE_TYPES).toEqual(storage.map(([name]) => name));
});

it.each<[string, Resources, readonly string[]]>([
  ['a timeout', changed('db', { stopTimeoutMs: 1 }), []],
  ['a probe', changed('db', { parameters: { monitor: ['tcp', 'h:1'] } }), []],
  ['a stop command', changed('exporter', { parameters: { stop: ['true'] } }), []],
  ['the order', ALL.toReversed(), []],
  ['a command', changed('exporter', { parameters: { command: ['other'] } }), ['exporter']],
  ['an address', changed('ip', address('ip', '192.0.2.9')), ['ip', 'db', 'exporter']],
  [
    'the addresses of a service',
    changed('db', { needs: ['lun', 'ip', 'second'] }),
    ['db', 'exporter'],
  ],
])('a change of %s restarts only what it must', (_, after, restarts) => {
  expect(editOf(ALL, after)).toEqual({ starts: [], stops: [], restarts });
});

it.each<[string, Resources, string | undefined]>([
  ['a volume', [resource('shared', 'volume', [])], 'shared'],
  [
    'a mount behind a power fence',
    [resource('power', 'power-fence', []), resource('data', 'filesystem', [])],
    'power',
  ],
  ['a disk and a power fence', [resource('power', 'power-fence', []), LUN], undefined],
  ['only a power fence', [resource('power', 'power-fence', [])], undefined],
])('what fences an application that needs %s', (_, needs, fence) => {
  const app = resource(
    'app',
    'application',
    needs.map(({ name }) => name),
  );
  expect(nodeFenceOf(app, [...needs, app])?.name).toBe(fence);
});

it('a resource that a critical one needs is not optional', () => {
  expect(optionalIn(ALL)).toEqual(['exporter']);
  expect(optionalIn([...ALL, resource('web', 'application', ['exporter'])])).toEqual([]);
});

describe('a group that serves at level 2', () => {
  const guard = { group: 'shop', expectedEpoch: 1, node: 'n1' } as const;
  const definitionOf = (resources: Resources, group = 'shop') => ({
    group,
    preferred: [],
    resources,
  });
  const servingAt = (level: number, resources: Resources = ALL) =>
    applyAll(
      { ...founded, level },
      { kind: 'define-group', definition: definitionOf(resources), expectedRevision: 0, by: 't' },
      assign('shop', 0, 'n1'),
      { kind: 'serving', ...guard, timings: [] },
    );
  const changeTo = (state: ClusterState, resources: Resources, group?: string) => {
    const groups = [definitionOf(resources, group)];
    const [change] = changesFor(state, { groups, gone: [], capacities: {}, prune: false }, 't');
    return assertDefined(change, 'a change');
  };
  const codeOf = (state: ClusterState, command: Command) => {
    const { outcome } = apply(state, 9, command);
    return outcome.ok ? null : outcome.code;
  };
  const serving = servingAt(2);

  it('needs consent only if a critical resource stops', () => {
    expect(changeTo(serving, ALL.slice(0, -1))).toMatchObject({
      interrupts: false,
      edit: { stops: ['exporter'] },
    });
    expect(changeTo(serving, changed('db', { parameters: { port: 1 } })).interrupts).toBe(true);
  });

  it('stops for other storage, even if the command asks for a change in place', () => {
    const change = changeTo(serving, changed('lun', { parameters: { identity: 'naa.2' } }));
    expect([change.edit, change.command]).toMatchObject([undefined, { whenDown: true }]);
    const forged = { ...change.command, whenDown: undefined, inPlace: true } as Command;
    expect(codeOf(serving, forged)).toBe('GROUP_OWNED');
  });

  it('keeps a removed address until its owner has reported the newest revision', () => {
    const editing = applyAll(serving, changeTo(serving, [LUN, IP, DB]).command);
    const rival = changeTo(editing, [SECOND], 'rival').command;
    const report = { kind: 'edited', ...guard, failure: null, hasLeftovers: false } as const;
    expect(codeOf(applyAll(editing, { ...report, revision: 1 }), rival)).toBe('DUPLICATE_ADDRESS');
    expect(codeOf(applyAll(editing, { ...report, revision: 2 }), rival)).toBeNull();
  });

  const WEB = resource('web', 'application', ['db']);
  it.each<[string, Resources, string, boolean]>([
    ['a changed critical resource', changed('db', { parameters: { port: 1 } }), 'db', true],
    ['a renamed one', [LUN, IP, { ...DB, name: 'main' }], 'main', true],
    ['an added one', [...ALL, WEB], 'web', false],
    [
      'an added one that another needs',
      [...changed('db', { needs: ['lun', 'ip', 'web'] }), { ...WEB, needs: [] }],
      'web',
      true,
    ],
    ['an optional one', changed('exporter', { parameters: { command: ['x'] } }), 'exporter', false],
    ['a removed one', [LUN, IP, DB], 'second', false],
  ])(
    'knows whether the failure of %s would keep it down after a move',
    (_, after, name, isFatal) => {
      const failure = { resource: name, code: 'START_FAILED', detail: '' };
      const report = {
        kind: 'edited',
        ...guard,
        revision: 2,
        failure,
        hasLeftovers: false,
      } as const;
      const state = applyAll(serving, changeTo(serving, after).command, report);
      const group = assertDefined(state.groups['shop'], 'the group');
      expect(whyRestartIsUnsafe(state, group)?.includes('--rollback shop') ?? false).toBe(isFatal);
      expect(whyRestartIsUnsafe(state, group, { except: ['edit'] })).toBeNull();
      if (isFatal) expect(openEditOf(group).dispensable).not.toContain(name);
    },
  );

  it('keeps an abandoned resource down until an operator restarts it in a later epoch', () => {
    const abandon = { kind: 'abandon', ...guard, resource: 'exporter' } as const;
    const order = { kind: 'order-resource', group: 'shop', verb: 'restart', by: 't' } as const;
    const restart = { ...order, resource: 'exporter' } as const;
    const abandonedIn = ({ groups }: ClusterState) => groups['shop']?.abandoned;
    const entry = { exporter: { node: 'n1', epoch: 1 } };
    expect(codeOf(serving, { ...abandon, node: 'n2' })).toBe('NOT_OWNER');
    expect(abandonedIn(applyAll(serving, abandon, restart))).toEqual(entry);
    const starting = applyAll(
      serving,
      abandon,
      { kind: 'stopped', ...guard, clean: true, proof: 'owner', secret: null },
      assign('shop', 1, 'n2'),
    );
    expect(abandonedIn(applyAll(starting, restart))).toBeUndefined();
    const served = {
      kind: 'serving',
      ...guard,
      expectedEpoch: 2,
      node: 'n2',
      timings: [],
    } as const;
    const moved = applyAll(starting, served);
    expect(abandonedIn(applyAll(moved, { ...order, resource: 'db' }))).toEqual(entry);
    expect(abandonedIn(applyAll(moved, { ...restart, verb: 'reload' }))).toEqual(entry);
    expect(abandonedIn(applyAll(moved, restart))).toBeUndefined();
  });

  it('remembers an abandoned resource when its group is deleted and defined again', () => {
    const definition = assertDefined(serving.groups['shop'], 'the group').definition;
    const again = applyAll(
      serving,
      { kind: 'abandon', ...guard, resource: 'exporter' },
      { kind: 'stopped', ...guard, clean: true, proof: 'owner', secret: null },
      { kind: 'delete-group', group: 'shop', by: 't' },
      { kind: 'define-group', definition, expectedRevision: 0, by: 't' },
    );
    expect(again.groups['shop']?.abandoned).toEqual({ exporter: { node: 'n1', epoch: 1 } });
  });

  it('restarts no storage on its own, and no resource in maintenance', () => {
    const order = { kind: 'order-resource', group: 'shop', verb: 'restart', by: 't' } as const;
    const subject = { kind: 'resource', group: 'shop', resource: 'exporter' } as const;
    const maintained = applyAll(serving, {
      kind: 'set-mode',
      subject,
      mode: 'maintenance',
      by: 't',
    });
    const stopped = applyAll(serving, {
      kind: 'set-mode',
      subject: { kind: 'group', group: 'shop' },
      mode: 'standby',
      by: 't',
    });
    expect(codeOf(stopped, { ...order, resource: 'db' })).toBe('GROUP_STANDBY');
    expect(codeOf(serving, { ...order, resource: 'db' })).toBeNull();
    expect(codeOf(serving, { ...order, resource: 'lun' })).toBe('STORAGE_NEEDS_EPOCH');
    expect(codeOf(serving, { ...order, resource: 'typo' })).toBe('UNKNOWN_RESOURCE');
    expect(codeOf(maintained, { ...order, resource: 'db' })).toBe('IN_MAINTENANCE');
  });
});
