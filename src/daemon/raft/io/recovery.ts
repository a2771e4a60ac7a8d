/**
 * `holdfast cluster recover`: makes one survivor a cluster of its own when the majority is lost for good. It works
 * on the survivor's store while no daemon runs.
 *
 * One batch appends two entries in a new term: a configuration with the survivor as the only voter, and a
 * `recover` command for the history. The whole log then counts as committed.
 *
 * Entries that never reached this node are lost. The operator must make sure that the other nodes are off,
 * or there will be two clusters. The epochs jump, so that the shared disks prefer the recovered cluster.
 *
 * Reference: etcd's `--force-new-cluster`, Consul's `peers.json`.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { apply } from '../../../cluster/apply/apply.ts';
import {
  decodeEnvelope,
  decodeState,
  encodeEnvelope,
  encodeState,
} from '../../../cluster/codec.ts';
import type { Command, CommandOf } from '../../../cluster/command.ts';
import { type ClusterState, emptyState } from '../../../cluster/state.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { NodeId } from '../../../lib/ids.ts';
import type { Configuration, Entry, Restored } from '../../../raft/types.ts';
import { readable } from '../replica.ts';
import { LevelLogStore, type LevelLogStoreOptions } from './level-log-store.ts';
import { acceptOutdated } from './watermark-file.ts';

/** How far the log of this node goes, and what it says. */
export type Survey = {
  readonly clusterId: string;
  readonly node: NodeId;
  readonly term: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The log was committed at least up to here; later entries may have been. */
  readonly commitIndex: number;
  readonly configuration: Configuration;
  /** With every entry applied. */
  readonly state: ClusterState;
};

/**
 * Looks at the store of a node whose daemon does not run; changes nothing.
 * @throws HoldfastError RECOVER_NO_DATA, DATA_DIRECTORY_LOCKED and what `LevelLogStore.open` says
 */
export async function survey(options: LevelLogStoreOptions): Promise<Survey> {
  return await withStore(options, async (store) => surveyOf(await store.load(), options));
}

/**
 * Makes this node the only voter. Answers what the store says afterwards. It can be repeated, for another jump.
 * @throws HoldfastError as `survey`; UNKNOWN_NODE where this node is no member;
 *   EPOCHS_EXHAUSTED. Nothing was changed then.
 */
export async function recover(
  options: LevelLogStoreOptions,
  { epochJump, by }: Pick<CommandOf<'recover'>, 'epochJump' | 'by'>,
): Promise<Survey> {
  return await withStore(options, async (store) => {
    const restored = await store.load();
    const before = surveyOf(restored, options);
    const { node } = options;
    const command: Command = { kind: 'recover', survivors: [node], epochJump, by };
    const term = before.term + 1;
    const at = before.lastIndex + 1;
    const { outcome } = apply(before.state, at + 1, command);
    if (!outcome.ok) throw new HoldfastError(outcome.code, { node, detail: outcome.detail });
    const alone: Configuration = { voters: [node], outgoing: [], learners: [] };
    const envelope = { origin: node, incarnation: 0, requestId: 0, command };
    const entries: readonly Entry[] = [
      { kind: 'configuration', index: at, term, configuration: alone },
      { kind: 'command', index: at + 1, term, data: encodeEnvelope(envelope) },
    ];
    const hardState = { term, votedFor: null, commitIndex: at + 1 };
    await store.append({ mark: 1, hardState, entries, snapshot: null });
    await acceptOutdated(options.directory);
    return surveyOf(await store.load(), options);
  });
}

/** For `holdfast cluster restore`: creates the log of a node whose state begins at index 1. */
export async function createLog(
  { dataDirectory, clusterId, node }: Record<'dataDirectory' | 'clusterId' | 'node', string>,
  state: ClusterState,
): Promise<void> {
  const options = { directory: join(dataDirectory, 'log'), clusterId, node };
  await createLogAt(options, state, { index: 1, term: 1 });
}

/** Creates a log that begins with a snapshot of `state`. This node is its only voter. */
export async function createLogAt(
  options: LevelLogStoreOptions,
  state: ClusterState,
  { index, term }: Pick<Entry, 'index' | 'term'>,
): Promise<void> {
  const configuration = { voters: [options.node], outgoing: [], learners: [] };
  const snapshot = { meta: { index, term, configuration }, state: encodeState(state) };
  const hardState = { term, votedFor: null, commitIndex: index };
  const store = await LevelLogStore.open(options);
  await store.append({ mark: 1, hardState, entries: [], snapshot }).finally(() => store.close());
}

async function withStore<T>(
  options: LevelLogStoreOptions,
  work: (store: LevelLogStore) => Promise<T>,
): Promise<T> {
  // Opening would make a new store where there is none.
  if (!existsSync(join(options.directory, 'CURRENT'))) {
    throw new HoldfastError('RECOVER_NO_DATA', { directory: options.directory });
  }
  const store = await LevelLogStore.open(options);
  return await work(store).finally(() => store.close());
}

function surveyOf(restored: Restored, { clusterId, node }: LevelLogStoreOptions): Survey {
  const { hardState, snapshot, entries } = restored;
  let state = snapshot ? readable(decodeState(snapshot.state), snapshot.meta.index) : emptyState;
  let configuration = snapshot?.meta.configuration ?? null;
  for (const entry of entries) {
    if (entry.kind === 'configuration') configuration = entry.configuration;
    if (entry.kind !== 'command') continue;
    const { command } = readable(decodeEnvelope(entry.data), entry.index);
    state = apply(state, entry.index, command).state;
  }
  const last = entries.at(-1) ?? snapshot?.meta ?? { index: 0, term: 0 };
  if (last.index === 0) throw new HoldfastError('RECOVER_NO_DATA', { node, entries: 0 });
  const founders = Object.keys(state.members);
  return {
    clusterId,
    node,
    term: hardState.term,
    lastIndex: last.index,
    lastTerm: last.term,
    commitIndex: Math.min(last.index, Math.max(hardState.commitIndex, snapshot?.meta.index ?? 0)),
    // Before the first change the voters are those of the bootstrap list, which was written down.
    configuration: configuration ?? { voters: founders, outgoing: [], learners: [] },
    state,
  };
}
