/**
 * This node's view of all nodes. The failure detector judges the peers, and this node's own heartbeat describes it
 * in the same form.
 */
import { FEATURE_LEVEL } from '../../cluster/level.ts';
import { type DetectorEvent, FailureDetector } from '../../detector/detector.ts';
import type { GroupStatus, GroupStatusSource } from '../../detector/group-status.ts';
import type { Heartbeat, LocalGroup } from '../../detector/heartbeat.ts';
import { isAlone, isAnyLinked } from '../../detector/reach.ts';
import { isHeardBy, type View, withSelf } from '../../detector/view.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { shortened } from '../../lib/shortened.ts';
import { type Context, Part, type PreflightResult } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { LastServed } from './last-served.ts';

type Node = Context<
  | 'config'
  | 'incarnation'
  | 'raft'
  | 'witness'
  | 'members'
  | 'groups'
  | 'preflight'
  | 'lease'
  | 'lapses'
  | 'reach'
>;

type LastSign = { readonly node: NodeId; readonly atMs: Millis };

type DetectionEvent =
  DetectorEvent | OfKind<NodeEvent, 'lease-round'> | OfKind<Effect, 'report-changed'>;

/** A peer that has not heard a daemon by this age is probably down. */
const NEW_FOR_MS: Millis = 5_000;
/** This many fit into a frame that a third node relays. */
const MOST_STALLED = 8;
/** The characters for the causes of all verdicts together, and the least that one of them gets. */
const ALL_DETAILS = 2_000;
const SHORT_DETAIL = 60;

export class Detection extends Part<keyof Node> {
  nextDeadlineMs: Millis = 0;
  private readonly lastServed = new LastServed();
  private readonly detector: FailureDetector;
  private readonly startedMs: Millis;
  /** The last delay of the event loop. Heartbeats report it for two intervals. */
  private late = { byMs: 0, untilMs: 0 };
  /** What each owner has said in its last request for a lease. */
  private readonly stalled = new Map<NodeId, { groups: readonly LocalGroup[]; untilMs: Millis }>();

  constructor(node: Node, now: Millis) {
    super(node);
    const { node: self, interconnects, timeouts } = node.config;
    this.startedMs = now;
    this.detector = new FailureDetector({ ...timeouts, self, interconnects }, now);
  }

  step(event: DetectionEvent, now: Millis): readonly Effect[] {
    if (event.kind === 'report-changed') {
      this.followService([event.group], now);
      return [];
    }
    if (event.kind === 'lease-round') {
      const untilMs = event.stalled ? now + this.node.config.timeouts.leaseMs : 0;
      this.stalled.set(event.from, { groups: event.stalled ?? [], untilMs });
      return [];
    }
    if (event.kind === 'deadline' && now < this.nextDeadlineMs) return [];
    const { timeouts } = this.node.config;
    if (event.kind === 'woke-late') {
      this.late = { byMs: event.byMs, untilMs: now + 2 * timeouts.heartbeatMs };
    }
    const sender = event.kind === 'heartbeat' ? this.lastSignOf(event.heartbeat.from, now) : null;
    if (sender !== null) this.lastServed.noteSign(sender.node, sender.atMs, now, timeouts);
    const { effects, nextDeadlineMs } = this.detector.step(event, now);
    this.nextDeadlineMs = nextDeadlineMs;
    for (const effect of effects) {
      if (effect.kind === 'said') this.followService(effect.groups, now, sender);
      // Only a heartbeat can bring the reports of a new daemon.
      if (effect.kind === 'node-changed' && sender) this.followService(undefined, now, sender);
    }
    return effects.flatMap((effect) =>
      effect.kind === 'node-changed' ? [lineAbout(effect), effect] : effect,
    );
  }

  /** All nodes, this one included. `only`: their reports leave the other groups out. */
  view(now: Millis, only?: readonly GroupId[]): View {
    const ownReport = { ...this.signOfLife(now), ...this.groupStatus(now).read(only) };
    const view = this.detector.view(now, only);
    const nodes = { ...view.nodes };
    for (const [node, { groups, untilMs }] of this.stalled) {
      const seen = nodes[node];
      const isRelayed = seen?.state === 'dead' && seen.heardByOthers;
      if (isRelayed && now < untilMs) nodes[node] = { ...seen, groups };
    }
    return withSelf({ ...view, nodes }, ownReport);
  }

  /** The field of a request for a lease. */
  stallsFor(leader: NodeId, now: Millis): { readonly stalled?: readonly LocalGroup[] } {
    const view = this.detector.view(now, []);
    const seen = view.nodes[leader];
    if (seen === undefined || isHeardBy(view, seen)) return {};
    const stalled = this.node.groups.states().filter((group) => group.stalled !== undefined);
    return { stalled: stalled.slice(0, MOST_STALLED).map(({ resources: _, ...stall }) => stall) };
  }

  /** Since the group was last known to be served in this epoch. Null: this daemon has not seen that. */
  unservedMs(group: GroupId, epoch: Epoch, now: Millis): Millis | null {
    const lastMs = this.lastServed.lastMs(group, epoch, (node) => this.lastSignOf(node, now).atMs);
    return lastMs === null ? null : Math.round(now - lastMs);
  }

  /** `isCutOff` for this node. It reads no report of a local group, so such a group may ask in the middle of a step. */
  isCutOffFromClients(group: GroupId, now: Millis): boolean {
    const reach = this.node.reach.of(group);
    return isAlone(reach) && isAnyLinked(this.detector.view(now, [group]), group);
  }

  incarnationOf(node: NodeId): number | null {
    return this.detector.incarnationOf(node);
  }

  isAlive(node: NodeId): boolean {
    return this.detector.isAlive(node);
  }

  /** This daemon is new, and a peer has not reported yet that it hears it. */
  isNewToPeers(now: Millis): boolean {
    if (now >= this.startedMs + NEW_FOR_MS) return false;
    const view = this.detector.view(now, []);
    return !Object.values(view.nodes).every((peer) => isHeardBy(view, peer));
  }

  /** The part of a heartbeat that is not about groups. */
  signOfLife(now: Millis): Omit<Heartbeat, keyof GroupStatus> {
    const { config, incarnation, witness } = this.node;
    const lapses = this.node.lapses.summary(now);
    return {
      from: config.node,
      incarnation,
      sequence: 0,
      sentMs: now,
      hears: this.detector.hears(),
      lateMs: now < this.late.untilMs ? this.late.byMs : 0,
      ...(witness.problem && { witnessProblem: witness.problem.code }),
      ...(lapses && { lapses }),
      level: FEATURE_LEVEL,
    };
  }

  groupStatus(now: Millis): GroupStatusSource {
    const { groups, members, raft, preflight, reach } = this.node;
    const isOffering = groups.acceptsGroups && !members.isRemoved;
    const hindrance = raft.logProblem === 'DATA_DISK_FULL' ? raft.logProblem : null;
    const read = (only?: readonly GroupId[]): GroupStatus => ({
      preflight: withShortDetails(isOffering ? preflight.verdicts(only) : []).map(
        ({ group, eligible, code, detail, atMs }) => ({
          group,
          eligible: eligible && hindrance === null,
          code: eligible ? (hindrance ?? code) : code,
          ...(detail && hindrance === null && { detail }),
          ageMs: now - atMs,
          ...preflight.accountsOf(group),
          ...reach.fieldOf(group),
        }),
      ),
      groups: groups.states(only).map((local) => ({
        ...local,
        ...preflight.accountsOf(local.group),
        ...reach.fieldOf(local.group),
      })),
    });
    return { revision: `${isOffering} ${hindrance}`, read };
  }

  /** This node may have hung itself, so only its lease speaks for it. */
  private lastSignOf(node: NodeId, now: Millis): LastSign {
    const { config, lease } = this.node;
    if (node === config.node) return { node, atMs: lease.lastValidMs(now) };
    return { node, atMs: now - (this.detector.goneMs(node, now) ?? 0) };
  }

  /** `sender`: the node whose heartbeat has brought the change, as it was known before that heartbeat. */
  private followService(
    groups: readonly GroupId[] | undefined,
    now: Millis,
    sender: LastSign | null = null,
  ): void {
    const heardMs = (node: NodeId) =>
      (node === sender?.node ? sender : this.lastSignOf(node, now)).atMs;
    this.lastServed.follow(this.view(now, groups), groups, heardMs);
  }
}

/** If a node refuses many groups, their causes share the space in a heartbeat. */
function withShortDetails(verdicts: readonly PreflightResult[]): readonly PreflightResult[] {
  const count = verdicts.reduce((sum, { detail }) => sum + Number(detail !== undefined), 0);
  const limit = Math.max(SHORT_DETAIL, Math.floor(ALL_DETAILS / count));
  return verdicts.map((verdict) =>
    verdict.detail === undefined
      ? verdict
      : { ...verdict, detail: shortened(verdict.detail, limit) },
  );
}

function lineAbout({ node, state, proof, isDark }: OfKind<Effect, 'node-changed'>): Effect {
  return log(state === 'dead' ? 'warn' : 'info', `node ${node} is ${state}`, {
    ...(proof && { proof: 'its host refuses connections' }),
    ...(isDark && { detail: 'its kernel does not answer' }),
  });
}
