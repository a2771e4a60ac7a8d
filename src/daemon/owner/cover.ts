/**
 * The lease of one group. The node's lease (`lease/node-lease.ts`) says whether clients may see the group, and a group
 * that it no longer covers expires in two steps:
 *
 * - Soft: it falls silent. A later grant for the same epoch undoes that.
 * - Hard: its resources go down. `lapse-rule.ts` says when, and a group that is silent in time gets much longer.
 *
 * Reference: src/lease/README.md, "Ownership and lease".
 */
import type { Millis } from '../../lib/ids.ts';
import type { GroupRun } from '../../owner/group-run.ts';
import { type Context, Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind, Ownership } from '../events.ts';
import type { GroupEffect } from './group-effect.ts';
import type { Grace, LapseRule } from './lapse-rule.ts';

/**
 * waiting -> covered <-> lapsed, and each of them -> over.
 * `waiting`: no grant has covered the group yet. `grace` null: the group is not silent yet.
 */
type State =
  | { readonly kind: 'waiting' | 'covered' | 'over' }
  | {
      readonly kind: 'lapsed';
      readonly sinceMs: Millis;
      readonly rule: LapseRule;
      readonly grace: Grace | null;
    };

export class Cover extends Part<'config' | 'lease'> {
  private readonly ownership: Ownership;
  private readonly run: GroupRun;
  private state: State = { kind: 'waiting' };
  /** The daemon ends as soon as the group is down. */
  private isLeaving = false;

  constructor(node: Context<'config' | 'lease'>, run: GroupRun) {
    super(node);
    this.ownership = { group: run.group, epoch: run.epoch };
    this.run = run;
  }

  /** The group waits for its first grant, or for one after a lapse. */
  get isLacking(): boolean {
    return this.state.kind === 'waiting' || this.isLapsed;
  }

  get isLapsed(): boolean {
    return this.state.kind === 'lapsed';
  }

  get isExtended(): boolean {
    return this.node.lease.isExtended && this.state.kind === 'covered';
  }

  /** A lapse keeps the rule with which it began. Null: the lease has not lapsed. */
  get ruleOfLapse(): LapseRule | null {
    return this.state.kind === 'lapsed' ? this.state.rule : null;
  }

  /** When the resources must go down. */
  get hardMs(): Millis {
    if (this.state.kind !== 'lapsed') return Infinity;
    const { sinceMs, rule, grace } = this.state;
    // What is not adopted cannot stop gracefully, so its stop does not wait long for the lease.
    if (grace !== null && !this.run.situation.adoption.delaysStop)
      return sinceMs + rule.renewedWithinMs[grace === 'long' ? this.graceUnder(rule) : grace];
    const leaseEndMs = rule.usesWholeLease ? this.node.lease.voidedUntilMs(this.run.epoch) : 0;
    return Math.max(sinceMs + rule.silentWithinMs, leaseEndMs);
  }

  /** The group has its long grace, and no grant has come for a whole lease. */
  isFrozenForLong(now: Millis): boolean {
    const { state, node } = this;
    if (state.kind !== 'lapsed' || state.grace !== 'long') return false;
    return now >= state.sinceMs + node.config.timeouts.leaseMs;
  }

  noteLeaving(): void {
    this.isLeaving = true;
  }

  /** Asks for the first grant. */
  begin(): readonly Effect[] {
    const { group, epoch } = this.ownership;
    return [{ kind: 'lease', event: { kind: 'add', subject: [group, epoch] } }];
  }

  /** Continues the lease of an earlier daemon, or waiting -> lapsed. */
  inherit(
    { serveUntilMs, downByMs, handover }: OfKind<NodeEvent, 'inherited'>,
    rule: LapseRule,
    now: Millis,
  ): readonly GroupEffect[] {
    const { state, isExtended, isRepairing } = handover;
    if (now >= serveUntilMs || isRepairing) return this.lapse(rule, now);
    const inherited = { epoch: state.epoch, serveUntilMs, downByMs, isExtended };
    return [{ kind: 'lease', event: { kind: 'inherit', ...inherited } }];
  }

  /** waiting | lapsed -> covered, or covered -> lapsed. If a pause delays the soft step, the hard one waits too. */
  followLease(rule: LapseRule, now: Millis): readonly GroupEffect[] {
    const { ownership, state: before } = this;
    const isCovered = this.node.lease.covers(ownership.epoch, now);
    if (before.kind === 'covered') return isCovered ? [] : this.lapse(rule, now);
    if (before.kind === 'over' || !isCovered) return [];
    this.state = { kind: 'covered' };
    if (before.kind !== 'lapsed')
      return [{ kind: 'run', event: { kind: 'lease', state: 'serve' } }];
    return [
      // The guardian must know this before a resource resumes. A short grace has ended with the renewal itself.
      ...(before.grace === 'long' ? [{ kind: 'thawed', ...ownership } as const] : []),
      log('warn', `the lease of ${ownership.group} is valid again`),
      { kind: 'run', event: { kind: 'lease', state: 'resume' } },
    ];
  }

  /** Begins the grace when the suspended group is silent. So daemon and guardian may wait for a renewal. */
  followRun(): readonly Effect[] {
    const { state, run } = this;
    if (state.kind !== 'lapsed' || state.grace !== null) return [];
    if (!run.suspended || !run.silent) return [];
    const { sinceMs, rule } = state;
    const grace = this.graceUnder(rule);
    this.state = { ...state, grace };
    const downByMs = sinceMs + rule.renewedWithinMs[grace] + this.node.config.timeouts.teardownMs;
    const awaits = grace === 'long' && ({ awaitsThaw: true } as const);
    return [{ kind: 'frozen', ...this.ownership, downByMs, ...awaits }];
  }

  /** The hard step: any state -> over, and the resources go down. */
  lose(): readonly GroupEffect[] {
    return [...this.end(), { kind: 'run', event: { kind: 'lease', state: 'lost' } }];
  }

  /** Any state -> over. The node no longer asks for this group. */
  end(): readonly Effect[] {
    this.state = { kind: 'over' };
    return [{ kind: 'lease', event: { kind: 'remove', epoch: this.ownership.epoch } }];
  }

  /** The soft step. */
  private lapse(rule: LapseRule, now: Millis): readonly GroupEffect[] {
    this.state = { kind: 'lapsed', sinceMs: now, rule, grace: null };
    const facts = { isDiskFenced: rule.isDiskFenced, isLeaving: this.isLeaving };
    return [
      log('warn', `the lease of ${this.ownership.group} has lapsed`),
      { kind: 'run', event: { kind: 'lease', state: 'suspend', ...facts } },
    ];
  }

  /** Without the fence of its disk, a group stops only under a lease. A shutdown does not wait minutes for that. */
  private graceUnder({ isDiskFenced, longestGrace }: LapseRule): Grace {
    const mayWaitLong = !this.isLeaving && this.run.situation.slots.areOnlyProcesses;
    return isDiskFenced || mayWaitLong ? longestGrace : 'short';
  }
}
