/** Fits the cause of a standby's refusal or warning into its heartbeat, from which `status` and `why` take it. */
import { isProblemCode } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { shortened } from '../../lib/shortened.ts';
import type { Outcome } from '../../resources/agent.ts';

/** The limit of that field in a heartbeat. */
const LONGEST = 255;

/** One line. It leaves out the general meaning of the code, which every reader can add. */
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
  return shortened((missing ?? facts).replace(/[\p{C}\s]+/gu, ' ').trim(), LONGEST);
}
