/**
 * Decides when the answers of a monitor mean that a resource is broken. Pure.
 *
 * A loaded host answers late, and that must not move a healthy database. So "not running" counts at once, but silence
 * counts only when it repeats. A probe that cannot be started is silence too.
 */
import type { Outcome } from './agent.ts';

export type Patience = { readonly silences: number };

export type Verdict = 'well' | 'degraded' | 'ask-again' | 'broken';

export const CALM: Patience = { silences: 0 };

/** So many deadlines in a row may pass without an answer; the last one counts. */
export const SILENCES = 3;
/** The limit on a loaded host. It is finite because a hung program may itself cause the load. */
export const SILENCES_UNDER_LOAD = 10;

/** The monitor timed out, or could not run. */
const SILENT: ReadonlySet<string> = new Set([
  'MONITOR_TIMED_OUT',
  'COMMAND_TIMED_OUT',
  'COMMAND_NOT_STARTED',
  'COMMAND_NOT_FOUND',
  'COMMAND_OUT_OF_REACH',
  'FILESYSTEM_HUNG',
  'GATEWAY_SILENT',
]);

/** OCF 1.1: running, yet not as it should be (190), also as the promoted one (191). */
export const DEGRADED: ReadonlySet<number> = new Set([190, 191]);

/** Judges the newest answer. `loaded`: this host is short of processor time. */
export function judge(
  { silences }: Patience,
  outcome: Outcome,
  loaded: boolean,
): { readonly patience: Patience; readonly verdict: Verdict } {
  if (outcome.status === 0) return { patience: CALM, verdict: 'well' };
  if (DEGRADED.has(outcome.status)) return { patience: CALM, verdict: 'degraded' };
  if (outcome.code === null || !SILENT.has(outcome.code)) {
    return { patience: CALM, verdict: 'broken' };
  }
  const patience = { silences: silences + 1 };
  const most = loaded ? SILENCES_UNDER_LOAD : SILENCES;
  return { patience, verdict: patience.silences >= most ? 'broken' : 'ask-again' };
}
