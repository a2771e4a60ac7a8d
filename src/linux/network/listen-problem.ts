/** Why this machine does not let a process listen on an address, as a problem that an operator can mend. */
import type { ProblemCode } from '../../lib/problems.ts';

const PROBLEM_OF: Readonly<Record<string, ProblemCode>> = {
  EADDRINUSE: 'PORT_IN_USE',
  EADDRNOTAVAIL: 'ADDRESS_NOT_LOCAL',
  ENOTFOUND: 'ADDRESS_NOT_LOCAL',
};

/** `errno` as Node names it; for any other: LISTEN_FAILED. */
export function listenProblem(errno: string | undefined): ProblemCode {
  return PROBLEM_OF[errno ?? ''] ?? 'LISTEN_FAILED';
}
