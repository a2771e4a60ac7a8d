/**
 * Lets a new daemon take over a running resource. Most agents need no code for it: `monitor` proves that the resource
 * runs, and the `start` of a running resource only teaches the agent what a stop needs.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import type { Clock } from '../lib/clock.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from './agent.ts';
import { BETWEEN_TRIES_MS, DEGRADED, isStorage, judge } from './verdict.ts';

/** `note` comes from the earlier agent. A degraded resource is adopted. */
export async function adopt(
  agent: ResourceAgent,
  definition: ResourceDefinition,
  context: ActionContext,
  note: unknown,
): Promise<Outcome> {
  const outcome = await (agent.adopt?.(definition, context, note) ??
    monitorAndStart(agent, definition, context));
  return runs(outcome) ? OK : outcome;
}

/** Asks a suspect resource again up to its `failure-threshold`, and a stalled one until the signal aborts. */
export async function adoptWithRetries(
  agent: ResourceAgent,
  definition: ResourceDefinition,
  context: ActionContext,
  { note, clock }: { readonly note: unknown; readonly clock: Clock },
): Promise<Outcome> {
  const { signal } = context;
  for (let failures = 0; ;) {
    const outcome = await adopt(agent, definition, context, note);
    const judged = judge(definition, failures, outcome);
    // The kernel reports a lost write only once, so a refusal of the storage is final (P3).
    const mayPass = judged.verdict === 'suspect' && !isStorage(definition);
    if (!mayPass && judged.verdict !== 'stalled') return outcome;
    failures = judged.failures;
    await clock.after(BETWEEN_TRIES_MS, signal).catch(() => {}); // The abort is seen below.
    if (signal.aborted) return outcome;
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
