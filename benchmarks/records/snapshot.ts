/** A snapshot as the daemon writes it, and as it reads it at its start, in a real store. */
import { decodeState, encodeState } from '../../src/cluster/codec.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { LevelLogStore } from '../../src/daemon/raft/io/level-log-store.ts';
import { readable } from '../../src/daemon/raft/replica.ts';
import { assertDefined } from '../../src/lib/assert.ts';

export type SnapshotCosts = {
  /** The check and the encoding, which block the event loop. */
  readonly encodeMs: number;
  /** The same, and the synced write. */
  readonly snapshotMs: number;
  /** The same, as CPU time of all threads. A busy host changes it less. */
  readonly snapshotCpuMs: number;
  /** The read from the store, the decoding and the check. */
  readonly restoreMs: number;
  readonly snapshotKb: number;
};

/** `index` must grow with each snapshot in this directory. */
export async function snapshotCosts(
  state: ClusterState,
  { directory, index }: { readonly directory: string; readonly index: number },
): Promise<SnapshotCosts> {
  const store = await LevelLogStore.open({ directory, clusterId: 'bench', node: 'n1' });
  try {
    const hardState = { term: 1, votedFor: null, commitIndex: index };
    await store.append({ mark: index, hardState, entries: [], snapshot: null });
    const configuration = { voters: ['n1'], outgoing: [], learners: [] };
    const usedBefore = process.cpuUsage();
    const beganMs = performance.now();
    const bytes = encodeState(state);
    const encodedMs = performance.now();
    await store.compact({ index, term: 1, configuration }, bytes);
    const writtenMs = performance.now();
    const { user, system } = process.cpuUsage(usedBefore);
    const { snapshot } = await store.load();
    readable(decodeState(assertDefined(snapshot, 'a snapshot').state), index);
    return {
      encodeMs: encodedMs - beganMs,
      snapshotMs: writtenMs - beganMs,
      snapshotCpuMs: (user + system) / 1_000,
      restoreMs: performance.now() - writtenMs,
      snapshotKb: bytes.length / 1_000,
    };
  } finally {
    await store.close();
  }
}
