/**
 * Tells a busy application from a broken one, after its start. Pure.
 *
 * An application that recovers by itself is left alone while it makes progress, as in a start (`start-progress.ts`).
 * A hung program repeats itself. So its time runs out, and the answers of its probe become a suspicion.
 */
import { durationText } from '../../lib/duration.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Outcome } from '../agent.ts';
import { type Action, keyOf } from '../base-agent.ts';
import { busy, failed } from '../outcome.ts';
import { DEGRADED } from '../verdict.ts';
import { figureIn } from './own-messages.ts';
import { type Answer, withoutWords } from './readiness.ts';
import { LONGEST_START_MS } from './start-progress.ts';

/** The time since the last good answer. `probe` and `own` are the newest messages of each source. */
type Spell = {
  readonly sinceMs: Millis;
  readonly progressMs: Millis;
  readonly probe: string;
  readonly own: string;
};

type Resource = Pick<Action, 'group' | 'name' | 'startTimeoutMs'>;

type Circumstances = {
  readonly now: Millis;
  /** What the program itself says about its recovery (`own-messages.ts`). */
  readonly words?: string;
  /** The longest time without progress. Default: the start timeout. */
  readonly timeoutMs?: Millis;
};

export class BusySpells {
  readonly #spells = new Map<string, Spell>();

  /**
   * Returns RESOURCE_BUSY in two cases, and else the answer or a suspicion. It quotes no words but their figure.
   * - The answer is APPLICATION_STARTING, and the last progress is younger than `timeoutMs`.
   * - The probe has failed, but the program's own messages have changed since the last answer.
   */
  judge(resource: Resource, answer: Answer, circumstances: Circumstances): Outcome {
    if (!isTrouble(answer)) {
      this.forget(resource);
      return withoutWords(answer);
    }
    const { now, words = '', timeoutMs = resource.startTimeoutMs } = circumstances;
    const saysBusy = answer.code === 'APPLICATION_STARTING';
    const first = { sinceMs: now, progressMs: now, probe: '', own: words };
    const before = this.#spells.get(keyOf(resource)) ?? first;
    const probe = saysBusy ? `${answer.detail}${answer.words ?? ''}` : before.probe;
    const own = words || before.own;
    // A program that crashes in each recovery makes progress forever.
    const mayGoOn = now - before.sinceMs < LONGEST_START_MS;
    const recovers = mayGoOn && own !== before.own;
    const progressMs = recovers || (mayGoOn && probe !== before.probe) ? now : before.progressMs;
    this.#spells.set(keyOf(resource), { sinceMs: before.sinceMs, progressMs, probe, own });
    if (recovers) return busy(figureIn(own) || 'it recovers');
    if (!saysBusy) return withoutWords(answer);
    const parts = [answer.detail, figureIn(answer.words ?? '')];
    const shown = parts.filter(Boolean).join(': ') || 'its probe says that it is busy';
    if (now - progressMs < timeoutMs) return busy(shown);
    return failed(
      'APPLICATION_NOT_ANSWERING',
      `no progress for ${durationText(timeoutMs)}: ${shown}`,
    );
  }

  /** Call it at each start, so that a new run gets the whole time. */
  forget(resource: Resource): void {
    this.#spells.delete(keyOf(resource));
  }
}

/** The probe has failed, and that proves nothing yet. */
export function isTrouble({ status }: Outcome): boolean {
  return status !== 0 && status !== 7 && !DEGRADED.has(status);
}
