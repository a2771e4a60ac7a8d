/**
 * Turns errors of the host into the answer of an agent: an OCF exit status with a problem code.
 *
 * Reference: OCF Resource Agent API 1.1, "exit status codes".
 */
import { detailOf, HoldfastError } from '../lib/error.ts';
import type { ProblemCode } from '../lib/problems.ts';
import { NOT_RUNNING, type OcfStatus, OK, type Outcome } from './agent.ts';

/** 2–5 mean "not on this node", 6 "nowhere"; everything else may succeed when it is tried again. */
const STATUS: Partial<Readonly<Record<ProblemCode, OcfStatus>>> = {
  COMMAND_NOT_FOUND: 5,
  COMMAND_OUT_OF_REACH: 5,
  NATIVE_CALLS_UNAVAILABLE: 5,
  DEVICE_NOT_FOUND: 5,
  USER_UNKNOWN: 5,
  USER_OUT_OF_REACH: 5,
  OCF_AGENT_MISSING: 5,
  UNIT_NOT_FOUND: 5,
  NFS_SERVER_DOWN: 5,
  NFS_SERVER_IN_USE: 5,
  IMAGE_DIFFERS: 5,
  SERVICE_VERSION_UNFIT: 5,
  SERVICE_ACCOUNT_UNFIT: 5,
  SERVICE_COLLATION_DIFFERS: 5,
  AGENT_NOT_TRUSTED: 4,
  SECRET_FILE_EXPOSED: 4,
  SECRET_FILE_UNREADABLE: 5,
  ENVIRONMENT_FILE_INVALID: 5,
  PATH_NOT_TRUSTED: 4,
  UNIT_ENABLED: 2,
  RESOURCE_MISCONFIGURED: 6,
  FLOATING_ADDRESS_INVALID: 6,
  BARRIER_REFUSED: 6,
  NO_JOURNAL: 6,
  FILESYSTEM_GONE: 6,
  SEVERAL_DEVICES: 6,
};

/** A monitor's answer for a suspended application, which cannot answer a probe. */
export const FROZEN: Outcome = { ...OK, detail: 'frozen until the lease is renewed' };

export function failed(code: ProblemCode, detail: string): Outcome {
  return { status: STATUS[code] ?? 1, code, detail };
}

/** Judges the answer of `monitor` after a stop. Null unless it says that the resource runs. */
export function stillRuns({ status }: Outcome): Outcome | null {
  if (status !== 0 && status !== 8 && status < 190) return null;
  return failed('STOP_FAILED', 'its agent reported a stop, but its monitor still finds it running');
}

/** A monitor's answer for a resource that is alive, and gets back to work by itself. */
export function busy(detail: string): Outcome {
  return { status: 190, code: 'RESOURCE_BUSY', detail };
}

export function notRunning(detail: string): Outcome {
  return { ...NOT_RUNNING, detail };
}

/** Runs an action; an operating error is its outcome, an abort and a programmer's error pass through. */
export async function outcomeOf(act: () => Promise<Outcome | undefined>): Promise<Outcome> {
  try {
    return (await act()) ?? OK;
  } catch (error) {
    return outcomeOfError(error);
  }
}

/** @throws what it is given, unless that is an operating error */
export function outcomeOfError(error: unknown): Outcome {
  if (!(error instanceof HoldfastError)) throw error;
  const missing = error.code === 'COMMAND_NOT_FOUND' && error.context['program'];
  return {
    ...failed(error.code, detailOf(error)),
    ...(typeof missing === 'string' && { missing }),
  };
}

export function noProgram(program: string): Outcome {
  return { ...failed('COMMAND_NOT_FOUND', `there is no program ${program}`), missing: program };
}
