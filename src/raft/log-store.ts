/**
 * Port: where the core's log, term and vote survive a power loss. `append` is one atomic batch and
 * resolves only after it is on the medium (Raft §5.1: "updated on stable storage before responding").
 */
import type { ProblemCode } from '../lib/problems.ts';
import type { Persist, Restored, SnapshotMeta } from './types.ts';

/**
 * What is wrong with the disk of the log, while the log can be trusted all the same. `DATA_DISK_FULL`: each
 * `append` waits until there is free space again.
 */
export const LOG_PROBLEMS = [
  'DATA_DISK_FILLING',
  'DATA_DISK_LOW',
  'DATA_DISK_FULL',
] as const satisfies readonly ProblemCode[];
export type LogProblem = (typeof LOG_PROBLEMS)[number];

export type LogStore = {
  /** Reads everything; a store that was never written answers term 0 and no entries. */
  load(): Promise<Restored>;
  append(batch: Persist): Promise<void>;
  /** Saves the state machine up to `meta` and drops the log up to it, in one atomic batch. */
  compact(meta: SnapshotMeta, state: Uint8Array): Promise<void>;
  close(): Promise<void>;
};
