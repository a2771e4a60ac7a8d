/** The exit statuses of `holdfast`. Scripts depend on them, so their meanings never change. */
import { HoldfastError } from '../lib/error.ts';
import type { ProblemCode } from '../lib/problems.ts';

export const EXIT = {
  ok: 0,
  refused: 1,
  usage: 2,
  unreachable: 3,
  stale: 4,
  configuration: 5,
  tryAgain: 6,
  notStarted: 7,
  limited: 8,
  unsuitable: 9,
  /** EX_SOFTWARE of sysexits.h. */
  internal: 70,
  /** EX_IOERR of sysexits.h. */
  outputLost: 74,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** As the help prints them. */
export const EXIT_TEXTS: Readonly<Record<ExitCode, string>> = {
  0: 'success',
  1: 'the cluster refused the command, or the command failed',
  2: 'the command line is wrong',
  3: 'no daemon answers on the socket',
  4: '--current: no majority answered, so the output may be out of date',
  5: 'the configuration is wrong, or the node has outdated data',
  6: 'try again later: no majority, no leader, or no answer in time',
  7: 'run: the daemon did not start',
  8: 'disk verify: the disk has limits, or some tests could not run',
  9: 'disk verify: the disk must not carry a group',
  70: 'a bug in Holdfast',
  74: 'the output could not be written, for example to a full disk',
};

const CODES: Partial<Readonly<Record<ProblemCode, ExitCode>>> = {
  USAGE: EXIT.usage,
  BAD_SCENARIO: EXIT.usage,
  NAME_INVALID: EXIT.usage,
  TOKEN_EXPOSED: EXIT.usage,
  DAEMON_UNREACHABLE: EXIT.unreachable,
  NOT_SET_UP: EXIT.unreachable,
  BAD_ANSWER: EXIT.unreachable,
  CONFIG_NOT_FOUND: EXIT.configuration,
  DASHBOARD_SETTINGS: EXIT.configuration,
  DASHBOARD_CERTIFICATE: EXIT.configuration,
  IMPORT_TOO_LARGE: EXIT.configuration,
  IMPORT_UNREADABLE: EXIT.configuration,
  NOT_UTF8: EXIT.configuration,
  CONFIG_SYNTAX: EXIT.configuration,
  CONFIG_CHARACTER: EXIT.configuration,
  CONFIG_TOO_LARGE: EXIT.configuration,
  CONFIG_UNKNOWN_KEY: EXIT.configuration,
  CONFIG_INVALID: EXIT.configuration,
  DURATION_WITHOUT_UNIT: EXIT.configuration,
  DUPLICATE_NAME: EXIT.configuration,
  DUPLICATE_ADDRESS: EXIT.configuration,
  CYCLIC_DEPENDENCY: EXIT.configuration,
  UNKNOWN_DEPENDENCY: EXIT.configuration,
  UNKNOWN_RESOURCE_TYPE: EXIT.configuration,
  BARRIER_REFUSED: EXIT.configuration,
  NO_JOURNAL: EXIT.configuration,
  NODE_NOT_IN_MEMBERS: EXIT.configuration,
  TOO_FEW_INTERCONNECTS: EXIT.configuration,
  TIMEOUTS_INVALID: EXIT.configuration,
  TOO_MANY_GROUPS: EXIT.configuration,
  // systemd starts a daemon again after any other failure, without end.
  DATA_OUTDATED: EXIT.configuration,
  DATA_NEEDS_CONVERSION: EXIT.configuration,
  NO_QUORUM: EXIT.tryAgain,
  NOT_LEADER: EXIT.tryAgain,
  NO_CLUSTER: EXIT.tryAgain,
  TOO_MANY_UNCOMMITTED: EXIT.tryAgain,
  TOO_MANY_CONNECTIONS: EXIT.tryAgain,
  TOO_MANY_WATCHERS: EXIT.tryAgain,
  REQUEST_TIMED_OUT: EXIT.tryAgain,
  WAIT_TIMED_OUT: EXIT.tryAgain,
  NODE_UNANSWERED: EXIT.tryAgain,
  GROW_INTERRUPTED: EXIT.tryAgain,
  JOIN_UNREACHABLE: EXIT.tryAgain,
  VERIFICATION_ENDED: EXIT.tryAgain,
  WITNESS_UNREACHABLE: EXIT.tryAgain,
  WITNESS_UNSUPPORTED: EXIT.unsuitable,
  INTERNAL: EXIT.internal,
  OUTPUT_LOST: EXIT.outputLost,
};

/** The status of a command that failed with `error`. */
export function exitCodeOf(error: unknown): ExitCode {
  if (!(error instanceof HoldfastError)) return EXIT.internal;
  return CODES[error.code] ?? EXIT.refused;
}

/** The status of `run` when the daemon could not start: everything operational is `notStarted`. */
export function startExitCodeOf(error: unknown): ExitCode {
  const code = exitCodeOf(error);
  return code === EXIT.configuration || code === EXIT.internal ? code : EXIT.notStarted;
}
