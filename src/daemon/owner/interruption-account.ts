/**
 * Collects what only the owner knows while its group is down: why, and how long each resource takes to stop and to
 * start. The next `stopped` or `resumed` carries it to the record of the outage (`cluster/outages/`).
 */
import { clipped } from '../../cluster/apply/result.ts';
import { criticalIn } from '../../cluster/critical.ts';
import { longest } from '../../cluster/outages/course.ts';
import type { Account, Cause } from '../../cluster/outages/schema.ts';
import { OWNER_RESTARTED } from '../../lib/give-back.ts';
import type { Millis } from '../../lib/ids.ts';
import { isPlannedCause } from '../../lib/outage.ts';
import { timingsOf } from '../../owner/run-report.ts';
import type { RunEvent } from '../../owner/run-types.ts';
import { classOf } from '../../resources/manifests.ts';
import type { GroupContext } from '../effects.ts';
import type { OfKind } from '../events.ts';
import type { Suspicion } from './suspicion.ts';

type Step = Omit<Account['steps'][number], 'agoMs'> & { readonly startedMs: Millis };
type News = OfKind<RunEvent, 'action-done' | 'broken'>;

/** With these answers, an adopted mount only says that it cannot prove its past. */
const NO_FAILURES: readonly (string | null)[] = ['MOUNT_ADOPTED', OWNER_RESTARTED];

export class InterruptionAccount {
  private first: Cause | null = null;
  private setback: Cause | null = null;
  private suspicion: Account['suspicion'];
  private steps: readonly Step[] = [];

  /** `shouldRun`: the group is not on its way down, which would abort its starts. */
  note(event: News, { node, resources }: GroupContext, shouldRun: boolean): void {
    const { resource } = event;
    const definition = criticalIn(resources).find(({ name }) => name === resource);
    if (definition === undefined) return;
    const { code, detail } = event.kind === 'broken' ? event : event.end;
    const hasFailed = event.kind === 'broken' || !(event.end.ok || NO_FAILURES.includes(code));
    if (hasFailed && (shouldRun || (event.kind === 'action-done' && event.verb === 'stop')))
      this.blame({
        kind: 'failure',
        node,
        resource,
        ...(code && { code }),
        detail: clipped(detail),
      });
    if (event.kind === 'broken') return;
    const { verb, end } = event;
    const { startedMs, endedMs } = end;
    const stop = { phase: 'stop', startedMs, durationMs: endedMs - startedMs } as const;
    const start = () =>
      timingsOf(
        { node, incarnation: 0 },
        { definition, class: classOf(definition) },
        hasFailed ? { ...end, spawnedMs: null } : end,
      );
    const timings = verb === 'start' ? start() : verb === 'stop' || verb === 'kill' ? [stop] : [];
    // A start that has failed is one step.
    const steps = (hasFailed ? timings.slice(0, 1) : timings).map(
      ({ phase, startedMs, durationMs }): Step => {
        const failure = hasFailed && ({ hasFailed: true } as const);
        return { phase, resource, startedMs, durationMs, ...failure };
      },
    );
    this.steps = longest([...this.steps, ...steps]);
  }

  /** The first cause counts. A failure after a planned one is a setback. */
  blame(cause: Cause): void {
    if (this.first === null) this.first = cause;
    else if (isPlannedCause(this.first) && !isPlannedCause(cause)) this.setback ??= cause;
  }

  /** The suspicion has lasted until the interruption began, or until it proved harmless. */
  suspect({ cause, sinceMs }: Suspicion, untilMs: Millis): void {
    this.suspicion = { cause, durationMs: Math.round(untilMs - sinceMs) };
  }

  /** Returns the account, and begins a new one. */
  take(now: Millis): Account {
    const steps = this.steps.map(({ startedMs, durationMs, ...step }) => ({
      ...step,
      durationMs: Math.round(startedMs + durationMs) - Math.round(startedMs),
      agoMs: Math.round(now) - Math.round(startedMs),
    }));
    const { first: cause, setback, suspicion } = this;
    const account = { cause, ...(setback && { setback }), ...(suspicion && { suspicion }), steps };
    this.clear();
    return account;
  }

  clear(): void {
    [this.first, this.setback, this.suspicion, this.steps] = [null, null, undefined, []];
  }
}
