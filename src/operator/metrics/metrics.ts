/**
 * The metrics for Prometheus: Raft, groups, volumes, failover phases, interconnects, leases and the lateness of the
 * event loop. The node reports the values; this file measures nothing.
 *
 * A state is a one-hot gauge: 1 for the current state, 0 for the others. Names follow the rules of Prometheus.
 */

import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { repairFields } from '../../cluster/command.ts';
import type { GroupPhase } from '../../cluster/state.ts';
import type { LinkState } from '../../detector/heartbeat.ts';
import { LONGEST_TIMER_MS } from '../../lib/clock.ts';
import type { Epoch, GroupId, Interconnect, Millis, NodeId } from '../../lib/ids.ts';
import type { PhaseTiming } from '../../lib/phases.ts';
import { LOG_PROBLEMS, type LogProblem } from '../../raft/log-store.ts';
import type { Role } from '../../raft/types.ts';
import type { Danger, GroupStatus, VolumeStatus } from '../api/operator.ts';

export type RaftObservation = {
  readonly role: Role;
  readonly leader: NodeId | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** A write to the log hangs. */
  readonly logStalled: boolean;
  readonly logProblem: LogProblem | null;
};

export type GroupObservation = {
  readonly group: GroupId;
  readonly phase: GroupPhase;
  readonly owner: NodeId | null;
  readonly epoch: Epoch;
};

/** All methods are cheap and synchronous except `text`; none throws. */
export type Metrics = {
  /** All dangers of the status. It forgets the others. */
  observeDangers(dangers: readonly Danger[]): void;
  observeRaft(raft: RaftObservation): void;
  observeQuorate(quorate: boolean): void;
  observeWitness(fails: boolean): void;
  observeGroup(group: GroupObservation): void;
  forgetGroup(group: GroupId): void;
  /** A committed repair in place, on any node. */
  countRepair(group: GroupId, action: string): void;
  /** The file systems of all groups that run out of room. It forgets the others. */
  observeRoom(groups: readonly GroupStatus[]): void;
  /** All volumes. It forgets the others. */
  observeVolumes(volumes: readonly VolumeStatus[]): void;
  /** For all groups together: a histogram for each would make the answer seven times as long. */
  observePhase(timing: PhaseTiming): void;
  observeLink(node: NodeId, interconnect: Interconnect, state: LinkState): void;
  /** How late the node's own loop ran, in milliseconds. */
  observeLateness(lateMs: Millis): void;
  /** The link has just changed to this state. */
  countLinkChange(node: NodeId, interconnect: Interconnect, state: LinkState): void;
  /** null: this node holds no lease for the group. */
  observeLease(group: GroupId, remainingMs: Millis | null): void;
  /** The text exposition format, version 0.0.4. */
  text(): Promise<string>;
};

export const EXPOSITION_TYPE: string = Registry.PROMETHEUS_CONTENT_TYPE;

export const ROLES: readonly Role[] = ['follower', 'pre-candidate', 'candidate', 'leader'];
const GROUP_PHASES: readonly GroupPhase[] = ['unowned', 'taking-over', 'serving', 'releasing'];
const LINK_STATES: readonly LinkState[] = ['alive', 'suspect', 'dead'];
/** In seconds, from one SCSI command to the start of a slow application. */
const PHASE_BUCKETS = [0.001, 0.003, 0.01, 0.03, 0.1, 0.2, 0.4, 0.8, 1.5, 3, 6, 12, 30, 60];
const LATENESS_BUCKETS = [0.001, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 5];

type Options = {
  readonly build?: { readonly version: string; readonly node: NodeId; readonly cluster: string };
  /** Also heap, event loop and file descriptors of the process. Default true. */
  readonly processMetrics?: boolean;
};

export function createMetrics(options: Options = {}): Metrics {
  const registry = new Registry();
  if (options.processMetrics ?? true) observeProcess(registry);
  if (options.build !== undefined) buildInfo(registry, options.build);
  return {
    ...observeCluster(registry),
    ...observeNode(registry),
    observeDangers: dangerObserver(registry),
    observeRoom: roomObserver(registry),
    observeVolumes: volumeObserver(registry),
    text: () => registry.metrics(),
  };
}

/**
 * The default lag metrics wake an idle daemon a hundred times a second, so they are switched off.
 * `holdfast_loop_lateness_seconds` gets the same information from existing timers.
 */
function observeProcess(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LONGEST_TIMER_MS });
  for (const value of ['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99']) {
    registry.removeSingleMetric(`nodejs_eventloop_lag_${value}_seconds`);
  }
}

function buildInfo(registry: Registry, build: NonNullable<Options['build']>): void {
  const info = new Gauge({
    name: 'holdfast_build_info',
    help: 'Always 1: which program this is, on which node of which cluster',
    labelNames: ['version', 'node', 'cluster'],
    registers: [registry],
  });
  info.set(build, 1);
}

function oneHot<S extends string>(
  gauge: Gauge,
  states: readonly S[],
  label: string,
  state: S,
  labels: Readonly<Record<string, string>> = {},
): void {
  for (const each of states) gauge.set({ ...labels, [label]: each }, each === state ? 1 : 0);
}

type ClusterMetrics = Pick<
  Metrics,
  | 'observeRaft'
  | 'observeQuorate'
  | 'observeWitness'
  | 'observeGroup'
  | 'forgetGroup'
  | 'countRepair'
  | 'observePhase'
>;

function gaugesOf(registry: Registry) {
  return (name: string, help: string, ...labelNames: string[]): Gauge =>
    new Gauge({ name: `holdfast_${name}`, help, labelNames, registers: [registry] });
}

function dangerObserver(registry: Registry): Metrics['observeDangers'] {
  const help = '1 for each subject that `holdfast status` shows in danger';
  const danger = gaugesOf(registry)('danger', help, 'level', 'kind', 'name', 'planned');
  return (dangers) => {
    danger.reset();
    for (const { level, kind, name, isPlanned = false } of dangers)
      danger.set({ level, kind, name, planned: String(isPlanned) }, 1);
  };
}

function roomObserver(registry: Registry): Metrics['observeRoom'] {
  const help = '1 for a shared file system that is `filling` (90 % or more) or `full`';
  const short = gaugesOf(registry)('filesystem_short_of_room', help, 'group', 'name', 'state');
  return (groups) => {
    short.reset();
    for (const { group, resources } of groups) {
      for (const { resource: name, type, code } of resources) {
        const state = /^FILESYSTEM_(FILLING|FULL)$/.exec(code ?? '')?.[1]?.toLowerCase();
        if (type === 'filesystem' && state !== undefined) short.set({ group, name, state }, 1);
      }
    }
  };
}

function volumeObserver(registry: Registry): Metrics['observeVolumes'] {
  const gauge = gaugesOf(registry);
  const served = gauge(
    'volume_served',
    '1 while the volume is usable; missing in standby',
    'volume',
  );
  const generation = gauge('volume_generation', 'Grows with each change of the members', 'volume');
  const retries = gauge(
    'volume_recovery_retries',
    'How often the current recovery was begun again',
    'volume',
  );
  const mounted = gauge(
    'volume_mounted',
    '1 if the node has mounted the volume, 0 if it should have',
    'volume',
    'node',
  );
  return (volumes) => {
    for (const one of [served, generation, retries, mounted]) one.reset();
    for (const { volume, nodes, ...status } of volumes) {
      const meant = nodes.filter(({ wanted, state }) => wanted || state === 'mounted');
      if (status.mode !== 'standby') served.set({ volume }, Number(status.served));
      generation.set({ volume }, status.generation);
      retries.set({ volume }, status.retries);
      for (const { node, state } of meant)
        mounted.set({ volume, node }, Number(state === 'mounted'));
    }
  };
}

function observeCluster(registry: Registry): ClusterMetrics {
  const gauge = gaugesOf(registry);
  const role = gauge('raft_role', '1 for the role this node has', 'role');
  const leader = gauge('raft_leader_known', '1 while this node knows a leader');
  const term = gauge('raft_term', 'Current term');
  const commit = gauge('raft_commit_index', 'Highest committed log index known');
  const applied = gauge('raft_applied_index', 'Highest log index applied');
  const stalled = gauge('log_stalled', '1 while a write to the log hangs');
  const logDisk = gauge('log_problem', '1 for the current problem of the log disk', 'state');
  const quorate = gauge('quorate', '1 while a majority of the voters is heard');
  const witness = gauge('witness_problem', '1 while this node cannot use the witness');
  const phase = gauge('group_phase', '1 for the committed phase of the group', 'group', 'phase');
  const owner = gauge('group_owner', '1 for the node that owns the group', 'group', 'node');
  const epoch = gauge('group_epoch', 'Ownership epoch of the group', 'group');
  const phases = new Histogram({
    name: 'holdfast_phase_duration_seconds',
    help: 'Duration of one phase of a takeover, on the clock of the node that ran it',
    labelNames: ['phase'],
    buckets: PHASE_BUCKETS,
    registers: [registry],
  });
  const repairs = new Counter({
    name: 'holdfast_repairs_total',
    help: 'How often an owner began to restart, remount or put back a resource of the group',
    labelNames: ['group', 'action'],
    registers: [registry],
  });
  const owners = new Map<GroupId, NodeId>();
  const forgetOwner = (group: GroupId): void => {
    const node = owners.get(group);
    if (node !== undefined) owner.remove({ group, node });
    owners.delete(group);
  };
  return {
    observeRaft(raft) {
      oneHot(role, ROLES, 'role', raft.role);
      leader.set(raft.leader === null ? 0 : 1);
      term.set(raft.term);
      commit.set(raft.commitIndex);
      applied.set(raft.appliedIndex);
      stalled.set(raft.logStalled ? 1 : 0);
      for (const state of LOG_PROBLEMS) logDisk.set({ state }, state === raft.logProblem ? 1 : 0);
    },
    observeQuorate: (is) => quorate.set(is ? 1 : 0),
    observeWitness: (fails) => witness.set(fails ? 1 : 0),
    observeGroup({ group, ...state }) {
      oneHot(phase, GROUP_PHASES, 'phase', state.phase, { group });
      epoch.set({ group }, state.epoch);
      if (owners.get(group) === state.owner) return;
      forgetOwner(group);
      if (state.owner === null) return;
      owner.set({ group, node: state.owner }, 1);
      owners.set(group, state.owner);
    },
    forgetGroup(group) {
      for (const each of GROUP_PHASES) phase.remove({ group, phase: each });
      for (const action of repairFields.action.options) repairs.remove({ group, action });
      epoch.remove({ group });
      forgetOwner(group);
    },
    countRepair: (group, action) => repairs.inc({ group, action }),
    observePhase: ({ phase, durationMs }) => phases.observe({ phase }, durationMs / 1000),
  };
}

type NodeMetrics = Pick<
  Metrics,
  'observeLink' | 'observeLateness' | 'countLinkChange' | 'observeLease'
>;

function observeNode(registry: Registry): NodeMetrics {
  const registers = [registry];
  const link = new Gauge({
    name: 'holdfast_link_state',
    help: '1 for the state of the interconnect to the node, as this node sees it',
    labelNames: ['node', 'interconnect', 'state'],
    registers,
  });
  const late = new Histogram({
    name: 'holdfast_loop_lateness_seconds',
    help: 'How late the event loop of this node ran',
    buckets: LATENESS_BUCKETS,
    registers,
  });
  const changes = new Counter({
    name: 'holdfast_link_changes_total',
    help: 'How often the interconnect to the node came into this state',
    labelNames: ['node', 'interconnect', 'state'],
    registers,
  });
  const lease = new Gauge({
    name: 'holdfast_lease_remaining_seconds',
    help: 'What is left of the lease of a group that this node serves',
    labelNames: ['group'],
    registers,
  });
  return {
    observeLink: (node, interconnect, state) =>
      oneHot(link, LINK_STATES, 'state', state, { node, interconnect }),
    observeLateness: (lateMs) => late.observe(lateMs / 1000),
    countLinkChange: (node, interconnect, state) => changes.inc({ node, interconnect, state }),
    observeLease: (group, remainingMs) => {
      if (remainingMs === null) lease.remove({ group });
      else lease.set({ group }, remainingMs / 1000);
    },
  };
}
