/** A daemon that has lost writes casts no vote, acknowledges nothing and never leads. */
import type { RaftMessage } from '../../../../src/raft/types.ts';
import type { Report } from './report.ts';

/** For each message of such a daemon. It may ask for pre-votes, which change nothing. */
export function checkOutdated(report: Report, { kind, from, to }: RaftMessage): void {
  if (kind !== 'pre-vote') report('an outdated node is silent', from, `sent ${kind} to ${to}`);
}
