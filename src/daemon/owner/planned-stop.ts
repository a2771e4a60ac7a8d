/**
 * What a group does before a planned stop, while it still serves: it flushes its data (`owner/io/flusher.ts`), and then
 * waits for its turn (`stop-turns.ts`). Both have a deadline, and the stop depends on neither.
 *
 * A group may flush before it is asked to stop, because groups that start after it must stop first.
 */
import { criticalIn } from '../../cluster/critical.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import type { Millis } from '../../lib/ids.ts';
import type { GroupResources } from '../../owner/group-resources.ts';
import { isCompletelyUp } from '../../owner/run-view.ts';
import { beforeStopMs, flushTimeoutMs } from '../../planner/stop-budget.ts';
import { type Effect, type GroupContext, log } from '../effects.ts';
import type { GroupEffect } from './group-effect.ts';
import { isInCharge } from './handover-rule.ts';
import type { ResourceReporter } from './resource-report.ts';
import type { Departure } from './stop-turns.ts';

type Flush =
  | { readonly kind: 'none' }
  | { readonly kind: 'running'; readonly untilMs: Millis }
  | { readonly kind: 'ended'; readonly atMs: Millis };

/** `release`: the log has ordered the stop, so the next daemon would know of it too. `leave`: this daemon ends. */
type StopRequest = { readonly trigger: 'release' | 'leave'; readonly byMs: Millis };

/** The group as it runs, and as the log has it. */
type StopFacts = { readonly context: GroupContext; readonly definition: GroupDefinition };

/** A flush that has ended this recently is not repeated, because other groups may be down and wait for this one. */
export const FLUSH_LASTS_MS: Millis = 30_000;

export class PlannedStop {
  private readonly resources: GroupResources;
  private readonly reporter: Pick<ResourceReporter, 'isAiling'>;
  /** Null: no stop is wanted, or it has begun. */
  private request: StopRequest | null = null;
  private flush: Flush = { kind: 'none' };

  constructor(resources: GroupResources, reporter: Pick<ResourceReporter, 'isAiling'>) {
    this.resources = resources;
    this.reporter = reporter;
  }

  /** The group is about to stop because this daemon ends. */
  get isLeaving(): boolean {
    return this.request?.trigger === 'leave';
  }

  /** Null: the group is not on its way to a graceful stop. */
  get departure(): Departure | null {
    if (this.resources.phase === 'stopping') return 'stopping';
    if (this.isFlushing) return 'flushing';
    return this.request === null ? null : 'awaits-turn';
  }

  get nextDeadlineMs(): Millis {
    const flushMs = this.flush.kind === 'running' ? this.flush.untilMs : Infinity;
    return Math.min(flushMs, this.request?.byMs ?? Infinity);
  }

  /** A healthy group flushes first, and any other stops at once. The first deadline counts, and so does any `leave`. */
  ask(
    trigger: StopRequest['trigger'],
    { context, definition }: StopFacts,
    now: Millis,
  ): readonly GroupEffect[] {
    if (!this.isWorthFlushing(context)) return this.beginStop('', now);
    if (this.request !== null) {
      if (trigger === 'leave') this.request = { ...this.request, trigger };
      return [];
    }
    this.request = { trigger, byMs: now + beforeStopMs(definition) };
    return this.beginFlush(context, now);
  }

  /** Flushes before the stop is asked for. */
  flushAhead(context: GroupContext, now: Millis): readonly Effect[] {
    return this.isWorthFlushing(context) ? this.beginFlush(context, now) : [];
  }

  /** running -> ended. `detail` says why the flush is incomplete, or is empty. */
  endFlush(detail: string, now: Millis): readonly Effect[] {
    if (!this.isFlushing) return [];
    this.flush = { kind: 'ended', atMs: now };
    const facts = { group: this.resources.run.group, detail };
    return detail === '' ? [] : [log('warn', 'the flush before the stop is incomplete', facts)];
  }

  /** Ends a wait that is late or useless. Call it after each event, so that the run learns of any trouble first. */
  limit(context: GroupContext, now: Millis): readonly GroupEffect[] {
    const { request, flush } = this;
    if (request === null && flush.kind !== 'running') return [];
    const isFlushLate = flush.kind === 'running' && now >= flush.untilMs;
    const cancelled = isFlushLate ? this.cancelFlush('it takes too long', now) : [];
    if (this.isWorthFlushing(context)) {
      const isStopLate = request !== null && now >= request.byMs;
      return isStopLate ? [...cancelled, ...this.beginStop('it takes too long', now)] : cancelled;
    }
    if (request === null) return [...cancelled, ...this.end('', now)];
    return [...cancelled, ...this.beginStop('the group is no longer healthy', now)];
  }

  /** `detail` says why a flush that still runs is cut short. */
  beginStop(detail: string, now: Millis): readonly GroupEffect[] {
    return [...this.end(detail, now), { kind: 'run', event: { kind: 'stop' } }];
  }

  /** The stop begins, or is left to the next daemon. `detail` is as in `endFlush`. */
  end(detail: string, now: Millis): readonly Effect[] {
    this.request = null;
    return this.cancelFlush(detail, now);
  }

  private get isFlushing(): boolean {
    return this.flush.kind === 'running';
  }

  /** A flush only pays while clients are served. Otherwise it would prolong their outage. */
  private isWorthFlushing({ resources }: GroupContext): boolean {
    const { run } = this.resources;
    const isAiling = criticalIn(resources).some(({ name }) => this.reporter.isAiling(name));
    return isCompletelyUp(run.situation) && isInCharge(run) && !isAiling;
  }

  /** none | ended long ago -> running. It leaves out the resources that are optional, down or in maintenance. */
  private beginFlush(context: GroupContext, now: Millis): readonly Effect[] {
    const { flush } = this;
    if (flush.kind === 'running') return [];
    if (flush.kind === 'ended' && now < flush.atMs + FLUSH_LASTS_MS) return [];
    this.flush = { kind: 'running', untilMs: now + flushTimeoutMs(context.resources) };
    const leftOut = this.resources
      .states()
      .filter(({ state, unmanaged, isOptional }) => isOptional || unmanaged || state !== 'started')
      .map(({ name }) => name);
    const resources = context.resources.filter(({ name }) => !leftOut.includes(name));
    return [{ kind: 'flush', context, resources }];
  }

  private cancelFlush(detail: string, now: Millis): readonly Effect[] {
    if (!this.isFlushing) return [];
    const { group } = this.resources.run;
    return [{ kind: 'cancel-flush', group }, ...this.endFlush(detail, now)];
  }
}
