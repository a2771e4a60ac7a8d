/**
 * Runs a program of the fence-agents package. Options go to its standard input as `name=value` lines, so no secret
 * appears in the process list. Reference: FenceAgentAPI.md of ClusterLabs/fence-agents.
 */

import { cleanLine } from '../../lib/clean-text.ts';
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

export type AgentAnswer = {
  /** The exit status, or null if the agent did not start or did not end in time. */
  readonly status: number | null;
  /** The last line on its standard error, or why there is no status. */
  readonly message: string;
  /** The state that the agent has printed in words. The library of fence-agents and fence_virt do that for `status`. */
  readonly power?: 'on' | 'off';
};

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
    const message = lastLine(hideValues(ended.stderr, options));
    return { status: ended.status, message, ...powerIn(ended.stdout) };
  } catch (error) {
    if (!(error instanceof HoldfastError)) {
      if (signal.aborted) return { status: null, message: 'given up' };
      throw error;
    }
    return { status: null, message: error.code };
  }
}

/** A wrapper may ask several outlets, and one that is on keeps the machine running. */
function powerIn(stdout: string): Pick<AgentAnswer, 'power'> {
  if (/^Status: ON\s*$/m.test(stdout)) return { power: 'on' };
  return /^Status: OFF\s*$/m.test(stdout) ? { power: 'off' } : {};
}

function lastLine(text: string): string {
  return cleanLine(text.trim().split('\n').at(-1) ?? '', MAX_MESSAGE_LENGTH);
}
