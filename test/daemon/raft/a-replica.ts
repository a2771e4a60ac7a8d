/** A replica whose Raft core gives each snapshot a configuration that names its index. */
import { Replica } from '../../../src/daemon/raft/replica.ts';
import type { Entry, SnapshotMeta } from '../../../src/raft/types.ts';
import { aNode, ofKind, TURN_ENDED } from '../a-node.ts';

export const metaAt = (index: number): SnapshotMeta => ({
  index,
  term: 1,
  configuration: { voters: [`as of ${index}`], outgoing: [], learners: [] },
});

export class AReplica extends Replica {
  /** The index of each command that was applied. */
  readonly applied: number[] = [];

  constructor(compactEvery?: number) {
    super(aNode({ raft: { snapshotMeta: metaAt } }), compactEvery);
  }

  commit(entries: readonly Entry[]): void {
    const effects = entries.flatMap((entry) => this.step({ kind: 'committed', entry }));
    this.applied.push(...ofKind(effects, 'applied').map(({ index }) => index));
  }

  restore(meta: SnapshotMeta, state: Uint8Array): void {
    this.step({ kind: 'restore', meta, state });
  }

  snapshot() {
    return ofKind(this.step(TURN_ENDED), 'compact')[0] ?? null;
  }
}
