/** For each command: large states, and the fields that make it do the most work there. */
import type { Command, CommandOf } from '../../../../src/cluster/command.ts';
import type { FileLocks } from '../../../../src/cluster/file-locks/schema.ts';
import { FEATURE_LEVEL } from '../../../../src/cluster/level.ts';
import type { Leg } from '../../../../src/cluster/mirror.ts';
import { DEFAULT_POLICY } from '../../../../src/cluster/policy.ts';
import {
  type ClusterState,
  DELETED_LIMIT,
  emptyState,
  firstVolumeState,
  HISTORY_LIMIT,
  TOMBSTONE_LIMIT,
  type VolumeState,
} from '../../../../src/cluster/state.ts';
import { firstTiming } from '../../../../src/cluster/timing.ts';
import { LIMITS } from '../../../../src/lib/limits.ts';
import { mapValues } from '../../../../src/lib/map.ts';
import { aVolume } from '../../../volume/a-volume.ts';
import { aRequest } from '../../../volume/lock-kernel.ts';
import {
  applyAll,
  assign,
  definition,
  founded,
  group,
  member,
  resource,
  serving,
} from '../../a-cluster.ts';
import { WORST_LOCKS } from './worst-locks.ts';

const MEMBERS = 32;
const by = 'op';
const numbers = (length: number) => Array.from({ length }, (_, at) => at + 1);
const names = numbers(LIMITS.groups.most - 1).map((at) => `g${at}`);
const nodes = numbers(MEMBERS).map((at) => `n${at}`);
const wanted = { detectionMs: 100, leaseMs: 6_000 };
const terms = { id: 'x', purpose: 'disarm', forMs: 9 } as const;
const guard = { group: 'g1', expectedEpoch: 1 };
const owner = { ...guard, node: 'n1' };
const volume = 'shared';
const { evidence } = assign('g1', 1, 'n1');

/** Each group has claims of its own, and starts after the one before it. */
const linked = (at: number) => ({
  ...definition(`g${at}`),
  resources: definition('').resources.map((each) => ({
    ...each,
    parameters: { identity: `eui.${at}`, directory: `/srv/g${at}`, address: `fd00::${at}/64` },
  })),
  policy: { ...DEFAULT_POLICY, after: [`g${at - 1}`] },
});

const mounted: VolumeState = {
  ...firstVolumeState(aVolume({ interconnect: 'net-a' }), 1),
  phase: 'running',
  members: numbers(MEMBERS).map((epoch) => ({
    node: `n${epoch}`,
    number: epoch,
    epoch,
    addresses: {},
    status: 'mounted',
    step: 'stopped',
    isSuspended: false,
    wantsToLeave: false,
    failure: null,
  })) as VolumeState['members'],
};

/** All groups are like the group `web` of `small`. */
function large(small: ClusterState, shared: Partial<VolumeState> = {}): ClusterState {
  const members = numbers(MEMBERS).map((at) => [
    `n${at}`,
    { ...small.members['n1'], member: member(at), initiators: [`iqn.${at}`] },
  ]);
  const groups = names.map((name, at) => [name, { ...group(small), definition: linked(at + 1) }]);
  return {
    ...small,
    timing: firstTiming(wanted),
    members: Object.fromEntries(members),
    groups: Object.fromEntries(groups),
    volumes: { shared: { ...mounted, ...shared } },
    removed: numbers(TOMBSTONE_LIMIT).map((at) => ({
      ...member(100 + at),
      initiators: [`old.${at}`],
    })),
    deleted: numbers(DELETED_LIMIT).map((at) => `gone${at}`),
    history: numbers(HISTORY_LIMIT).flatMap(() => small.history.slice(-1)),
  };
}

const idle = large(founded, { members: [] });
const busy = large(serving);
const extended = applyAll(busy, { kind: 'extend', node: 'n1', ...terms });
const takingOver = applyAll(busy, assign('g1', 1, 'n2'));
const power = { ...definition('g1'), resources: [resource('power', 'power-fence')] };
const powered = {
  ...busy,
  groups: { ...busy.groups, g1: { ...group(busy, 'g1'), definition: power } },
};
const unrecorded = {
  ...takingOver,
  groups: mapValues(takingOver.groups, (known) => ({
    ...known,
    definition: { ...known.definition, resources: [resource('db', 'redis')] },
  })),
};
const recording = applyAll(unrecorded, { kind: 'set-level', level: FEATURE_LEVEL });
const upgraded = { ...busy, level: FEATURE_LEVEL };
const service = { group: 'g1', resource: 'db' };
const record = { identity: '7', version: '', accounts: [] };
const editor = { group: 'g1', expectedEpoch: 2, node: 'n2' };
const servingData = applyAll(recording, { kind: 'serving', ...editor, timings: [] });
const recorded = applyAll(recording, {
  kind: 'record-data',
  ...service,
  expectedEpoch: 2,
  node: 'n2',
  record,
});
const leg = { group: 'g1', resource: 'mirror', node: 'n1' };
const disks = { id: 'new', legBytes: 2 ** 40, blockBytes: 512 };
const mirrorResource = {
  ...resource('mirror', 'mirror'),
  parameters: { legs: ['n1=/dev/a', 'n2=/dev/a'] },
};

/** Each group has a mirror, and `n1` has a current leg of each. */
function mirrored(other: Leg['state'], keys = names.map((name) => `${name}/mirror`)): ClusterState {
  const legs = { n1: { id: 'a', state: 'current' }, n2: { id: 'b', state: other } } as const;
  const mirror = { ...disks, legs, pairing: { id: 1, source: 'n1' }, pairings: 1, mark: 1 };
  return {
    ...upgraded,
    groups: mapValues(busy.groups, (known) => ({
      ...known,
      definition: { ...known.definition, resources: [mirrorResource] },
    })),
    mirrors: Object.fromEntries(
      keys.map((key) => [key, { ...mirror, version: 2, backlog: null, id: key }]),
    ),
  };
}

const paired = mirrored('current');
const copying = mirrored('incomplete');
const unowned = {
  ...paired,
  groups: { ...paired.groups, [leg.group]: { ...group(paired, leg.group), owner: null } },
};
const uncreated = mirrored(
  'current',
  names.slice(1).map((name) => `${name}/mirror`),
);
const invitation = { peerId: 'key', node: null, role: 'voter', expiresAtMs: 1, by } as const;
const invited = applyAll(busy, { kind: 'invite', ...invitation });
const leaving = applyAll(idle, { kind: 'set-role', node: 'n2', role: 'leaving', by });
const lockCalls = [
  { verb: 'unlock' },
  { verb: 'close' },
  { verb: 'try', isExclusive: false },
  { verb: 'wait', owner: 0 },
  { verb: 'cancel' },
] as const;
const allWoken = (locks: FileLocks): FileLocks => ({
  ...locks,
  files: locks.files.map((file) => ({
    ...file,
    held: file.held.slice(1),
    waiting: [],
    woken: file.waiting,
  })),
});

type Cases = {
  readonly [Kind in Command['kind']]: readonly (readonly [
    ClusterState,
    Omit<CommandOf<Kind>, 'kind'>,
  ])[];
};

export const WORST_CASES: Cases = {
  'create-cluster': [[emptyState, { clusterId: 'lab', firstEpoch: 1 }]],
  invite: [[busy, invitation]],
  'revoke-invitation': [[invited, { peerId: 'key', by }]],
  'admit-member': [[invited, { member: member(MEMBERS + 1), invitation: 'key' }]],
  'set-role': [[busy, { node: 'n1', role: 'leaving', by }]],
  'set-witness': [[busy, { address: 'disk:naa.6001405aaaaaaaaaaaaaaaaaaaaaaaaa', by }]],
  'remove-member': [[leaving, { node: 'n2' }]],
  recover: [[busy, { survivors: ['n2'], epochJump: 1, by }]],
  'define-group': [1, FEATURE_LEVEL].map((level) => [
    { ...busy, level },
    { definition: linked(LIMITS.groups.most), expectedRevision: 0, by },
  ]),
  'delete-group': [[idle, { group: 'g1', by }]],
  assign: [[busy, assign('g1', 1, 'n2')]],
  release: [[busy, { ...guard, to: 'n2', reason: 'move', by }]],
  'teardown-hash': [[busy, { ...owner, secretHash: 'ab'.repeat(32) }]],
  extend: [[busy, { node: 'n1', ...terms }]],
  'extension-held': [[extended, { node: 'n1', id: 'x' }]],
  'end-extension': [[extended, { node: 'n1', id: 'x', detail: '' }]],
  'extensions-counted': [
    [
      extended,
      { left: Object.keys(extended.members).map((node) => ({ node, id: 'x', leftMs: 1 })) },
    ],
  ],
  'owner-silent': [[extended, { node: 'n1', isSilent: true }]],
  disarm: [[extended, { forMs: 9, expiresAtMs: 9, by }]],
  arm: [[{ ...extended, disarmed: { forMs: 9, expiresAtMs: 9, by } }, { by }]],
  vouch: [[extended, { nodes: ['n1'], groups: names, by }]],
  vacated: [[extended, owner]],
  stopped: [[busy, { ...owner, clean: true, proof: 'owner', secret: null }]],
  fenced: [[busy, { ...owner, disk: 'disk' }]],
  'power-fenced': [[powered, { ...owner, bootId: '' }]],
  serving: [[takingOver, { group: 'g1', expectedEpoch: 2, node: 'n2', timings: [] }]],
  report: [[busy, { ...owner, timings: [] }]],
  repair: [[busy, { ...owner, resource: 'app', action: 'restart', code: 'X', detail: '' }]],
  resumed: [
    [
      upgraded,
      {
        group: guard.group,
        epoch: guard.expectedEpoch,
        node: owner.node,
        unservedMs: 1,
        lastedMs: 1,
        isPlanned: false,
      },
    ],
  ],
  'last-served': [
    [upgraded, { group: guard.group, epoch: guard.expectedEpoch, node: owner.node, unservedMs: 1 }],
  ],
  'still-served': [[upgraded, { agoMs: 1, except: names }]],
  'takeover-failed': [[busy, { ...owner, code: 'X', detail: '' }]],
  expired: [[busy, { ...guard, detail: '' }]],
  'set-mode': [[busy, { subject: { kind: 'node', node: 'n1' }, mode: 'online', by }]],
  'set-up-to': [[busy, { group: 'g1', resource: 'data', by }]],
  'set-level': [[unrecorded, { level: FEATURE_LEVEL }]],
  'record-data': [[recording, { ...service, expectedEpoch: 2, node: 'n2', record }]],
  'stamp-data': [[recorded, { ...service, expectedEpoch: 2, identity: '7', stamp: { atMs: 1 } }]],
  'pin-image': [
    [
      recorded,
      {
        group: service.group,
        expectedEpoch: 2,
        pin: { parameters: { image: 'shop:1' }, node: 'n2', id: 'sha256:0a', digests: [] },
        replaces: null,
      },
    ],
  ],
  'judge-restart': [[recorded, { ...service, expectedEpoch: 2, unsafe: 'a local tablespace' }]],
  edited: [[recorded, { ...editor, revision: 1, failure: null, hasLeftovers: false }]],
  'order-resource': [[servingData, { ...service, verb: 'restart', by }]],
  'order-done': [[recorded, { ...service, expectedEpoch: 2, id: 1, failure: null }]],
  abandon: [[recorded, { ...editor, resource: 'exporter' }]],
  'accept-data': [[recording, { ...service, mayBeEmpty: true, by }]],
  'mirror-create': [[uncreated, { ...leg, ...disks, legIds: { n1: 'a', n2: 'b' }, by }]],
  'mirror-alone': [[paired, { ...leg, expectedEpoch: 1, forgetsMark: false, detail: '' }]],
  'mirror-join': [[copying, { ...leg, node: 'n2', legId: 'b', pairing: 2, era: 1 }]],
  'mirror-checkpoint': [[copying, { ...leg, pairing: 1, mark: 2, copiedBytes: 1 }]],
  'mirror-synced': [[copying, { ...leg, pairing: 1, mark: 2 }]],
  'mirror-copy': [[mirrored('stale'), { ...leg, pairing: 1 }]],
  'mirror-generation': [
    [copying, { ...leg, generation: { lineage: 'g1/mirror', pairing: 1, count: 1 } }],
  ],
  'mirror-grow': [
    [paired, { group: leg.group, resource: leg.resource, id: 'g1/mirror', legBytes: 2 ** 41, by }],
  ],
  'mirror-forget': [[paired, { ...leg, detail: '' }]],
  'mirror-replace': [[paired, { ...leg, node: 'n2', legId: 'c', by }]],
  'mirror-delete': [[unowned, { group: leg.group, resource: leg.resource, id: 'g1/mirror', by }]],
  'mirror-trust': [
    [paired, { ...leg, ...disks, legId: 'a', peerLegId: null, mayBeIncomplete: false, by }],
  ],
  'forget-failures': [[busy, { subject: { kind: 'node', node: 'n1' }, throughEpoch: 1, by }]],
  'clear-location-preference': [[busy, { group: 'g1', by }]],
  booted: [[busy, { node: 'n1', bootId: 'a' }]],
  returned: [[busy, { node: 'n1', silentMs: 400 }]],
  'set-timeouts': [[busy, { wanted, by }]],
  'advance-timeouts': [[busy, { expectedRevision: firstTiming(wanted).revision }]],
  'inherit-initiators': [[busy, { node: 'n1', by }]],
  'set-initiators': [[busy, { node: 'n1', initiators: ['a', 'b', 'c'] }]],
  reboot: [
    [
      applyAll(
        idle,
        ...(['queued', 'draining'] as const).map(
          (step) => ({ kind: 'reboot', node: 'n1', step, bootId: '', detail: '' }) as const,
        ),
      ),
      { node: 'n1', step: 'rebooting', bootId: '', detail: '' },
    ],
  ],
  'set-interconnect': [
    [
      busy,
      {
        interconnect: 'new',
        addresses: Object.fromEntries(nodes.map((node) => [node, `${node}:1`])),
        by,
      },
    ],
  ],
  'set-capacity': [[busy, { node: 'n1', capacity: { memory: 1 }, by }]],
  'define-volume': [[busy, { definition: mounted.definition, expectedRevision: 0, by }]],
  'delete-volume': [[idle, { volume, by }]],
  'set-volume-mode': [[busy, { volume, mode: 'standby', by }]],
  'offer-mount': [
    [idle, { volume, revision: 0, node: 'n1', incarnation: 1, code: null, detail: '' }],
  ],
  'begin-generation': [
    [busy, { volume, expectedGeneration: 0, change: 'remove', node: 'n1', evidence, timings: [] }],
  ],
  'start-generation': WORST_LOCKS.flatMap((locks) =>
    [mounted.members, mounted.members.slice(1)].map(
      (members) =>
        [
          withVolume({ locks, members, phase: 'stopping' }),
          { volume, expectedGeneration: 0 },
        ] as const,
    ),
  ),
  'order-unmount': [[large(founded), { volume, expectedGeneration: 0, node: 'n2' }]],
  'member-report': [
    [busy, { volume, epoch: 1, report: { kind: 'failed', code: 'X', detail: '' } }],
  ],
  'file-lock': WORST_LOCKS.flatMap((locks) =>
    lockCalls.map(
      (call) => [withVolume({ locks }), { volume, epoch: 1, request: aRequest(call, 1) }] as const,
    ),
  ),
  'grant-locks': WORST_LOCKS.map((locks) => [
    withVolume({ locks: allWoken(locks) }),
    { volume, extraPasses: 0 },
  ]),
};

function withVolume(change: Partial<VolumeState>): ClusterState {
  return { ...busy, volumes: { shared: { ...mounted, ...change } } };
}
