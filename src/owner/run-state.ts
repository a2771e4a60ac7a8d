/** The phase of a run, and what its lease allows. */
import { assert } from '../lib/assert.ts';
import type { RunPhase } from './run-types.ts';

/** Why a run ends, other than on request. */
export type Cause = { readonly code: string; readonly detail: string };

export type RunState =
  | { readonly phase: 'starting' | 'serving' }
  | { readonly phase: 'stopping' | 'down'; readonly cause: Cause | null }
  | { readonly phase: 'killing'; readonly cause: Cause };

/**
 * - `awaited`: no grant has covered the epoch yet.
 * - `lapsed`: all of the group must be frozen, also a start or a stop.
 * - `lapsed-behind-fence`: its own disk fences it, so a stop, or a start that cannot freeze, may go on.
 */
export type LeaseState = 'awaited' | 'valid' | 'lapsed' | 'lapsed-behind-fence';

/** A run that has begun to end never starts again. */
const NEXT_PHASES: Readonly<Record<RunPhase, readonly RunPhase[]>> = {
  starting: ['starting', 'serving', 'stopping', 'killing'],
  serving: ['starting', 'stopping', 'killing'],
  stopping: ['stopping', 'killing', 'down'],
  killing: ['down'],
  down: [],
};

export function assertTransition({ phase: from }: RunState, { phase: to }: RunState): void {
  assert(NEXT_PHASES[from].includes(to), `a run cannot go from ${from} to ${to}`);
}

export function causeOf(state: RunState): Cause | null {
  return 'cause' in state ? state.cause : null;
}
