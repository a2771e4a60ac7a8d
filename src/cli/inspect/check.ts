/**
 * `holdfast status --check` answers as a monitoring plugin does: one line with performance data, and an exit status.
 *
 * Reference: Monitoring Plugins Development Guidelines, "Plugin Output" and "Plugin Return Codes".
 */
import { messageOf } from '../../lib/error.ts';
import type { Answer, ClusterStatus } from '../../operator/api/operator.ts';
import { alertLine, servesClients } from '../../operator/explain/problem-line.ts';

const CHECK_EXIT = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

/** NRPE gives a plugin ten seconds by default, and the start of this program needs a part of them. */
export const CHECK_LIMIT_MS = 5_000;

type State = keyof typeof CHECK_EXIT;
export type Check = { readonly line: string; readonly exitCode: (typeof CHECK_EXIT)[State] };

/** The state is that of the worst alert. A stale answer proves no good state. */
export function checkOf({ data, stale, answeredBy }: Answer<ClusterStatus>): Check {
  const { verdict, groups, members } = data;
  if (stale && verdict.level !== 'critical')
    return check('unknown', `no majority has confirmed the answer of ${answeredBy}`);
  const served = groups.filter(servesClients).length;
  const alive = members.filter(({ state }) => state === 'alive').length;
  const performance = `groups_served=${served};;;0;${groups.length} nodes_alive=${alive};;;0;${members.length}`;
  const [worst, ...others] = verdict.dangers;
  if (worst === undefined) {
    const summary = `${served} of ${groups.length} groups served, ${alive} of ${members.length} nodes alive`;
    return check('ok', summary, performance);
  }
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return check(verdict.level, `${alertLine(worst)}${more}`, performance);
}

/** The command itself has failed, for example because no daemon answers. */
export function failedCheck(error: unknown): Check {
  return check('unknown', messageOf(error));
}

/** A `|` begins the performance data, and a program's words may contain one. */
function check(state: State, text: string, performance?: string): Check {
  const summary = `HOLDFAST ${state.toUpperCase()} - ${text.replaceAll('|', '/').replace(/\s+/g, ' ')}`;
  const line = performance === undefined ? summary : `${summary} | ${performance}`;
  return { line, exitCode: CHECK_EXIT[state] };
}
