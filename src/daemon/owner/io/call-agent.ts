/**
 * Calls a resource agent with a deadline. A missing agent, a timeout and an exception become outcomes.
 *
 * Any outcome may quote a program. It is cleaned here, so that neither an agent nor a later reader has to.
 */
import { cleanLine } from '../../../lib/clean-text.ts';
import type { Clock } from '../../../lib/clock.ts';
import { detailOf, HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import type { Outcome, ResourceAgent } from '../../../resources/agent.ts';
import type { Ports } from '../../world.ts';

type Call = {
  readonly type: string;
  readonly timeoutMs: Millis;
  readonly outer: AbortSignal;
  readonly work: (
    agent: ResourceAgent,
    signal: AbortSignal,
    renew: (timeoutMs: Millis) => void,
  ) => Promise<Outcome>;
  /** The outcome of a timeout. Default: MONITOR_TIMED_OUT. */
  readonly late?: Outcome;
  /** See `withDeadline`. */
  readonly forgivesStall?: boolean;
};

export async function callAgent(
  { clock, agents }: Pick<Ports, 'agents'> & { readonly clock: Clock },
  { type, timeoutMs, outer, work, late, forgivesStall }: Call,
): Promise<Outcome> {
  const agent = agents.get(type);
  if (agent === undefined) return failed('UNKNOWN_RESOURCE_TYPE', type);
  try {
    const outcome = await withDeadline({
      clock,
      timeoutMs,
      outer,
      forgivesStall,
      work: (signal, renew) => work(agent, signal, renew),
      late: () => late ?? failed('MONITOR_TIMED_OUT', `no answer within ${timeoutMs} ms`),
    });
    return cleaned(outcome);
  } catch (error) {
    if (error instanceof HoldfastError) return cleaned(failed(error.code, detailOf(error)));
    return cleaned(failed('INTERNAL', String(error)));
  }
}

/** Also for an outcome that an agent reports by itself. */
export function cleaned(outcome: Outcome): Outcome {
  const { detail, pendingRestart } = outcome;
  if (detail === '' && pendingRestart === undefined) return outcome;
  return {
    ...outcome,
    detail: cleanLine(detail),
    ...(pendingRestart && { pendingRestart: cleanLine(pendingRestart) }),
  };
}

export function failed(code: string, detail: string): Outcome {
  return { status: 1, code, detail };
}
