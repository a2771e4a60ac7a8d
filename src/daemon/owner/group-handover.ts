/**
 * Keeps the guardian's handover (`handover.ts`) of one group up to date, and says when the daemon may restart.
 *
 * The guardian holds a handover only while the next daemon could adopt the group (`handover-rule.ts`). Without one, the
 * death of this daemon ends the group. An unchanged handover is not sent again.
 *
 * Reference: src/lease/README.md, "Restart and disarm".
 */
import type { GroupDefinition } from '../../cluster/definition.ts';
import { isEqual } from '../../lib/equal.ts';
import type { Millis } from '../../lib/ids.ts';
import type { GroupResources } from '../../owner/group-resources.ts';
import { type Context, Part } from '../context.ts';
import type { Effect, FreezeScope, GroupContext } from '../effects.ts';
import type { OfKind } from '../events.ts';
import type { Cover } from './cover.ts';
import type { Handover } from './handover.ts';
import {
  comesBackInTime,
  type HandoverCondition,
  handoverConditionOf,
  handoverOf,
  isInCharge,
  type Origin,
} from './handover-rule.ts';
import type { LapseRule } from './lapse-rule.ts';

/** `freezes` null: at the end of the lease, the guardian tears the group down. */
type Terms = { readonly handover: Handover; readonly freezes: FreezeScope | null };

/**
 * What the guardian holds: none -> current <-> stale, and both -> none.
 * `stale`: a resource has begun, ended or changed since, so the agents' notes are out of date.
 */
type Held = { readonly kind: 'none' | 'stale' } | (Terms & { readonly kind: 'current' });

/**
 * none -> announced <-> ready. The next daemon follows within `withinMs`.
 * `ready`: this daemon may end now, because the guardian keeps the group long enough.
 */
type Restart =
  { readonly kind: 'none' } | { readonly kind: 'announced' | 'ready'; readonly withinMs: Millis };

type Group = {
  readonly resources: GroupResources;
  readonly cover: Pick<Cover, 'isLapsed' | 'isExtended' | 'isFrozenForLong'>;
  readonly origin: Origin;
  /** What an earlier daemon has promised for this epoch. Undefined: the epoch begins with this daemon. */
  readonly awaitsDaemon: boolean | undefined;
};

/** What may change within the epoch. */
export type HandoverFacts = {
  readonly context: GroupContext;
  readonly definition: GroupDefinition;
  /** The resources whose new probe has not succeeded yet. */
  readonly unproven: readonly string[];
  readonly rule: Pick<LapseRule, 'isDiskFenced' | 'longestGrace'>;
  /** The group starts or serves, and is not about to stop because this daemon ends. */
  readonly staysUp: boolean;
};

export class GroupHandover extends Part<'config' | 'comebackMs' | 'lease'> {
  /** The leader may be told that the group waits for a new daemon after a crash. That holds for the whole epoch. */
  readonly awaitsDaemon: boolean;
  private readonly resources: Group['resources'];
  private readonly cover: Group['cover'];
  private readonly origin: Origin;
  private held: Held = { kind: 'none' };
  private restart: Restart = { kind: 'none' };
  /** The agents can tell the guardian how to freeze the group. */
  private canFreeze = false;

  constructor(node: Context<'config' | 'comebackMs' | 'lease'>, group: Group) {
    super(node);
    this.resources = group.resources;
    this.cover = group.cover;
    this.origin = group.origin;
    this.awaitsDaemon = group.awaitsDaemon ?? comesBackInTime(node);
  }

  get isRestartAnnounced(): boolean {
    return this.restart.kind !== 'none';
  }

  /** As of the last `update`. */
  get isReadyForRestart(): boolean {
    return this.restart.kind === 'ready';
  }

  /** none -> announced. A repeated announcement changes only the time. */
  announceRestart(withinMs: Millis): void {
    this.restart = { kind: this.isReadyForRestart ? 'ready' : 'announced', withinMs };
  }

  /** current -> stale */
  noteChange(): void {
    if (this.held.kind === 'current') this.held = { kind: 'stale' };
  }

  /** The agents have gained or lost their steps for a freeze. So an earlier order to freeze no longer counts. */
  noteCanFreeze(canFreeze: boolean): void {
    this.canFreeze = canFreeze;
    if (this.held.kind === 'current') this.held = { ...this.held, freezes: null };
  }

  /** Call it after each event. Returns what the guardian must be told. Null: it knows all. */
  update(facts: HandoverFacts, now: Millis): OfKind<Effect, 'handover'> | null {
    const { run } = this.resources;
    if (!isInCharge(run)) {
      // During an adoption, the guardian still holds the handover of the earlier daemon.
      this.judgeRestart(run.situation.adoption.isRunning ? 'frozen' : null, facts, now);
      return null;
    }
    const { isLapsed, isExtended } = this.cover;
    const freezes = this.freezeScopeUnder(facts.rule);
    const isInTime = this.awaitsDaemon && comesBackInTime(this.node);
    const lease = { isLapsed, isExtended, isInTime, freezes: freezes !== null };
    const condition = handoverConditionOf(run, lease);
    this.judgeRestart(condition, facts, now);
    if (condition === null) return this.withdraw();
    const { origin, awaitsDaemon } = this;
    const handover = handoverOf(this.resources, {
      ...facts,
      origin,
      awaitsDaemon,
      isExtended,
      condition,
    });
    return this.offer({ handover, freezes });
  }

  private freezeScopeUnder(rule: HandoverFacts['rule']): FreezeScope | null {
    if (!this.canFreeze || rule.longestGrace !== 'long') return null;
    return rule.isDiskFenced ? 'behind-fence' : 'completely';
  }

  /** announced <-> ready */
  private judgeRestart(
    condition: HandoverCondition | null,
    { staysUp }: HandoverFacts,
    now: Millis,
  ): void {
    if (this.restart.kind === 'none') return;
    const { withinMs } = this.restart;
    const { lease } = this.node;
    const hasTime =
      this.cover.isExtended && lease.isSettled && lease.remainingMs(now) > withinMs / 2;
    // After a short lapse, a restart may still get its extension. Without that, the leader would move the group.
    const isReady =
      condition === 'frozen'
        ? this.cover.isFrozenForLong(now)
        : condition !== null && staysUp && hasTime;
    this.restart = { kind: isReady ? 'ready' : 'announced', withinMs };
  }

  /** Any state -> current */
  private offer({ handover, freezes }: Terms): OfKind<Effect, 'handover'> | null {
    const { held } = this;
    if (held.kind === 'current' && held.freezes === freezes && isEqual(held.handover, handover))
      return null;
    this.held = { kind: 'current', handover, freezes };
    const { group, epoch } = this.resources.run;
    return { kind: 'handover', group, epoch, handover, ...(freezes !== null && { freezes }) };
  }

  /** current | stale -> none */
  private withdraw(): OfKind<Effect, 'handover'> | null {
    if (this.held.kind === 'none') return null;
    this.held = { kind: 'none' };
    const { group, epoch } = this.resources.run;
    return { kind: 'handover', group, epoch, handover: null };
  }
}
