/** One lawful example of everything that the mesh carries. */

import type { Command } from '../../../src/cluster/command.ts';
import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import type { Heartbeat } from '../../../src/detector/heartbeat.ts';
import type { NodeId } from '../../../src/lib/ids.ts';
import type { ControlMessage } from '../../../src/mesh/control.ts';
import type { RaftMessage } from '../../../src/raft/types.ts';
import { aVolume } from '../../volume/a-volume.ts';
import { aRequest } from '../../volume/lock-kernel.ts';

type Pair = { readonly from: NodeId; readonly to: NodeId };

const bytes = Uint8Array.of(0, 1, 127, 128, 255);
const configuration = { voters: ['a', 'b', 'c'], outgoing: ['a'], learners: ['d'] };

export function vote(pair: Pair, term: number): RaftMessage {
  return { ...pair, term, kind: 'vote', lastIndex: 7, lastTerm: 3, transfer: false };
}

export function append(pair: Pair, data: Uint8Array): RaftMessage {
  return {
    ...pair,
    term: 4,
    kind: 'append',
    prevIndex: 1,
    prevTerm: 1,
    entries: [{ kind: 'command', index: 2, term: 4, data }],
    commitIndex: 1,
    readId: 9,
  };
}

export function snapshot(pair: Pair, chunk: Uint8Array): RaftMessage {
  const meta = { index: 5, term: 2, configuration };
  return { ...pair, term: 4, kind: 'snapshot', meta, offset: 0, last: true, chunk, readId: 3 };
}

export function everyRaftMessage(pair: Pair): readonly RaftMessage[] {
  const of = { ...pair, term: 12 };
  return [
    { ...of, kind: 'pre-vote', lastIndex: 2 ** 53 - 1, lastTerm: 0, transfer: false },
    { ...of, kind: 'vote', lastIndex: 1, lastTerm: 1, transfer: true },
    { ...of, kind: 'pre-vote-reply', granted: false, quietMs: 0.25 },
    { ...of, kind: 'vote-reply', granted: true, quietMs: Number.POSITIVE_INFINITY },
    {
      ...of,
      kind: 'append',
      prevIndex: 0,
      prevTerm: 0,
      entries: [
        { index: 1, term: 1, kind: 'no-op' },
        { index: 2, term: 1, kind: 'command', data: bytes },
        { index: 3, term: 1, kind: 'command', data: new Uint8Array(0) },
        { index: 4, term: 1, kind: 'configuration', configuration },
      ],
      commitIndex: 0,
      readId: 1,
    },
    { ...of, kind: 'append-reply', matchIndex: 4, conflict: null, readId: 1 },
    { ...of, kind: 'append-reply', matchIndex: 0, conflict: { index: 3, term: 2 }, readId: 1 },
    snapshot(pair, bytes),
    { ...of, kind: 'snapshot-reply', index: 5, offset: 65_536, done: false, readId: 1 },
    { ...of, kind: 'timeout-now' },
    { ...of, kind: 'transfer-refused' },
  ];
}

export function everyCommand(): readonly Command[] {
  const guard = { group: 'db', expectedEpoch: 0xffff_ffff };
  const leg = { group: 'db', resource: 'mirror', node: 'a' };
  const mirror = { id: 'f00d', legBytes: 2 ** 44, blockBytes: 4_096 };
  const timings = [
    { phase: 'detect', node: 'a', startedMs: 1.5, durationMs: 200.25, incarnation: 5 },
  ] as const;
  return [
    { kind: 'create-cluster', clusterId: 'c', firstEpoch: 1 },
    {
      kind: 'admit-member',
      member: { node: 'd', number: 4, peerId: 'peer', addresses: { red: '192.0.2.4:7400' } },
      invitation: null,
    },
    { kind: 'invite', peerId: 'key', node: 'd', role: 'learner', expiresAtMs: 1.8e12, by: 'a' },
    { kind: 'revoke-invitation', peerId: 'key', by: 'a' },
    { kind: 'set-role', node: 'd', role: 'leaving', by: 'a' },
    { kind: 'recover', survivors: ['a', 'b'], epochJump: 1_000, by: 'a' },
    { kind: 'remove-member', node: 'd' },
    {
      kind: 'define-group',
      definition: {
        group: 'db',
        resources: [
          {
            name: 'data',
            type: 'filesystem',
            needs: ['disk'],
            parameters: { device: '/dev/sdb', count: 3, readOnly: false, options: ['noatime'] },
            startTimeoutMs: 1,
            stopTimeoutMs: 2,
            monitorIntervalMs: 3,
            monitorTimeoutMs: 4,
          },
        ],
        preferred: ['a', 'b'],
      },
      expectedRevision: 0,
      by: 'operator',
    },
    { kind: 'delete-group', group: 'db', by: 'operator' },
    {
      ...guard,
      kind: 'assign',
      node: 'b',
      reason: 'failover',
      evidence: {
        kind: 'proof-of-death',
        observer: 'c',
        perInterconnectMs: { red: 200.5, blue: 1e9 },
        detail: 'refused on both',
      },
      leaseRemainderMs: 12.5,
      timings,
    },
    { ...guard, kind: 'release', to: null, reason: 'move', by: 'operator' },
    { ...guard, kind: 'teardown-hash', node: 'b', secretHash: 'ab'.repeat(32) },
    { ...guard, kind: 'stopped', node: 'b', clean: false, proof: 'guardian', secret: 'cd' },
    { ...guard, kind: 'fenced', node: 'b', disk: 'naa.6001405' },
    { ...guard, kind: 'power-fenced', node: 'b', bootId: 'f00d' },
    { ...guard, kind: 'serving', node: 'b', timings },
    { ...guard, kind: 'report', node: 'c', timings },
    {
      ...guard,
      kind: 'repair',
      node: 'b',
      resource: 'db',
      action: 'restart',
      code: 'X',
      detail: '',
    },
    {
      kind: 'resumed',
      group: 'db',
      epoch: 1,
      node: 'b',
      unservedMs: 9,
      lastedMs: 8,
      isPlanned: false,
    },
    { kind: 'last-served', group: 'db', epoch: 1, node: 'c', unservedMs: 9 },
    { kind: 'still-served', agoMs: 4_200, except: ['db'] },
    { ...guard, kind: 'takeover-failed', node: 'b', code: 'NO_JOURNAL', detail: '' },
    { kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'maintenance', by: 'operator' },
    {
      kind: 'set-mode',
      subject: { kind: 'resource', group: 'db', resource: 'data' },
      mode: 'maintenance',
      by: 'operator',
    },
    { kind: 'set-level', level: 3 },
    {
      ...guard,
      kind: 'pin-image',
      pin: { parameters: { image: 'shop:1' }, node: 'n1', id: 'sha256:0a', digests: ['sha256:0b'] },
      replaces: null,
    },
    { ...guard, kind: 'judge-restart', resource: 'db', unsafe: 'a local tablespace' },
    { ...guard, kind: 'stamp-data', resource: 'db', identity: '7', stamp: { atMs: 9, seal: [8] } },
    {
      ...guard,
      kind: 'record-data',
      node: 'b',
      resource: 'db',
      record: { identity: '7', version: '15', accounts: ['postgres=104:110'] },
    },
    { kind: 'accept-data', group: 'ledger', resource: 'db', mayBeEmpty: false, by: 'root' },
    {
      kind: 'edited',
      group: 'ledger',
      expectedEpoch: 3,
      node: 'node1',
      revision: 2,
      failure: { resource: 'exporter', code: 'APPLICATION_EXITED', detail: 'status 1' },
      hasLeftovers: false,
    },
    { kind: 'order-resource', group: 'ledger', resource: 'db', verb: 'reload', by: 'root' },
    { kind: 'order-done', group: 'ledger', expectedEpoch: 3, resource: 'db', id: 1, failure: null },
    { ...guard, kind: 'abandon', node: 'b', resource: 'exporter' },
    { ...leg, ...mirror, kind: 'mirror-create', legIds: { a: '1', b: '2' }, by: 'root' },
    { ...leg, kind: 'mirror-alone', expectedEpoch: 3, forgetsMark: false, detail: 'a takeover' },
    { ...leg, kind: 'mirror-join', legId: '1', pairing: 2, era: null },
    { ...leg, kind: 'mirror-checkpoint', pairing: 2, mark: 6, copiedBytes: 1 << 30 },
    { ...leg, kind: 'mirror-synced', pairing: 2, mark: 7 },
    { ...leg, kind: 'mirror-copy', pairing: 2 },
    { ...leg, kind: 'mirror-generation', generation: { lineage: 'f00d', pairing: 2, count: 9 } },
    { kind: 'mirror-grow', group: 'g', resource: 'm', id: '1', legBytes: 2 ** 45, by: 'root' },
    { ...leg, kind: 'mirror-forget', detail: 'a leg has failed a request' },
    { ...leg, kind: 'mirror-replace', legId: '3', by: 'root' },
    { kind: 'mirror-delete', group: 'g', resource: 'm', id: '1', by: 'root' },
    {
      ...leg,
      ...mirror,
      kind: 'mirror-trust',
      legId: '1',
      peerLegId: null,
      mayBeIncomplete: false,
      by: 'root',
    },
    { kind: 'set-up-to', group: 'ledger', resource: 'data', by: 'root' },
    {
      kind: 'forget-failures',
      subject: { kind: 'group', group: 'db' },
      throughEpoch: 7,
      by: 'expiry',
    },
    {
      kind: 'extend',
      node: 'a',
      id: '1-1',
      purpose: 'restart',
      forMs: 9,
    },
    { kind: 'extension-held', node: 'a', id: '1-1' },
    { kind: 'end-extension', node: 'a', id: '1-1', detail: '' },
    { kind: 'extensions-counted', left: [{ node: 'a', id: '1-1', leftMs: 5 }] },
    { kind: 'vacated', group: 'db', expectedEpoch: 7, node: 'a' },
    { kind: 'vouch', nodes: ['a'], groups: ['db'], by: 'operator' },
    { kind: 'owner-silent', node: 'a', isSilent: true },
    { kind: 'disarm', forMs: 9, expiresAtMs: 10, by: 'operator' },
    { kind: 'arm', by: 'operator' },
    { kind: 'clear-location-preference', group: 'db', by: 'operator' },
    { kind: 'set-timeouts', wanted: DEFAULT_TIMEOUTS, by: 'operator' },
    { kind: 'advance-timeouts', expectedRevision: 2 },
    { kind: 'booted', node: 'b', bootId: 'first' },
    { kind: 'returned', node: 'b', silentMs: 420 },
    { kind: 'set-witness', address: 'disk:naa.6001', by: 'operator' },
    { kind: 'inherit-initiators', node: 'b', by: 'root' },
    { kind: 'set-initiators', node: 'b', initiators: ['iqn.2026-01.example:b'] },
    { kind: 'reboot', node: 'b', step: 'draining', bootId: 'first', detail: '' },
    {
      kind: 'set-interconnect',
      interconnect: 'red',
      addresses: { b: '10.0.0.9:7400' },
      by: 'operator',
    },
    { kind: 'define-volume', definition: aVolume(), expectedRevision: 0, by: 'operator' },
    { kind: 'delete-volume', volume: 'v', by: 'operator' },
    { kind: 'set-volume-mode', volume: 'v', mode: 'standby', by: 'operator' },
    {
      kind: 'offer-mount',
      volume: 'v',
      revision: 1,
      node: 'b',
      incarnation: 7,
      code: null,
      detail: '',
    },
    {
      kind: 'begin-generation',
      volume: 'v',
      expectedGeneration: 0,
      change: 'join',
      node: 'b',
      evidence: { kind: 'boot', observer: 'a', perInterconnectMs: {}, detail: '' },
      timings: [],
    },
    { kind: 'start-generation', volume: 'v', expectedGeneration: 1 },
    { kind: 'file-lock', volume: 'shared', epoch: 3, request: aRequest({ verb: 'wait' }, 1) },
    { kind: 'grant-locks', volume: 'shared', extraPasses: 3 },
    { kind: 'order-unmount', volume: 'v', expectedGeneration: 1, node: 'b' },
    { kind: 'member-report', volume: 'v', epoch: 3, report: { kind: 'stopped', generation: 1 } },
    { kind: 'set-capacity', node: 'b', capacity: { memory: 64 }, by: 'operator' },
    { ...guard, kind: 'expired', detail: 'its last lease has run out' },
  ];
}

export function everyControlMessage(pair: Pair): readonly ControlMessage[] {
  const asked = { ...pair, requestId: 8, incarnation: 2 ** 53 - 1 };
  const mirror = { group: 'db', resource: 'mirror' };
  return [
    { ...asked, kind: 'lease-round', subjects: [['db', 3]] },
    {
      ...asked,
      kind: 'lease-round-reply',
      terms: { leaseMs: 260, teardownMs: 40 },
      waits: [],
      refused: [{ group: 'db', code: 'STALE_EPOCH', newestEpoch: 4 }],
    },
    {
      ...asked,
      kind: 'lease-round-reply',
      terms: { leaseMs: 260, teardownMs: 40 },
      refused: [],
      waits: [['db', 91.25]],
    },
    ...everyCommand().map((command) => ({ ...asked, kind: 'propose' as const, command })),
    { ...asked, kind: 'propose-refused', code: 'NOT_LEADER', detail: 'node1 does not lead' },
    { ...asked, kind: 'question', question: { kind: 'disks' } },
    { ...asked, kind: 'question-reply', reply: { kind: 'disks', disks: [] } },
    {
      ...asked,
      kind: 'question',
      question: { kind: 'mirror-export', ...mirror, over: 'red', secret: 'ab'.repeat(32) },
    },
    {
      ...asked,
      kind: 'question-reply',
      reply: { kind: 'mirror-export', offer: { pairing: 2, port: 7_900 }, problem: null },
    },
    { ...asked, kind: 'question', question: { kind: 'mirror-disk', ...mirror, device: null } },
    {
      ...asked,
      kind: 'question-reply',
      reply: {
        kind: 'mirror-disk',
        disk: {
          bytes: 2 ** 44,
          blockBytes: 512,
          label: null,
          isBlank: true,
          generation: null,
          era: null,
        },
        problem: null,
      },
    },
    {
      ...asked,
      kind: 'question-reply',
      reply: {
        kind: 'mirror-label',
        problem: { code: 'MIRROR_DISK_HAS_DATA', detail: '/dev/sdb' },
      },
    },
    { ...asked, kind: 'question', question: { kind: 'mirror-mark', ...mirror } },
    { ...asked, kind: 'question-reply', reply: { kind: 'mirror-mark', problem: null } },
    { ...asked, kind: 'question', question: { kind: 'mirror-compare', ...mirror, begins: true } },
    {
      ...asked,
      kind: 'question-reply',
      reply: {
        kind: 'mirror-compare',
        comparison: {
          state: 'complete',
          doneBytes: 2 ** 44,
          differingRegions: 0,
          firstDifference: null,
        },
        problem: null,
      },
    },
    {
      ...asked,
      kind: 'connections',
      group: 'db',
      epoch: 3,
      isFirst: false,
      opened: ['c00002321538c000020d9c40'],
      closed: ['0'.repeat(72)],
    },
    { ...asked, kind: 'connections-stored', epoch: 3 },
    {
      ...asked,
      kind: 'held-syns',
      group: 'db',
      address: '192.0.2.50/24',
      syns: [Uint8Array.of(0x45)],
    },
    { ...asked, kind: 'read' },
    { ...asked, kind: 'unwatch-pulse' },
    { ...asked, kind: 'pulse-unwatched', wasReported: true },
    { ...asked, kind: 'dark-poll', node: 'c', terms: '100/3' },
    { ...asked, kind: 'dark-poll-reply', node: 'c', terms: '100/3' },
    { ...asked, kind: 'read-reply', index: null },
    { ...asked, kind: 'read-reply', index: 17 },
  ];
}

export function heartbeat(from: NodeId, sequence: number): Heartbeat {
  return {
    from,
    incarnation: 77,
    sequence,
    sentMs: 123_456.789,
    hears: [
      { node: 'b', interconnect: 'red' },
      { node: 'c', interconnect: 'blue' },
    ],
    level: 1,
    lateMs: 0.125,
    preflight: [
      { group: 'db', eligible: false, code: 'NODE_NOT_ELIGIBLE', ageMs: Number.POSITIVE_INFINITY },
    ],
    groups: [{ group: 'db', epoch: 3, state: 'serving' }],
  };
}
