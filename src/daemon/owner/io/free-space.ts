/**
 * A full file system is trouble of all nodes, so an application that fails on one causes no move.
 *
 * The watcher and the executor give such a failure the code FILESYSTEM_FULL. The run then stops the application, and
 * counts no restart. The application's next `prepare` waits for free space. A replicated database whose standby can
 * take over gets the code PRIMARY_CRASHED instead, and fails over.
 *
 * Each failure brings a new question, because the mount's monitor may not have seen the last writes yet.
 */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { withNeeds } from '../../../cluster/dependencies.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { type ActionContext, OK, type Outcome } from '../../../resources/agent.ts';
import { classOf } from '../../../resources/manifests.ts';
import type { Ports } from '../../world.ts';
import { callAgent } from './call-agent.ts';

type FreeSpacePorts = Pick<Ports, 'clock' | 'agents'>;
export type Failure = Pick<Outcome, 'code' | 'detail'>;

const FULL = 'FILESYSTEM_FULL';
const FAILS_OVER = 'PRIMARY_CRASHED';
const ASK_EVERY_MS: Millis = 1_000;
/** A file system that answers later does not count as full. */
const ANSWER_MS: Millis = 5_000;

/** The file systems that an application needs. Empty for any other resource. */
export function filesystemsBelow(
  { agents }: FreeSpacePorts,
  { name, type }: ResourceDefinition,
  resources: readonly ResourceDefinition[],
): readonly ResourceDefinition[] {
  if (classOf({ type }) !== 'application') return [];
  return withNeeds(resources, [name]).filter(
    (resource) => agents.get(resource.type)?.checkFreeSpace !== undefined,
  );
}

/** Describes a full file system that the application needs. Null: there is none. */
export async function whatIsFull(
  ports: FreeSpacePorts,
  definition: ResourceDefinition,
  context: ActionContext,
): Promise<Failure | null> {
  const answers = filesystemsBelow(ports, definition, context.resources).map(async (mount) => {
    const { code, detail } = await callAgent(ports, {
      type: mount.type,
      timeoutMs: ANSWER_MS,
      outer: context.signal,
      work: async (agent, signal) =>
        (await agent.checkFreeSpace?.(mount, { ...context, signal })) ?? OK,
    });
    const isFull = code === FULL || code === FAILS_OVER;
    return isFull ? { code, detail: `${mount.name} is full: ${detail}` } : null;
  });
  return (await Promise.all(answers)).find((full) => full !== null) ?? null;
}

/** `full` comes from `whatIsFull`. The application's own messages stay. */
export function blamedOn<T extends Failure>(full: Failure | null, failure: T): T {
  if (full === null) return failure;
  return { ...failure, code: full.code, detail: `${failure.detail}; ${full.detail}` };
}

/** Moves the action's deadline while it waits. Rejects when the context's signal aborts, or to fail over. */
export async function waitForFreeSpace(
  ports: FreeSpacePorts,
  definition: ResourceDefinition,
  context: ActionContext,
): Promise<void> {
  const withinMs = ASK_EVERY_MS + ANSWER_MS + definition.startTimeoutMs;
  for (;;) {
    const full = await whatIsFull(ports, definition, context);
    context.signal.throwIfAborted();
    if (full === null) return;
    // A start on the full disk would give the standby up.
    if (full.code === FAILS_OVER) throw new HoldfastError(FAILS_OVER, { detail: full.detail });
    context.progress?.({ withinMs, detail: `waits, because ${full.detail}` });
    await ports.clock.after(ASK_EVERY_MS, context.signal);
  }
}
