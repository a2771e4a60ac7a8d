/**
 * The longest time that an owner needs to bring a group down: an orderly stop, then every kill with its retries. By
 * then a working owner has stopped each resource, left it to fencing, or reset its machine.
 */
import type { GroupDefinition } from '../../cluster/definition.ts';
import type { Millis } from '../../lib/ids.ts';
import { MAX_KILLS } from './run-slots.ts';

const SHORTEST_KILL_MS = 2_000;
/** What is visible, mounts, disks: one after the other. */
const KILL_RANKS = 3;

export function killTimeoutMs(teardownMs: Millis): Millis {
  return Math.max(teardownMs, SHORTEST_KILL_MS);
}

export function stopBudgetMs({ resources }: GroupDefinition, teardownMs: Millis): Millis {
  const inOrder = resources.reduce((sum, { stopTimeoutMs }) => sum + stopTimeoutMs, 0);
  return inOrder + KILL_RANKS * MAX_KILLS * killTimeoutMs(teardownMs);
}
