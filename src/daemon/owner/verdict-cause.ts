/** Fits the cause of a standby's refusal or warning into its heartbeat, from which `status` and `why` take it. */

import { cleanLine } from '../../lib/clean-text.ts';
import { isProblemCode } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import type { Outcome } from '../../resources/agent.ts';

/** The limit of that field in a heartbeat. */
const LONGEST = 255;

/**
 * One line, also for a prerequisite's outcome, which no agent has given. It leaves out the general meaning of the code,
 * which every reader can add.
 */
export function causeOf({
  code,
  detail,
  missing,
}: Pick<Outcome, 'code' | 'detail' | 'missing'>): string {
  const general = code !== null && isProblemCode(code) ? PROBLEMS[code].cause : null;
  const facts =
    general !== null && detail.startsWith(general)
      ? detail.slice(general.length).replace(/^ \((.*)\)$/s, '$1')
      : detail;
  return cleanLine(missing ?? facts, LONGEST);
}
