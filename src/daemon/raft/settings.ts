/**
 * The configuration in force: the node's file, with the committed timeouts and interconnects in place of the file's.
 *
 * A lease that is too short for an election could never be corrected, because a correction needs a leader.
 * So a node that finds no lasting leader elects with the timeouts of its file for a while, if those are longer.
 */
import { interconnectsOf } from '../../cluster/definition.ts';
import { groupCount } from '../../cluster/queries.ts';
import { deriveTimeouts } from '../../cluster/timing.ts';
import { piecesFor } from '../../detector/group-status.ts';
import type { Millis } from '../../lib/ids.ts';
import { type Context, type DriverConfig, Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type Node = Context<'replica' | 'raft'>;

type SettingsEvent =
  OfKind<NodeEvent, 'start'> | OfKind<Effect, 'applied' | 'restore' | 'admit' | 'heartbeat-due'>;

/** A leader that lasts less long may not get a correction committed. */
const LASTING_MS = 1_000;
const LEADERLESS_MS = 5_000;
/** Long enough for an operator to commit a longer lease. */
const FALLBACK_MS = 60_000;

export class Settings extends Part<keyof Node> {
  config: DriverConfig;
  private led = { term: 0, sinceMs: 0 };
  private leaderKnownMs: Millis;
  private fallbackUntilMs: Millis = -Infinity;
  /** The inputs from which `config.timeouts` was computed. */
  private inputs = '';

  constructor(node: Node, file: Omit<DriverConfig, 'timeouts'>, now: Millis) {
    super(node);
    this.config = { ...file, timeouts: deriveTimeouts(file.fileTimeouts) };
    this.leaderKnownMs = now;
  }

  step(event: SettingsEvent, now: Millis): readonly Effect[] {
    if (event.kind !== 'admit') return this.followTimeouts(now);
    const self = event.members.find(({ node }) => node === this.config.node);
    if (self !== undefined) {
      this.config = {
        ...this.config,
        interconnects: interconnectsOf(self, this.config.interconnects),
      };
    }
    return [];
  }

  private followTimeouts(now: Millis): readonly Effect[] {
    const { state } = this.node.replica;
    const { leader, term } = this.node.raft;
    if (leader === null || term !== this.led.term) this.led = { term, sinceMs: now };
    if (now - this.led.sinceMs > LASTING_MS) this.leaderKnownMs = now;
    if (now - this.leaderKnownMs > LEADERLESS_MS) this.fallbackUntilMs = now + FALLBACK_MS;
    if (state.timing === null) return [];
    const { revision, inForce, shortestLeaseMs } = state.timing;
    const fallsBack =
      now < this.fallbackUntilMs && this.config.fileTimeouts.leaseMs > inForce.leaseMs;
    const hundreds = piecesFor(groupCount(state));
    const inputs = `${revision} ${fallsBack} ${hundreds}`;
    if (inputs === this.inputs) return [];
    this.inputs = inputs;
    const committed = deriveTimeouts(inForce, shortestLeaseMs ?? undefined);
    const { silenceMs, electionTimeoutMs, checkQuorumMs } = deriveTimeouts(
      this.config.fileTimeouts,
    );
    const timeouts = {
      ...committed,
      ...(fallsBack && { silenceMs, electionTimeoutMs, checkQuorumMs }),
      // An idle node does the same work with 1000 groups as with 100.
      preflightIntervalMs: hundreds * committed.preflightIntervalMs,
    };
    this.config = { ...this.config, timeouts };
    return [{ kind: 'timeouts', timeouts }];
  }
}
