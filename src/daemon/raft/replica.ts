/**
 * This node's copy of the cluster state. The replica applies each committed entry once, in order, and
 * asks for a snapshot when the log has grown. It also does so when the feature level has risen. Otherwise a quiet
 * cluster would keep the entries of an old release for years, and replay them at each start.
 *
 * An unreadable entry stops the process with CORRUPT_ENTRY. Skipping it would split the replicas.
 */

import { apply, applyEntry } from '../../cluster/apply/apply.ts';
import { type Corrupt, decodeEnvelope, decodeState, encodeState } from '../../cluster/codec.ts';
import type { Command } from '../../cluster/command.ts';
import { linesOf } from '../../cluster/history.ts';
import { isFounding } from '../../cluster/level.ts';
import { type ClusterState, emptyState, HISTORY_LIMIT } from '../../cluster/state.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Result } from '../../lib/result.ts';
import type { Entry } from '../../raft/types.ts';
import { type Context, Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type Node = Context<'raft'>;

type ReplicaEvent = OfKind<Effect, 'committed' | 'restore'> | OfKind<NodeEvent, 'turn-ended'>;

/** Entries between two snapshots. */
const COMPACT_EVERY = 2_000;

export class Replica extends Part<keyof Node> {
  state: ClusterState = emptyState;
  appliedIndex = 0;
  appliedTerm = 0;
  private readonly compactEvery: number;
  private readonly historyLimit: number;
  private snapshotIndex = 0;
  /** Since the last snapshot. */
  private hasLevelRisen = false;

  constructor(node: Node, compactEvery = COMPACT_EVERY, historyLimit = HISTORY_LIMIT) {
    super(node);
    this.compactEvery = compactEvery;
    this.historyLimit = historyLimit;
  }

  step(event: ReplicaEvent): readonly Effect[] {
    switch (event.kind) {
      case 'committed':
        return this.apply(event.entry);
      case 'restore':
        this.state = readable(decodeState(event.state), event.meta.index);
        this.appliedIndex = event.meta.index;
        this.appliedTerm = event.meta.term;
        this.snapshotIndex = event.meta.index;
        this.hasLevelRisen = false;
        return [];
      case 'turn-ended': {
        const hasGrown = this.appliedIndex - this.snapshotIndex >= this.compactEvery;
        if (!hasGrown && !this.hasLevelRisen) return [];
        this.hasLevelRisen = false;
        this.snapshotIndex = this.appliedIndex;
        const meta = this.node.raft.snapshotMeta(this.appliedIndex);
        return [{ kind: 'compact', meta, state: encodeState(this.state) }];
      }
    }
  }

  private apply(entry: Entry): readonly Effect[] {
    const { index } = entry;
    this.appliedIndex = index;
    this.appliedTerm = entry.term;
    if (entry.kind !== 'command') return [];
    const envelope = readable(decodeEnvelope(entry.data), index);
    const before = this.state;
    const { state: after, outcome } = applyEntry(before, index, envelope, this.historyLimit);
    this.state = after;
    this.hasLevelRisen ||= after.level > before.level && !isFounding(before);
    const history = linesOf(after, index);
    return [{ kind: 'applied', index, envelope, outcome, history, before, after }];
  }
}

/** Leaves out an unreadable entry. That stops the daemon later, when the replica applies it. */
export function commandsIn(entries: readonly Entry[]): readonly Command[] {
  return entries.flatMap((entry) => {
    const decoded = entry.kind === 'command' ? decodeEnvelope(entry.data) : null;
    return decoded?.ok ? [decoded.value.command] : [];
  });
}

/** What the state will be if these entries are committed. */
export function stateAfter(before: ClusterState, entries: readonly Entry[]): ClusterState {
  let state = before;
  for (const entry of entries)
    for (const command of commandsIn([entry])) state = apply(state, entry.index, command).state;
  return state;
}

/** @throws HoldfastError if the entry or snapshot at `index` was not decoded. */
export function readable<T>(decoded: Result<T, Corrupt>, index: number): T {
  if (decoded.ok) return decoded.value;
  throw new HoldfastError(decoded.error.code, { index, detail: decoded.error.detail });
}
