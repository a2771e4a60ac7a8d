/**
 * Tells operators what the log does not know about one leg: how far a copy has come, or why none runs. A state that
 * will not end by itself must say so, even if each single step looks as if the next attempt might succeed.
 */
import type { MirrorName } from '../../../cluster/mirror.ts';
import {
  LONGEST_REPORT_DETAIL,
  type MirrorReport,
  PASSING,
} from '../../../detector/mirror-report.ts';
import type { Millis } from '../../../lib/ids.ts';
import { beginningOf } from '../../../lib/shortened.ts';
import type { LegState, MirrorProblem } from '../../../mirror/leg-state.ts';
import { isEnding } from '../../../mirror/next-task.ts';
import type { MirrorPort } from '../../../mirror/port.ts';
import type { Situation } from '../../../mirror/situation.ts';
import { type MirrorWorld, problemOf } from './mirror-world.ts';

/** A stop ends the users of a device sooner than this. The search for them is repeated as often. */
const HELD_AFTER_MS: Millis = 10_000;
/** Longer than the other node needs to report a better cause. */
export const DELAYED_AFTER_MS: Millis = 20_000;

type Held = { readonly searchAtMs: Millis; readonly users: string | null };

export class LegReport {
  readonly #name: MirrorName;
  readonly #port: Pick<MirrorPort, 'describeUsers'>;
  readonly #crash: MirrorWorld['crash'];
  #copy: { readonly sinceMs: Millis; readonly totalBytes: number } | null = null;
  /** This node should remove its stack, but something has the device open. */
  #held: Held | null = null;
  /** Since when this node serves alone, although the other one is heard. */
  #unpairedSinceMs: Millis | null = null;

  constructor(
    name: MirrorName,
    port: Pick<MirrorPort, 'describeUsers'>,
    crash: MirrorWorld['crash'],
  ) {
    this.#name = name;
    this.#port = port;
    this.#crash = crash;
  }

  /** Call it after each step. */
  observe(state: LegState, situation: Situation): void {
    const { facts, standing, peer, now } = situation;
    const { stack } = facts;
    // For operators, a copy lasts until the log knows that it is complete.
    if (stack?.table === 'copying')
      this.#copy ??= { sinceMs: now, totalBytes: stack.uncopiedBytes };
    else if (stack?.table !== 'paired' || standing.isPeerCurrent) this.#copy = null;
    const isUnpaired = stack?.table === 'alone' && peer === 'heard';
    this.#unpairedSinceMs = isUnpaired ? (this.#unpairedSinceMs ?? now) : null;
    if (stack?.isOpen === true && isEnding(state, situation)) this.#noteHeld(now);
    else this.#held = null;
  }

  /**
   * `known`: the problem that the runner knows. `exposure`: why a working link is still in clear text.
   * Null: there is nothing to say.
   */
  report(
    { facts, standing, now }: Situation,
    known: MirrorProblem | null,
    exposure: MirrorProblem | null = null,
  ): MirrorReport | null {
    if (standing.isCurrent && standing.isPeerCurrent)
      return exposure && this.#withProblem(exposure);
    if (this.#copy !== null && facts.stack !== null) {
      const { totalBytes, sinceMs } = this.#copy;
      const doneBytes = Math.max(0, totalBytes - facts.stack.uncopiedBytes);
      const leftMs =
        doneBytes === 0 ? null : ((now - sinceMs) * facts.stack.uncopiedBytes) / doneBytes;
      return { ...this.#name, copy: { doneBytes, totalBytes, leftMs } };
    }
    const users = this.#held?.users ?? null;
    if (users !== null) return this.#withProblem({ code: 'MIRROR_DEVICE_OPEN', detail: users });
    if (known === null) return null;
    const isDelayed =
      PASSING.includes(known.code) && now - (this.#unpairedSinceMs ?? now) >= DELAYED_AFTER_MS;
    return this.#withProblem(isDelayed ? { ...known, code: 'MIRROR_COPY_DELAYED' } : known);
  }

  #withProblem({ code, detail }: MirrorProblem): MirrorReport {
    return { ...this.#name, problem: { code, detail: beginningOf(detail, LONGEST_REPORT_DETAIL) } };
  }

  #noteHeld(now: Millis): void {
    this.#held ??= { searchAtMs: now + HELD_AFTER_MS, users: null };
    if (now < this.#held.searchAtMs) return;
    const searching = { ...this.#held, searchAtMs: Infinity };
    this.#held = searching;
    this.#port
      .describeUsers()
      .catch((error: unknown) => problemOf(error).detail)
      .then((users) => {
        if (this.#held === searching) this.#held = { searchAtMs: now + HELD_AFTER_MS, users };
      })
      .catch(this.#crash);
  }
}
