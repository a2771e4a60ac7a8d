/**
 * The longest time that an owner needs to bring a group down: a flush, and for each resource a stop and its kills.
 * By then a working owner has stopped each resource, left it to fencing, reported a block, or reset its machine.
 * A pause of the storage does not lengthen this time. A stop that waits for its disk uses up the time of the kills.
 */
import type { GroupDefinition } from '../cluster/definition.ts';
import { policyOf } from '../cluster/policy.ts';
import type { Millis } from '../lib/ids.ts';

/** A kill is repeated this often before the thing counts as beyond our reach. */
export const MAX_KILLS = 3;

const SHORTEST_KILL_MS = 2_000;

/** A long lease says that the machines are slow. A kill that is only slow must not reset one. */
export function killTimeoutMs(leaseMs: Millis): Millis {
  return Math.max(Math.ceil(leaseMs / MAX_KILLS), SHORTEST_KILL_MS);
}

const LONGEST_FLUSH_MS = 30_000;

/** A flush does the work of a stop in advance, so it gets no more time than the slowest stop. */
export function flushTimeoutMs(resources: GroupDefinition['resources']): Millis {
  const stopsMs = resources.map(({ stopTimeoutMs }) => stopTimeoutMs);
  return Math.min(LONGEST_FLUSH_MS, Math.max(0, ...stopsMs));
}

/** How long a group may serve on after it was asked to stop. With `after`, it also waits for other groups' flushes. */
export function beforeStopMs(definition: GroupDefinition): Millis {
  const waitsForOthers = policyOf(definition).after.length > 0;
  return waitsForOthers ? LONGEST_FLUSH_MS : flushTimeoutMs(definition.resources);
}

export function stopBudgetMs(definition: GroupDefinition, leaseMs: Millis): Millis {
  const { resources } = definition;
  const killsMs = MAX_KILLS * killTimeoutMs(leaseMs);
  // The time of one more round of kills covers the wind-up of a stop, and the way of the report.
  const onceMs = beforeStopMs(definition) + killsMs;
  return resources.reduce((sum, { stopTimeoutMs }) => sum + 2 * stopTimeoutMs + killsMs, onceMs);
}
