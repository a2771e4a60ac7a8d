/**
 * The driver joins the parts of a node: `step(event, now) → outputs`. It has two switches.
 *
 * - `deliver` gives each event to the parts that need it.
 * - `route` gives each effect of a part to the next part, or to the outputs.
 *
 * The driver is pure, and so is each part. It decides nothing and performs nothing: the parts decide,
 * and `runtime.ts` performs. The same events at the same times always give the same outputs.
 */

import type { Timeouts } from '../cluster/timing.ts';
import { unreachable } from '../lib/assert.ts';
import type { Millis } from '../lib/ids.ts';
import { seededRandom } from '../lib/random.ts';
import type { Restored } from '../raft/types.ts';
import { isWitness } from '../raft/witness/voter.ts';
import type { DriverConfig, NodeContext } from './context.ts';
import { DarkPoll } from './detector/dark-poll.ts';
import { Detection } from './detector/detection.ts';
import { HeartbeatSender } from './detector/heartbeat-sender.ts';
import { PulseWatch } from './detector/pulse-watch.ts';
import { ReachReport } from './detector/reach-report.ts';
import type { Effect, Output } from './effects.ts';
import type { NodeEvent, OfKind } from './events.ts';
import { ExtensionExpiry } from './lease/extension-expiry.ts';
import { Isolation } from './lease/isolation.ts';
import { LeaseGranter } from './lease/lease-granter.ts';
import { LeaseHolder } from './lease/lease-holder.ts';
import { Restart } from './lease/restart.ts';
import { TeardownEvidence } from './lease/teardown-evidence.ts';
import { admissionsIn } from './members/admission.ts';
import { BootReport } from './members/boot-report.ts';
import { Members, rankOf } from './members/members.ts';
import { placeAfter, RollbackGuard, type StoredWatermarks } from './members/rollback-guard.ts';
import { LateStops } from './owner/late-stops.ts';
import { LocalGroups } from './owner/local-groups.ts';
import { Preflight } from './owner/preflight.ts';
import { Reannouncer } from './owner/reannouncer.ts';
import { Leader } from './planner/leader.ts';
import { TimeoutsChanger } from './planner/timeouts-changer.ts';
import { EarlyElection } from './raft/early-election.ts';
import { EntryCheck } from './raft/entry-check.ts';
import { MinimumLevel } from './raft/minimum-level.ts';
import { Proposals } from './raft/proposals.ts';
import { RaftLoop } from './raft/raft-loop.ts';
import { bootstrapConfiguration, raftOptions } from './raft/raft-options.ts';
import { Reads } from './raft/reads.ts';
import { Replica } from './raft/replica.ts';
import { Settings } from './raft/settings.ts';
import { LocalVolumes } from './volume/local-volumes.ts';
import { LockRelay } from './volume/lock-relay.ts';
import { LeaderPlacement } from './witness/leader-placement.ts';
import { WitnessLink } from './witness/witness-link.ts';

export type DriverOptions = {
  readonly config: Omit<DriverConfig, 'timeouts' | 'fileTimeouts'> & {
    readonly timeouts: Timeouts;
  };
  readonly incarnation: number;
  /** What the log store found on the disk. */
  readonly restored: Restored;
  /** Missing: no disk is ever rolled back. */
  readonly watermarks?: StoredWatermarks;
  /** Seeds the jitter of elections and heartbeats. */
  readonly seed: number;
  /** See `NodeContext`. */
  readonly comebackMs?: Millis;
  /** See `NodeContext`. */
  readonly bootId?: string;
  /** Lines that the history keeps. The simulation keeps few, to show that no decision needs them. */
  readonly historyLimit?: number;
  /** Entries between two snapshots. */
  readonly compactEvery?: number | undefined;
};

type Steppable<Event> = {
  readonly nextDeadlineMs?: Millis;
  readonly step: (event: Event, now: Millis) => readonly Effect[];
};

/**
 * The parts that a turn steps, in their order. Each one may give work to those after it. The node sleeps until the
 * earliest `nextDeadlineMs` among them.
 */
const TURN = {
  // The lease comes first, so that a heartbeat never reports an expired group as serving.
  deadline: [
    'isolation',
    'leaseHolder',
    'groups',
    'heartbeats',
    'detection',
    'raft',
    'election',
    'pulse',
    'extensions',
    'preflight',
    'leader',
    'timeoutsChanger',
    'reannouncer',
  ],
  'heartbeat-due': ['leaseHolder', 'pulse', 'groups', 'volumes', 'heartbeats', 'settings'],
  // Raft comes twice, so that all proposals of the turn share one write.
  'turn-ended': [
    'raft',
    'replica',
    'members',
    'groups',
    'volumes',
    'leaseHolder',
    'leader',
    'reads',
    'locks',
    'proposals',
    'raft',
    'leaderPlacement',
    'witness',
    'heartbeats',
    'restart',
  ],
} as const;
const TIMED = [...new Set(Object.values(TURN).flat())];

export class Driver implements NodeContext {
  readonly settings: Settings;
  readonly incarnation: number;
  readonly comebackMs: Millis;
  readonly bootId: string;
  readonly raft: RaftLoop;
  readonly replica: Replica;
  readonly entryCheck = new EntryCheck(this);
  readonly minimumLevel = new MinimumLevel(this);
  readonly proposals = new Proposals(this);
  readonly reads = new Reads(this);
  readonly witness = new WitnessLink(this);
  readonly members: Members;
  readonly bootReport = new BootReport(this);
  readonly detection: Detection;
  readonly pulse = new PulseWatch(this);
  readonly reach = new ReachReport();
  readonly darkPoll = new DarkPoll(this);
  readonly election = new EarlyElection(this);
  readonly heartbeats: HeartbeatSender;
  readonly evidence = new TeardownEvidence(this);
  readonly extensions = new ExtensionExpiry(this);
  readonly leader = new Leader(this);
  readonly leaderPlacement = new LeaderPlacement(this);
  readonly leaseGranter: LeaseGranter;
  readonly timeoutsChanger = new TimeoutsChanger(this);
  readonly groups = new LocalGroups(this);
  readonly volumes = new LocalVolumes(this);
  readonly lateStops = new LateStops(this);
  readonly leaseHolder: LeaseHolder;
  readonly locks = new LockRelay(this);
  readonly isolation = new Isolation(this);
  readonly preflight = new Preflight(this);
  readonly reannouncer = new Reannouncer(this);
  readonly restart = new Restart(this);
  readonly rollbackGuard: RollbackGuard | undefined;
  /** The time and the outputs of the current step. */
  private now: Millis = 0;
  private readonly outputs: Output[] = [];

  /** @throws HoldfastError CORRUPT_SNAPSHOT, DATA_FORMAT_UNKNOWN */
  constructor(start: DriverOptions, now: Millis) {
    const { incarnation, restored, seed, compactEvery, historyLimit, comebackMs, bootId } = start;
    const { clusterId, node, timeouts, interconnects, members, groups } = start.config;
    const { witness, volumes, invited = false } = start.config;
    const file = { clusterId, node, interconnects, members, groups, invited, witness, volumes };
    this.settings = new Settings(this, { ...file, fileTimeouts: timeouts }, now);
    const { config } = this.settings;
    this.incarnation = incarnation;
    this.comebackMs = comebackMs ?? Infinity;
    this.bootId = bootId ?? '';
    const random = seededRandom(seed);
    const options = raftOptions(config, rankOf(node, members));
    const bootstrap = bootstrapConfiguration(config);
    this.raft = new RaftLoop({ options, restored, bootstrap, random }, now);
    this.replica = new Replica(this, compactEvery, historyLimit);
    if (restored.snapshot !== null) this.replica.step({ kind: 'restore', ...restored.snapshot });
    this.members = new Members(this, admissionsIn(restored.entries));
    this.detection = new Detection(this, now);
    this.heartbeats = new HeartbeatSender(this, random);
    this.leaseGranter = new LeaseGranter(this);
    this.rollbackGuard =
      start.watermarks && new RollbackGuard(this, start.watermarks, placeAfter(restored));
    this.leaseHolder = new LeaseHolder(this);
  }

  get lease(): NodeContext['lease'] {
    return this.leaseHolder.lease;
  }

  get lapses(): NodeContext['lapses'] {
    return this.leaseHolder.lapses;
  }

  get ledger(): NodeContext['ledger'] {
    return this.leaseGranter.ledger;
  }

  get config(): DriverConfig {
    return this.settings.config;
  }

  /**
   * `now`: monotonic milliseconds. The caller performs the outputs in their order, before the next step.
   * @throws HoldfastError CORRUPT_ENTRY or an AssertionFailure. The driver is unusable afterwards.
   */
  step(event: NodeEvent, now: Millis): readonly Output[] {
    this.now = now;
    const guard = this.rollbackGuard;
    if (guard) this.tell(event, guard);
    if (guard?.admits(event, now) ?? true) this.deliver(event);
    return this.outputs.splice(0).filter((output) => guard?.permits(output) ?? true);
  }

  private deliver(event: NodeEvent): void {
    switch (event.kind) {
      // The event loop.
      case 'start':
        this.tell(event, this.settings, this.members, this.extensions, this.election);
        this.tell({ kind: 'begin', asker: event, deadlineMs: Infinity }, this.reads);
        break;
      case 'deadline':
        for (const name of TURN.deadline) this.tell(event, this[name]);
        break;
      case 'beat':
        if (this.heartbeats.isDue(this.now)) this.tell({ kind: 'heartbeat-due' }, this.leaseHolder);
        this.tell(event, this.heartbeats, this.raft);
        break;
      case 'woke-late':
        this.tell(event, this.leaseHolder);
        this.tell({ kind: 'deadline' }, this.groups);
        this.tell(event, this.detection);
        this.outputs.push(event);
        break;
      case 'turn-ended':
        for (const name of TURN['turn-ended']) this.tell(event, this[name]);
        this.outputs.push({ kind: 'wake-at', atMs: this.nextDeadlineMs });
        break;

      // Peers.
      case 'heartbeat':
        this.tell(event, this.groups, this.detection, this.pulse, this.darkPoll);
        break;
      case 'link':
        this.tell(event, this.detection, this.heartbeats, this.leaseHolder);
        break;
      case 'probe':
        this.tell(event, this.detection);
        break;
      case 'pulse':
      case 'unwatch-pulse':
      case 'pulse-unwatched':
      case 'dark-poll':
        this.tell(event, this.pulse);
        break;
      case 'dark-poll-reply':
        this.tell(event, this.darkPoll);
        break;
      case 'marked':
        this.tell(event, this.pulse, this.heartbeats);
        break;
      case 'reach-changed':
        this.tell(event, this.reach, this.groups);
        break;
      case 'refusal':
        this.tell(event, this.members);
        break;
      case 'evidence':
        this.tell(event, this.evidence);
        break;

      // Consensus.
      case 'message':
        this.tell(event, this.entryCheck, this.election);
        break;
      case 'durable':
        this.tell(event, this.raft, this.election, this.heartbeats);
        break;
      case 'compacted':
      case 'transfer':
      case 'log-problem':
        this.tell(event, this.raft);
        break;
      case 'witness-answer':
        this.tell(event, this.witness, this.pulse);
        break;
      case 'propose':
        this.tell(event, this.proposals, this.leader);
        break;
      case 'propose-refused':
        this.tell(event, this.proposals);
        break;
      case 'read':
      case 'read-reply':
        this.tell(event, this.reads);
        break;

      // Leases, and the groups that run here.
      case 'lease-round':
        this.tell(event, this.leaseGranter, this.detection);
        break;
      case 'lease-round-reply':
      case 'renewed':
      case 'check-lease':
        this.tell(event, this.leaseHolder);
        break;
      case 'inherited':
      case 'guarded':
      case 'unfreezable':
      case 'addresses-probed':
      case 'torn-down':
      case 'action-done':
      case 'broken':
      case 'health':
      case 'flushed':
      case 'probe-tried':
      case 'reloaded':
      case 'writes-checked':
      case 'recovery-estimate':
      case 'action-frozen':
      case 'progress':
        this.tell(event, this.groups);
        break;
      case 'lock-request':
        this.tell(event, this.locks);
        break;
      case 'guardian-state':
      case 'files-compared':
        this.tell(event, this.preflight);
        break;
      case 'preflight-checked':
        this.tell(event, this.extensions, this.preflight, this.lateStops);
        break;
      case 'volume-checked':
      case 'volume-registered':
      case 'volume-done':
      case 'volume-notice':
        this.tell(event, this.volumes);
        break;

      // Operators.
      case 'command':
      case 'confirm-read': {
        const asker = { kind: 'operator', requestId: event.requestId } as const;
        if (event.kind === 'command') this.route({ ...event, kind: 'submit', asker });
        else this.tell({ ...event, kind: 'begin', asker }, this.reads);
        break;
      }
      case 'restart':
      case 'leave':
        if (event.kind === 'restart') this.tell(event, this.restart, this.leaseHolder);
        this.tell(event, this.groups, this.volumes);
        break;
      default:
        unreachable(event);
    }
  }

  private route(effect: Effect): void {
    switch (effect.kind) {
      // On the way into the log.
      case 'submit':
        this.tell(effect, this.proposals, this.leader);
        break;
      case 'raft':
        this.tell(effect.event, this.raft);
        break;
      case 'quorum-round':
        this.tell(effect, this.raft);
        break;
      case 'persist':
        if (this.rollbackGuard) this.tell(effect, this.rollbackGuard);
        this.outputs.push(effect);
        break;
      case 'send-raft':
        if (isWitness(effect.message.to)) this.tell(effect, this.witness);
        else this.outputs.push(effect);
        break;
      case 'proposal-rejected':
        this.tell(effect, this.proposals);
        break;

      // Out of the log.
      case 'committed':
        this.tell(effect, this.replica);
        break;
      case 'applied':
        // Locks come by the hundred each second, and change nothing that the other parts read.
        if (['file-lock', 'grant-locks'].includes(effect.envelope.command.kind)) {
          this.tell(effect, this.proposals);
          this.outputs.push(effect);
          break;
        }
        this.tell(effect, this.settings, this.leader, this.proposals, this.extensions);
        this.tell(effect, this.preflight, this.groups, this.volumes, this.bootReport);
        this.tell(effect, this.reannouncer);
        this.outputs.push(effect);
        break;
      case 'restore':
        this.tell(effect, this.replica, this.settings, this.proposals, this.extensions);
        this.tell(effect, this.groups, this.volumes, this.bootReport);
        break;
      case 'timeouts':
        this.tell(effect, this.leaseGranter, this.raft, this.detection, this.heartbeats);
        this.tell(effect, this.groups);
        break;
      case 'read-index':
        this.tell(effect, this[effect.asker]);
        break;
      case 'settled':
        this.answer(effect);
        break;
      case 'leadership':
        this.tell(effect, this.witness, this.proposals, this.reads, this.leaseGranter, this.leader);
        this.tell(effect, this.darkPoll, this.election, this.leaseHolder);
        this.outputs.push(effect);
        break;

      // Peers.
      case 'admit':
        this.tell(effect, this.witness, this.settings, this.pulse);
        this.outputs.push(effect);
        this.tell(
          { kind: 'rank', rank: this.members.rank(), abstains: this.members.isNewcomer },
          this.raft,
        );
        this.tell(
          { kind: 'peers', peers: this.members.peers, interconnects: this.config.interconnects },
          this.detection,
        );
        this.tell({ kind: 'wake' }, this.leader);
        break;
      case 'node-changed':
        this.tell(effect, this.pulse, this.election, this.reannouncer);
        this.tell({ kind: 'wake' }, this.leader);
        break;
      case 'pulse-late':
        this.tell(effect, this.witness);
        break;
      case 'dark':
        this.tell(effect, this.detection, this.darkPoll, this.preflight, this.witness);
        break;
      case 'link-changed':
        this.tell(effect, this.heartbeats);
        this.outputs.push(effect);
        break;
      case 'peer-reached':
        this.tell(effect, this.heartbeats);
        break;
      case 'heartbeat-due':
        for (const name of TURN['heartbeat-due']) this.tell(effect, this[name]);
        break;
      case 'send-heartbeat':
        this.outputs.push(this.rollbackGuard?.withWatermarks(effect) ?? effect);
        break;
      case 'witness-ready':
      case 'unheard':
        this.tell({ kind: 'wake' }, this.leader);
        break;
      case 'said':
        this.tell({ kind: 'wake', groups: effect.groups }, this.leader);
        break;
      case 'report-changed':
        this.tell(effect, this.heartbeats, this.detection);
        this.tell({ kind: 'wake', groups: [effect.group] }, this.leader);
        break;

      // Leases, and the groups that run here.
      case 'close-leases':
      case 'reopen-leases':
        this.tell(effect, this.leaseGranter);
        break;
      case 'lease-voided':
        this.tell(effect, this.leaseGranter);
        this.tell({ kind: 'wake' }, this.leader);
        break;
      case 'lease':
      case 'paused':
      case 'isolated':
        this.tell(effect, this.leaseHolder);
        break;
      case 'frozen':
        this.tell(effect, this.leaseHolder);
        this.outputs.push(effect);
        break;
      case 'lease-changed':
        this.tell(effect, this.groups, this.volumes);
        break;
      case 'lease-renewed':
        this.tell(effect, this.volumes);
        break;
      case 'predecessors':
      case 'superseded':
        this.tell(effect, this.groups);
        break;
      case 'alone':
        this.tell(effect, this.witness, this.isolation);
        break;
      case 'witness':
        this.tell({ kind: 'wake' }, this.leader);
        this.outputs.push(effect);
        break;
      case 'group-ended':
        this.tell(effect, this.preflight, this.groups, this.volumes, this.lateStops);
        break;
      default:
        this.outputs.push(effect);
    }
  }

  /** Steps each part in turn. A part's effects are routed, in their order, before the next part steps. */
  private tell<const Event>(event: Event, ...parts: readonly Steppable<NoInfer<Event>>[]): void {
    for (const part of parts) for (const effect of part.step(event, this.now)) this.route(effect);
  }

  private answer({ asker, outcome }: OfKind<Effect, 'settled'>): void {
    if (asker.kind === 'operator') this.outputs.push({ ...asker, kind: 'answer', outcome });
    if (asker.kind === 'planner') this.tell({ ...asker, kind: 'settled', outcome }, this.leader);
    if (asker.kind === 'evidence') this.tell({ ...asker, kind: 'settled' }, this.evidence);
    if (asker.kind === 'start') {
      this.tell({ kind: 'caught-up' }, this.minimumLevel, this.bootReport);
      this.tell({ kind: 'caught-up' }, this.groups, this.volumes, this.locks, this.lateStops);
    }
  }

  private get nextDeadlineMs(): Millis {
    const deadlineOf = (part: Steppable<never>) => part.nextDeadlineMs ?? Infinity;
    return Math.min(...TIMED.map((name) => deadlineOf(this[name])));
  }
}
