/**
 * Runs a program of the fence-agents package. Options go to its standard input as `name=value` lines, so no secret
 * appears in the process list. Reference: FenceAgentAPI.md of ClusterLabs/fence-agents.
 */

import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { hideValues } from '../../lib/secrets.ts';
import { run } from '../../linux/process/run.ts';

export type PowerDevice = {
  /** `fence_ipmilan`, or an absolute path. */
  readonly program: string;
  /** What the agent is told besides the action, such as `ip=10.0.0.1`. */
  readonly options: Readonly<Record<string, string>>;
  /** 1 is tried first. */
  readonly level: number;
  /** Before the first attempt: lets one of two nodes that fence each other win. */
  readonly delayMs: Millis;
  /** Attempts after the first one. */
  readonly retries: number;
  readonly retryDelayMs: Millis;
  /** Of one run of the agent. */
  readonly timeoutMs: Millis;
  /** Whether to read the power state back. Otherwise the exit status of `off` counts. */
  readonly verify: boolean;
};

export type AgentAction = 'off' | 'on' | 'status';

/** `status` is the agent's exit status, or null if the agent did not start or did not end in time. */
export type AgentAnswer = { readonly status: number | null; readonly message: string };

/** How many characters of the agent's last error line are kept. */
const MAX_MESSAGE_LENGTH = 200;

/** An agent that is missing or fails gives an answer, not an exception. */
export async function askAgent(
  device: Pick<PowerDevice, 'program' | 'options' | 'timeoutMs'>,
  action: AgentAction,
  signal: AbortSignal,
): Promise<AgentAnswer> {
  const { program, options, timeoutMs } = device;
  const lines = Object.entries({ ...options, action }).map(([name, value]) => `${name}=${value}\n`);
  try {
    const ended = await run([program], { input: lines.join(''), signal, timeoutMs });
    return { status: ended.status, message: lastLine(hideValues(ended.stderr, options)) };
  } catch (error) {
    if (!(error instanceof HoldfastError)) {
      if (signal.aborted) return { status: null, message: 'given up' };
      throw error;
    }
    return { status: null, message: error.code };
  }
}

function lastLine(text: string): string {
  return (text.trim().split('\n').at(-1) ?? '').slice(0, MAX_MESSAGE_LENGTH);
}
