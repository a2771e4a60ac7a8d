/**
 * Lets a new daemon take over a running resource. Most agents need no code for it: `monitor` proves that the resource
 * runs, and the `start` of a running resource only teaches the agent what a stop needs.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from './agent.ts';
import { CALM, DEGRADED, judge } from './patience.ts';

/** `note` comes from the earlier agent. A degraded resource is adopted, and a silent one is asked again. */
export async function adopt(
  agent: ResourceAgent,
  definition: ResourceDefinition,
  context: ActionContext,
  note: unknown,
): Promise<Outcome> {
  for (let patience = CALM; ; ) {
    const outcome = await (agent.adopt?.(definition, context, note) ??
      monitorAndStart(agent, definition, context));
    // A daemon that starts is busy, and may miss the deadline of a disk that has answered.
    const code = outcome.code === 'DISK_PATHS_LOST' ? 'MONITOR_TIMED_OUT' : outcome.code;
    const judged = judge(patience, { ...outcome, code }, false);
    if (judged.verdict !== 'ask-again' || context.signal.aborted)
      return runs(outcome) ? OK : outcome;
    patience = judged.patience;
  }
}

export async function monitorAndStart(
  agent: ResourceAgent,
  definition: ResourceDefinition,
  context: ActionContext,
): Promise<Outcome> {
  const found = await agent.monitor(definition, context);
  return runs(found) ? await agent.start(definition, context) : found;
}

function runs({ status }: Outcome): boolean {
  return status === 0 || DEGRADED.has(status);
}
