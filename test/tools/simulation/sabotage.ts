/**
 * Parts of the simulated world that a control can break, so that a checker must report the harm.
 * Mutants break production's own mechanisms: see `test/tools/mutants/system/mechanisms.ts`.
 */
import type { Runtime } from '../../../src/daemon/runtime.ts';

export const ALL_SABOTAGES = [
  /** The application acknowledges a record before it is on the disk. */
  'fsync',
  /** Synced writes of the log are gone after a power loss. */
  'log-forgets',
  /** What is written to a full disk of the log is acknowledged. */
  'full-log',
  /** Whoever holds a mount may register, and is called eligible. */
  'idle-proof',
  /** The owner never looks after its keys. */
  'defence',
  /** Guardians are not told of addresses, and nothing shuts them. */
  'forget-address',
  /** Keys are registered over whatever key was there. */
  'register-and-ignore',
  /** Owners believe in leases that are longer than those that leaders reckon with. */
  'long-lease',
  /** A service adopts any data, and creates missing ones. */
  'ignore-data-record',
  /** A mirror acknowledges a write that one leg has failed. */
  'mirror-ignores-errors',
  /** A mirror fails such a write, and does not hold it. */
  'mirror-returns-errors',
  /** The fence of a mirror leaves its export running. */
  'export-survives',
  /** The export of a mirror accepts no connection. */
  'export-refuses',
  /** The copy of a mirror leaves out its last chunk. */
  'copy-skips-a-chunk',
  /** The checkpoint of a copy claims four chunks too many. */
  'checkpoint-overstates',
  /** The commits of a replicated database do not wait for its standby. */
  'asynchronous-commits',
  /** An old primary becomes a standby with its data as they are. */
  'no-rewind',
  /** A leg that gets an old image keeps its newest generation. */
  'restore-keeps-generation',
] as const;

export type Sabotage = (typeof ALL_SABOTAGES)[number];

const TOO_LONG_MS = 600;

/** `long-lease`: each grant is longer when it arrives, also a leader's grant to itself. */
export function lengthenGrants(runtime: Runtime): void {
  const post = runtime.post.bind(runtime);
  runtime.post = (event) => {
    if (event.kind !== 'lease-round-reply') return post(event);
    post({ ...event, terms: { ...event.terms, leaseMs: event.terms.leaseMs + TOO_LONG_MS } });
  };
}
