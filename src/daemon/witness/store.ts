/** Port: the place that keeps a witness's record. It compares and swaps a short text, and knows nothing of Raft. */
import type { ProblemCode } from '../../lib/problems.ts';
import type { WitnessOutcome } from '../../raft/witness/proxy.ts';

/** The peer ids of the members, at this index of the log. */
export type Roster = {
  readonly index: number;
  readonly peerIds: readonly string[];
  /** No node knows a newer list, and the store has no vote yet. So it fails if it lets other keys use the record. */
  readonly mustMatch?: boolean;
};

export type Swap = { readonly expected: string; readonly next: string };

/**
 * It takes one call at a time. A call rejects soon after its signal aborts. A swap that was rejected may have taken
 * effect, or may take effect later.
 */
export type WitnessStore = {
  /** A blank store holds the empty text. */
  read(signal: AbortSignal): Promise<string>;
  /** True: `next` is durable. False: the store held another text, and is unchanged. */
  swap(swap: Swap, signal: AbortSignal): Promise<boolean>;
  close(): Promise<void>;
};

export type WitnessProblem = { readonly code: ProblemCode; readonly detail: string };

export type WitnessAnswer =
  Exclude<WitnessOutcome, { kind: 'failed' }> | (WitnessProblem & { readonly kind: 'failed' });
