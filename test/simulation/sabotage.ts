/**
 * Parts of the simulated world that a control can break, so that a checker must report the harm.
 * Mutants break production's own mechanisms: see `test/mutants/system/mechanisms.ts`.
 */
export const ALL_SABOTAGES = [
  /** The application acknowledges a record before it is on the disk. */
  'fsync',
  /** Synced writes of the log are gone after a power loss. */
  'log-forgets',
  /** What is written to a full disk of the log is acknowledged. */
  'full-log',
  /** Whoever holds a mount may register, and is called fit. */
  'idle-proof',
  /** The owner never looks after its keys. */
  'defence',
  /** Guardians are not told of addresses, and nothing shuts them. */
  'forget-address',
  /** Keys are registered over whatever key was there. */
  'register-and-ignore',
  /** Owners believe in leases that are longer than those that leaders reckon with. */
  'long-lease',
] as const;

export type Sabotage = (typeof ALL_SABOTAGES)[number];
