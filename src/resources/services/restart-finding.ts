/**
 * Decides which finding about a restart the cluster keeps after a check of a running service.
 *
 * A finding has one of two sources. The checks of a start read the disk, so each audit repeats them. The type's own
 * check may have to ask the server, which need not answer. Only the check that made a finding can withdraw it.
 * Otherwise a server that locks the monitor out would look repaired, or would keep a finding about its disk forever.
 *
 * The cluster keeps one text for each service. That text names its source, so a restarted daemon knows it too.
 */
import type { HoldfastError } from '../../lib/error.ts';
import { outcomeOfError } from '../outcome.ts';

/** The answer of a type's own check: whether the running server would start again with all its writes. */
export type RestartVerdict =
  | { readonly kind: 'safe' }
  | { readonly kind: 'unsafe'; readonly error: HoldfastError }
  /** The check could not ask. That proves neither a fault nor a repair. */
  | { readonly kind: 'unknown'; readonly reason: string };

const OWN_CHECK = 'its own check found: ';
const ALSO = '; a start would also be refused: ';

/** The checks of a start have failed, so the type's own check has not run. */
export function findingAfterRefusal(earlier: string | null, refusal: string): string {
  const own = ownPart(earlier);
  return own === null ? refusal : `${own}${ALSO}${refusal}`;
}

/** The checks of a start have passed. Null: no reason against a restart is known. */
export function findingAfterVerdict(
  earlier: string | null,
  verdict: RestartVerdict,
): string | null {
  switch (verdict.kind) {
    case 'safe':
      return null;
    case 'unsafe':
      return `${OWN_CHECK}${outcomeOfError(verdict.error).detail}`;
    case 'unknown':
      return ownPart(earlier);
  }
}

function ownPart(finding: string | null): string | null {
  return finding?.startsWith(OWN_CHECK) ? (finding.split(ALSO)[0] ?? null) : null;
}
