/**
 * A daemon that is all answers and no cluster: the test double of the port `Daemon`. It remembers
 * what it was asked, and can be told to be stale, to refuse, or never to answer.
 */

import { firstTiming } from '../../../src/cluster/timing.ts';
import { changesFor } from '../../../src/cluster/wanted/wanted.ts';
import { shown } from '../../../src/config/shown.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { verdictOf } from '../../../src/operator/api/alerts.ts';
import type {
  Answer,
  ClusterEvent,
  ClusterStatus,
  Daemon,
  GroupStatus,
  InvitationStatus,
  MemberStatus,
  OperationName,
  RequestOf,
  Timeline,
  VolumeStatus,
} from '../../../src/operator/api/operator.ts';
import { digestOf } from '../../../src/operator/api/status-digest.ts';
import * as derived from '../../../src/operator/status/derived-questions.ts';
import { newestEntries } from '../../../src/operator/status/newest-entries.ts';
import type { ClusterSnapshot } from '../../../src/operator/what-if/what-if.ts';
import { serving } from '../../cluster/a-cluster.ts';
import { alive, Leader, runs, TIMEOUTS } from '../../planner/a-plan.ts';
import { HISTORY, REPORT, TIMELINE } from './fake-history.ts';

export type Asked = readonly [string, ...unknown[]];

const member = (
  node: string,
  number: number,
  change: Partial<MemberStatus> = {},
): MemberStatus => ({
  node,
  number,
  peerId: `12D3KooW${node}`,
  addresses: { 'lan-a': `10.1.0.${number}:7400`, 'lan-b': `10.2.0.${number}:7400` },
  mode: 'online',
  role: 'voter',
  raft: 'voter',
  lag: null,
  waits: '',
  refused: null,
  version: '0.1.0',
  self: false,
  leader: false,
  state: 'alive',
  links: [
    { interconnect: 'lan-a', state: 'alive', silentMs: 12, refused: null },
    { interconnect: 'lan-b', state: 'alive', silentMs: 9, refused: null },
  ],
  ...change,
});

const group: GroupStatus = {
  group: 'ledger',
  mode: 'online',
  phase: 'serving',
  owner: 'node2',
  epoch: 6,
  previousOwner: 'node1',
  reason: 'failover',
  why: '',
  served: true,
  resources: [
    { resource: 'disk', type: 'disk', state: 'started', code: null },
    { resource: 'server', type: 'application', state: 'started', code: null },
  ],
  local: { state: 'stopped', epoch: 0, leaseRemainingMs: null, resources: [] },
  failures: [],
  candidates: [
    { node: 'node3', code: null, why: 'eligible' },
    { node: 'node1', code: 'NODE_DEAD', why: 'not heard' },
  ],
  preflight: [
    { node: 'node2', eligible: true, code: null },
    { node: 'node3', eligible: true, code: null },
  ],
};

export function withVerdict(status: Omit<ClusterStatus, 'verdict'>): ClusterStatus {
  return { ...status, verdict: verdictOf(status) };
}

export const QUORATE = withVerdict({
  node: 'node3',
  version: '0.1.0',
  incarnation: 42,
  quorate: true,
  why: '',
  leader: 'node2',
  role: 'follower',
  term: 7,
  commitIndex: 1042,
  logStalled: false,
  logProblem: null,
  mode: 'online',
  members: [
    member('node1', 1, {
      state: 'dead',
      links: [
        { interconnect: 'lan-a', state: 'dead', silentMs: 83_000, refused: null },
        { interconnect: 'lan-b', state: 'dead', silentMs: 83_012, refused: null },
      ],
    }),
    member('node2', 2, { leader: true }),
    member('node3', 3, { self: true, links: [] }),
  ],
  groups: [group],
});

/** Two of three nodes are gone. */
export const INQUORATE = withVerdict({
  ...QUORATE,
  quorate: false,
  why: 'only 1 of 3 voters is heard; 2 are needed',
  leader: null,
  role: 'pre-candidate',
  members: QUORATE.members.map((each) =>
    each.self
      ? each
      : {
          ...each,
          leader: false,
          state: 'dead',
          links: [
            { interconnect: 'lan-a', state: 'dead', silentMs: 4_200, refused: null },
            { interconnect: 'lan-b', state: 'dead', silentMs: null, refused: null },
          ],
        },
  ),
  groups: [
    {
      ...group,
      served: false,
      resources: group.resources.map((resource) => ({ ...resource, state: 'unknown' })),
      why: 'node2 owns it and is not heard; without a majority no other node may take it',
      preflight: [{ node: 'node3', eligible: false, code: 'IDENTITY_MISMATCH' }],
      candidates: [{ node: 'node3', code: 'IDENTITY_MISMATCH', why: 'IDENTITY_MISMATCH' }],
      failures: [{ epoch: 5, node: 'node3', code: 'FOREIGN_RESERVATION', detail: 'key 0x99' }],
    },
  ],
});

export const TOKEN = 'hf1.AAAA';
export const INVITATION: InvitationStatus = {
  peerId: '12D3KooWKz233y1CGbsaU8Mpjus92eA4kqrCJdRoBZ7xkmD9ZuTn',
  node: null,
  role: 'voter',
  expiresAtMs: 1_800_000_000_000,
  by: 'root',
  usedBy: null,
};

/** Three nodes; n1 serves `web`, the others could take it. */
function servedSnapshot(): ClusterSnapshot {
  const eligible = alive({ eligible: ['web'] });
  const seen = { n1: alive(runs(1)), n2: eligible, n3: eligible };
  const { view } = new Leader(serving, seen).input();
  const timing = firstTiming({ detectionMs: 100, leaseMs: 6_000 });
  return { state: { ...serving, timing }, view, timeouts: TIMEOUTS, wallMs: null };
}

const MIRROR = { resource: 'mirror', source: 'node1', dataBytes: 1 << 30 };
const LEGS = { node1: '/dev/vdb', node2: '/dev/vdb' };

export class FakeDaemon implements Daemon {
  readonly asked: Asked[] = [];
  clusterStatus: ClusterStatus = QUORATE;
  stale = false;
  /** A move is over at once: the group is served in the next epoch. */
  servesAfterMove = false;
  /** What `snapshot` and `apply` are asked about. */
  planSnapshot: ClusterSnapshot = servedSnapshot();
  /** Thrown by `move`, `setMode` and `setRole`. */
  refusal: HoldfastError | Error | null = null;
  /** Nothing is ever answered. */
  mute = false;
  readonly #listeners = new Set<(event: ClusterEvent) => void>();

  status(options: { readonly current: boolean }): Promise<Answer<ClusterStatus>> {
    this.asked.push(['status', options]);
    return this.#answer(withVerdict(this.clusterStatus));
  }

  async #part<T>(
    request: RequestOf<'status'>,
    partOf: (status: ClusterStatus) => T,
  ): Promise<Answer<T>> {
    const status = await this.status(request);
    return { ...status, data: partOf(status.data) };
  }

  timelines(options: RequestOf<'timelines'>): Promise<Answer<readonly Timeline[]>> {
    this.asked.push(['timelines', options]);
    if (options.group === 'ghost') throw new HoldfastError('UNKNOWN_GROUP', { group: 'ghost' });
    return this.#answer([TIMELINE]);
  }

  async history(options: RequestOf<'history'>): ReturnType<Daemon['history']> {
    this.asked.push(['history', options]);
    return { ...(await this.#answer(null)), ...newestEntries(HISTORY, options) };
  }

  outages(options: RequestOf<'outages'>): ReturnType<Daemon['outages']> {
    this.asked.push(['outages', options]);
    return this.#answer([REPORT]);
  }

  async move(request: Parameters<Daemon['move']>[0], by: string): ReturnType<Daemon['move']> {
    this.asked.push(['move', request, by]);
    if (this.refusal !== null) throw this.refusal;
    if (this.servesAfterMove) {
      const groups = this.clusterStatus.groups.map((before) => ({
        ...before,
        epoch: before.epoch + 1,
      }));
      this.clusterStatus = { ...this.clusterStatus, groups };
    }
    return await this.#answer({ group: request.group, from: 'node2', to: request.to });
  }

  readonly disarm = this.#order('disarm', null);
  readonly arm = this.#order('arm', null);
  readonly setWitness = this.#order('setWitness', null);
  readonly startGroup = this.#order('startGroup', null);
  readonly stopGroup = this.#order('stopGroup', null);
  readonly deleteGroup = this.#order('deleteGroup', null);
  readonly unmove = this.#order('unmove', null);
  readonly reboot = this.#order('reboot', null);
  readonly cancelReboot = this.#order('cancelReboot', null);
  readonly cleanupGroup = this.#order('cleanupGroup', null);
  readonly cleanupNode = this.#order('cleanupNode', null);
  readonly acceptLateWrites = this.#order('acceptLateWrites', null);
  readonly acceptData = this.#order('acceptData', null);
  readonly inherit = this.#order('inherit', null);
  readonly restartGroup = this.#order('restartGroup', { epoch: 1 });
  readonly orderResource = this.#order('orderResource', { epoch: 1, id: 1 });

  readonly members: Daemon['members'] = (request) => this.#part(request, ({ members }) => members);
  readonly groups: Daemon['groups'] = (request) => this.#part(request, ({ groups }) => groups);
  readonly volumes: Daemon['volumes'] = (request) =>
    this.#part(request, ({ volumes = [] }) => volumes);
  readonly statusAbout = () => this.status({ current: false });
  readonly statusDigest: Daemon['statusDigest'] = async () => {
    this.asked.push(['statusDigest', {}]);
    const status = await this.#answer(withVerdict(this.clusterStatus));
    return { ...status, data: digestOf(status) };
  };
  readonly latency: Daemon['latency'] = (request) => derived.latency(this, request);
  readonly whyGroup: Daemon['whyGroup'] = (request) => derived.whyGroup(this, request);
  readonly whyVolume: Daemon['whyVolume'] = (request) => derived.whyVolume(this, request);
  readonly whyNode: Daemon['whyNode'] = (request) => derived.whyNode(this, request);
  readonly whyTimeouts: Daemon['whyTimeouts'] = (request) => derived.whyTimeouts(this, request);

  confirmOff(request: RequestOf<'confirmOff'>, by: string): ReturnType<Daemon['confirmOff']> {
    this.asked.push(['confirmOff', request, by]);
    return this.#answer({ leases: request.nodes, groups: [] });
  }

  disks(): ReturnType<Daemon['disks']> {
    const disk = { identity: 'naa.6001', bytes: 8 << 20, devices: ['sda'], paths: 1 };
    return this.#answer([{ node: 'node3', disks: [disk], problem: null }]);
  }

  tryNotifications(): ReturnType<Daemon['tryNotifications']> {
    const receivers = [{ receiver: 'receiver 1 (syslog)', detail: null }];
    return this.#answer([{ node: 'node2', receivers, problem: null }]);
  }

  tryEncryption(): ReturnType<Daemon['tryEncryption']> {
    return this.#answer([{ node: 'node2', interconnect: 'red', problem: null }]);
  }

  output(): ReturnType<Daemon['output']> {
    return this.#answer({ text: 'ready\n', cursor: '6', hasMore: false });
  }

  grow(): ReturnType<Daemon['grow']> {
    return this.#answer({ node: 'node1', job: 'job', steps: [], isDone: true, notRescanned: [] });
  }

  createMirror(): ReturnType<Daemon['createMirror']> {
    return this.#answer({ ...MIRROR, legs: LEGS });
  }

  replaceLeg(): ReturnType<Daemon['replaceLeg']> {
    return this.#answer({ ...MIRROR, legs: LEGS });
  }

  trustLeg(): ReturnType<Daemon['trustLeg']> {
    return this.#answer({ ...MIRROR, legs: LEGS, was: 'stale' as const, isOtherLegFound: false });
  }

  growMirror(): ReturnType<Daemon['growMirror']> {
    const { resource, dataBytes } = MIRROR;
    return this.#answer({ resource, fromBytes: dataBytes, toBytes: dataBytes, obstacle: null });
  }

  deleteMirror(): ReturnType<Daemon['deleteMirror']> {
    return this.#answer({ resource: MIRROR.resource, current: ['node1'] });
  }

  verifyMirror(): ReturnType<Daemon['verifyMirror']> {
    const found = { regionBytes: 1 << 20, differingRegions: 0, firstDifference: null };
    return this.#answer({ ...MIRROR, ...found, isDone: true, doneBytes: MIRROR.dataBytes });
  }

  snapshot(): ReturnType<Daemon['snapshot']> {
    this.asked.push(['snapshot']);
    return this.#answer(this.planSnapshot);
  }

  async apply(request: Parameters<Daemon['apply']>[0], by: string): ReturnType<Daemon['apply']> {
    this.asked.push(['apply', request, by]);
    if (this.refusal !== null) throw this.refusal;
    const changes = changesFor(this.planSnapshot.state, request, by).map(
      ({ command: _, ...change }) => change,
    );
    const stops = changes.filter(({ interrupts }) => interrupts).map(({ name }) => name);
    if (stops.length > 0 && !request.yes && !request.dryRun) {
      throw new HoldfastError('WOULD_INTERRUPT', { groups: stops });
    }
    return await this.#answer({ changes, done: !request.dryRun });
  }

  async show({ name }: Parameters<Daemon['show']>[0]): ReturnType<Daemon['show']> {
    return await this.#answer(shown(this.planSnapshot.state, name));
  }

  rollback(...[request, by]: Parameters<Daemon['rollback']>): ReturnType<Daemon['rollback']> {
    this.asked.push(['rollback', request, by]);
    return this.#answer({ changes: [], done: !request.dryRun });
  }

  async setMode(...[request, by]: Parameters<Daemon['setMode']>): Promise<Answer<null>> {
    this.asked.push(['setMode', request, by]);
    if (this.refusal !== null) throw this.refusal;
    return await this.#answer(null);
  }

  async setRole(...[request, by]: Parameters<Daemon['setRole']>): ReturnType<Daemon['setRole']> {
    this.asked.push(['setRole', request, by]);
    if (this.refusal !== null) throw this.refusal;
    return await this.#answer({ node: request.node, from: 'voter', to: request.role });
  }

  async invite(...[request, by]: Parameters<Daemon['invite']>): ReturnType<Daemon['invite']> {
    this.asked.push(['invite', request, by]);
    if (this.refusal !== null) throw this.refusal;
    const { node, role, lifetimeMs } = request;
    return await this.#answer({
      ...INVITATION,
      node,
      role,
      by,
      expiresAtMs: lifetimeMs,
      token: TOKEN,
    });
  }

  invitations(): ReturnType<Daemon['invitations']> {
    this.asked.push(['invitations']);
    return this.#answer([INVITATION, { ...INVITATION, node: 'node5', usedBy: 'node5' }]);
  }

  async revokeInvitation(
    request: RequestOf<'revokeInvitation'>,
    by: string,
  ): Promise<Answer<null>> {
    this.asked.push(['revokeInvitation', request, by]);
    if (this.refusal !== null) throw this.refusal;
    return await this.#answer(null);
  }

  metrics(): Promise<string> {
    return Promise.resolve('holdfast_raft_term 7\n');
  }

  subscribe(listener: (event: ClusterEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  get listeners(): number {
    return this.#listeners.size;
  }

  emit(event: ClusterEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  /** A method that only remembers its request. */
  #order<T>(name: OperationName, data: T) {
    return (request: object, by: string): Promise<Answer<T>> => {
      this.asked.push([name, request, by]);
      return this.#answer(data);
    };
  }

  #answer<T>(data: T): Promise<Answer<T>> {
    if (this.mute) return new Promise(() => undefined);
    return Promise.resolve({
      clusterId: 'lab',
      answeredBy: 'node3',
      stale: this.stale,
      appliedIndex: 1042,
      data,
    });
  }
}

/** A volume that fits `QUORATE`. */
export const SHARED: VolumeStatus = {
  volume: 'shared',
  directory: '/srv/shared',
  interconnect: 'lan-a',
  onExpulsion: 'wait',
  mode: 'online',
  phase: 'running',
  generation: 5,
  retries: 0,
  served: true,
  why: '',
  nodes: [
    {
      node: 'node1',
      state: 'unmounted',
      epoch: null,
      wanted: true,
      code: 'NODE_DEAD',
      why: 'not heard',
    },
    { node: 'node2', state: 'mounted', epoch: 77, wanted: true, code: null, why: '' },
    {
      node: 'node3',
      state: 'expelled',
      epoch: null,
      wanted: true,
      code: 'DISK_PATHS_LOST',
      why: 'no path answers',
    },
  ],
};
