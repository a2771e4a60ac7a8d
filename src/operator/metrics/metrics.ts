/**
 * The metrics for Prometheus: Raft, groups, mirrors, volumes, failover phases, interconnects, leases and the lateness
 * of the event loop. Gauges show the status at the scrape. Counters and histograms follow the node's news.
 *
 * A state is a one-hot gauge: 1 for the current state, 0 for the others. Names follow the rules of Prometheus.
 */

import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { repairFields } from '../../cluster/command.ts';
import type { Leg } from '../../cluster/mirror.ts';
import type { Sums } from '../../cluster/outages/schema.ts';
import { NO_SUMS } from '../../cluster/outages/sums.ts';
import type { GroupPhase, HistoryEntry } from '../../cluster/state.ts';
import type { News } from '../../daemon/effects.ts';
import type { LinkState } from '../../detector/heartbeat.ts';
import { LONGEST_TIMER_MS } from '../../lib/clock.ts';
import type { NodeId } from '../../lib/ids.ts';
import { LOG_PROBLEMS } from '../../raft/log-store.ts';
import type { Role } from '../../raft/types.ts';
import { holdsFiles } from '../api/alerts.ts';
import type { ClusterStatus } from '../api/operator.ts';

export const EXPOSITION_TYPE: string = Registry.PROMETHEUS_CONTENT_TYPE;

const ROLES: readonly Role[] = ['follower', 'pre-candidate', 'candidate', 'leader'];
const GROUP_PHASES: readonly GroupPhase[] = ['unowned', 'taking-over', 'serving', 'releasing'];
const LINK_STATES: readonly LinkState[] = ['alive', 'suspect', 'dead'];
const LEG_STATES: readonly Leg['state'][] = ['current', 'stale', 'incomplete'];
const LEG_ROLES = ['primary', 'standby'] as const;
/** In seconds, from one SCSI command to the start of a slow application. */
const PHASE_BUCKETS = [0.001, 0.003, 0.01, 0.03, 0.1, 0.2, 0.4, 0.8, 1.5, 3, 6, 12, 30, 60];
const LATENESS_BUCKETS = [0.001, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 5];

type Options = {
  readonly build?: { readonly version: string; readonly node: NodeId; readonly cluster: string };
  /** Also heap, event loop and file descriptors of the process. Default true. */
  readonly processMetrics?: boolean;
};

export type Metrics = ReturnType<typeof createMetrics>;

export function createMetrics({ build, processMetrics = true }: Options = {}) {
  const registry = new Registry();
  if (processMetrics) observeProcess(registry);
  const count = newsCounter(registry);
  /** All metrics, with the gauges set from `status`. */
  const collect = (status: ClusterStatus, appliedIndex: number, totalsOf?: TotalsOf): Registry => {
    // Each scrape makes new gauges, so no series outlives its subject.
    const scrape = Registry.merge([registry]);
    const gauge = gaugesOf(scrape);
    const info = 'Always 1: which program this is, on which node of which cluster';
    if (build) gauge('build_info', info, 'version', 'node', 'cluster').set(build, 1);
    showNode(gauge, status, appliedIndex);
    showLapses(scrape, status);
    showGroups(gauge, status);
    showOutages(scrape, status, totalsOf);
    showMirrors(gauge, status);
    showVolumes(gauge, status);
    return scrape;
  };
  /** The text exposition format, version 0.0.4. */
  const text = (
    status: ClusterStatus,
    appliedIndex: number,
    totalsOf?: TotalsOf,
  ): Promise<string> => collect(status, appliedIndex, totalsOf).metrics();
  return { count, collect, text };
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

function newsCounter(registry: Registry): (news: News) => void {
  const registers = [registry];
  // For all groups together: a histogram for each would make the answer seven times as long.
  const phases = new Histogram({
    name: 'holdfast_phase_duration_seconds',
    help: 'Duration of one phase of a takeover, on the clock of the node that ran it',
    labelNames: ['phase'],
    buckets: PHASE_BUCKETS,
    registers,
  });
  const repairs = new Counter({
    name: 'holdfast_repairs_total',
    help: 'How often an owner began to restart, remount or repair a resource of the group',
    labelNames: ['group', 'action'],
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
  const countEntry = (entry: HistoryEntry): void => {
    const { event, group, repair, volume, timings } = entry;
    // The histogram describes takeovers, and a mount of a volume would distort it.
    if (volume !== undefined) return;
    for (const { phase, durationMs } of timings) phases.observe({ phase }, durationMs / 1000);
    if (group === null) return;
    if (repair && !isReplayed(entry)) repairs.inc({ group, action: repair.action });
    if (event !== 'deleted') return;
    for (const action of repairFields.action.options) repairs.remove({ group, action });
  };
  return (news) => {
    if (news.kind === 'woke-late') late.observe(news.byMs / 1000);
    if (news.kind === 'applied') news.history.forEach(countEntry);
    if (news.kind === 'link-changed')
      changes.inc({ node: news.node, interconnect: news.over, state: news.state });
  };
}

/** A daemon that starts applies old entries again. They must not look like new trouble. */
export function isReplayed({ atMs }: HistoryEntry): boolean {
  return atMs !== undefined && atMs < performance.timeOrigin;
}

type Gauges = ReturnType<typeof gaugesOf>;

function gaugesOf(registry: Registry) {
  return (name: string, help: string, ...labelNames: string[]): Gauge =>
    new Gauge({ name: `holdfast_${name}`, help, labelNames, registers: [registry] });
}

function showNode(gauge: Gauges, status: ClusterStatus, appliedIndex: number): void {
  const flag = (name: string, help: string, value: unknown) => gauge(name, help).set(value ? 1 : 0);
  flag('raft_leader_known', '1 while this node knows a leader', status.leader);
  flag('log_stalled', '1 while a write to the log hangs', status.logStalled);
  flag('quorate', '1 while a majority of the voters is heard', status.quorate);
  flag('witness_problem', '1 while this node cannot use the witness', status.witness?.problem);
  gauge('raft_term', 'Current term').set(status.term);
  gauge('raft_commit_index', 'Highest committed log index known').set(status.commitIndex);
  gauge('raft_applied_index', 'Highest log index applied').set(appliedIndex);
  const roles = gauge('raft_role', '1 for the role this node has', 'role');
  for (const role of ROLES) roles.set({ role }, Number(role === status.role));
  const logDisk = gauge('log_problem', '1 for the current problem of the log disk', 'state');
  for (const state of LOG_PROBLEMS) logDisk.set({ state }, Number(state === status.logProblem));

  const linkHelp = '1 for the state of the interconnect to the node, as this node sees it';
  const link = gauge('link_state', linkHelp, 'node', 'interconnect', 'state');
  for (const { node, links } of status.members) {
    for (const { interconnect, state: now } of links)
      for (const state of LINK_STATES)
        link.set({ node, interconnect, state }, Number(state === now));
  }
  const receiverHelp = '1 for each receiver to which the node cannot send its notifications';
  const failing = gauge('receiver_failing', receiverHelp, 'node', 'receiver');
  for (const { node, receivers } of status.members)
    for (const { receiver } of receivers?.failing ?? []) failing.set({ node, receiver }, 1);
  const alertHelp = '1 for each subject that `holdfast status` shows an alert for';
  const alert = gauge('danger', alertHelp, 'level', 'kind', 'name', 'planned');
  for (const { level, kind, name, isPlanned = false } of status.verdict.dangers)
    alert.set({ level, kind, name, planned: String(isPlanned) }, 1);
}

function showLapses(registry: Registry, { members }: ClusterStatus): void {
  const lapses = new Counter({
    name: 'holdfast_lease_lapses_total',
    help: 'How often the lease of this node lapsed, which suspends its groups and volumes',
    registers: [registry],
  });
  lapses.inc(members.find(({ self }) => self)?.lapses?.count ?? 0);
}

function showGroups(gauge: Gauges, { groups }: ClusterStatus): void {
  const phases = gauge('group_phase', '1 for the committed phase of the group', 'group', 'phase');
  const owner = gauge('group_owner', '1 for the node that owns the group', 'group', 'node');
  const epoch = gauge('group_epoch', 'Ownership epoch of the group', 'group');
  const leaseHelp = 'What is left of the lease of a group that this node serves';
  const lease = gauge('lease_remaining_seconds', leaseHelp, 'group');
  const outageHelp = 'Estimated outage if the owner of a group with a database lost its power now';
  const outage = gauge('failover_estimate_seconds', outageHelp, 'group');
  const recoveryHelp = 'The part of that estimate in which the databases replay their logs';
  const recovery = gauge('recovery_estimate_seconds', recoveryHelp, 'group');
  const spaceHelp =
    '1 for a shared file system or a replicated directory that is `filling` (90 % or more) or `full`';
  const short = gauge('filesystem_short_of_room', spaceHelp, 'group', 'name', 'state');
  for (const { group, local, resources, failoverEstimate, ...status } of groups) {
    for (const phase of GROUP_PHASES) phases.set({ group, phase }, Number(phase === status.phase));
    epoch.set({ group }, status.epoch);
    if (status.owner !== null) owner.set({ group, node: status.owner }, 1);
    if (local.leaseRemainingMs !== null) lease.set({ group }, local.leaseRemainingMs / 1000);
    if (failoverEstimate !== undefined) {
      outage.set({ group }, failoverEstimate.totalMs / 1000);
      recovery.set({ group }, failoverEstimate.recoveryMs / 1000);
    }
    for (const { resource: name, type, code } of resources) {
      const state = /^FILESYSTEM_(FILLING|FULL)$/.exec(code ?? '')?.[1]?.toLowerCase();
      if (holdsFiles({ type }) && state !== undefined) short.set({ group, name, state }, 1);
    }
  }
}

type TotalsOf = (group: string) => Sums | undefined;

/** Each node has the same totals, and they survive its restart. A late report may turn unknown time into known. */
function showOutages(registry: Registry, { groups }: ClusterStatus, totalsOf?: TotalsOf): void {
  const counter = (name: string, help: string) =>
    new Counter({
      name: `holdfast_${name}`,
      help,
      labelNames: ['group', 'planned'],
      registers: [registry],
    });
  const count = counter('outages_total', 'The outages of the group that have ended');
  const seconds = counter(
    'outage_seconds_total',
    'The length of the outages that have ended, without unknown time',
  );
  const unknownHelp =
    'The time in ended outages in which no node knows whether the group was served';
  const unknown = gaugesOf(registry)('outage_unknown_seconds', unknownHelp, 'group');
  for (const { group } of groups) {
    const { planned, unplanned, plannedMs, unplannedMs, unknownMs } = totalsOf?.(group) ?? NO_SUMS;
    count.inc({ group, planned: 'true' }, planned);
    count.inc({ group, planned: 'false' }, unplanned);
    seconds.inc({ group, planned: 'true' }, plannedMs / 1000);
    seconds.inc({ group, planned: 'false' }, unplannedMs / 1000);
    unknown.set({ group }, unknownMs / 1000);
  }
}

function showMirrors(gauge: Gauges, { groups }: ClusterStatus): void {
  const each: Gauges = (name, help, ...more) =>
    gauge(`mirror_${name}`, help, 'group', 'name', ...more);
  const current = each('current_legs', 'How many legs of the mirror have all writes; 2 is healthy');
  const legState = each('leg_state', '1 for the state of the leg on the node', 'node', 'state');
  const legRole = each(
    'leg_role',
    '1 for the role of the node in a replicated database',
    'node',
    'role',
  );
  const lag = each(
    'lag_bytes',
    'The WAL that the standby of a replicated database has not replayed',
  );
  const size = each('copy_size_bytes', 'How much the running copy has to copy in all');
  const done = each('copy_done_bytes', 'How much the running copy has copied');
  const left = each('copy_remaining_seconds', 'Estimated time until the running copy ends');
  for (const { group, mirrors = [] } of groups) {
    for (const { resource: name, legs, copy, isReplicated, lagBytes } of mirrors) {
      current.set({ group, name }, legs.filter(({ state }) => state === 'current').length);
      for (const { node, state: now } of legs)
        for (const state of LEG_STATES)
          legState.set({ group, name, node, state }, Number(state === now));
      for (const { node, role: now } of isReplicated ? legs : [])
        for (const role of LEG_ROLES)
          legRole.set({ group, name, node, role }, Number(role === now));
      if (lagBytes !== undefined) lag.set({ group, name }, lagBytes);
      if (copy === undefined) continue;
      size.set({ group, name }, copy.totalBytes);
      done.set({ group, name }, copy.doneBytes);
      if (copy.leftMs !== null) left.set({ group, name }, copy.leftMs / 1000);
    }
  }
}

function showVolumes(gauge: Gauges, { volumes = [] }: ClusterStatus): void {
  const each: Gauges = (name, help, ...more) => gauge(`volume_${name}`, help, 'volume', ...more);
  const served = each('served', '1 while the volume is usable; missing in standby');
  const generation = each('generation', 'Grows with each change of the members');
  const retries = each('recovery_retries', 'How often the current recovery was restarted');
  const mounted = each(
    'mounted',
    '1 if the node has mounted the volume, 0 if it should have',
    'node',
  );
  for (const { volume, nodes, ...status } of volumes) {
    const meant = nodes.filter(({ wanted, state }) => wanted || state === 'mounted');
    if (status.mode !== 'standby') served.set({ volume }, Number(status.served));
    generation.set({ volume }, status.generation);
    retries.set({ volume }, status.retries);
    for (const { node, state } of meant) mounted.set({ volume, node }, Number(state === 'mounted'));
  }
}
