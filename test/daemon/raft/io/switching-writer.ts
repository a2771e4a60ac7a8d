/**
 * Writes batches until LevelDB has changed to a new log several times, which a small memory makes it do soon.
 * After each batch it is idle until the length file beside the log has followed; then it says which one was durable.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { LevelLogStore } from '../../../../src/daemon/raft/io/level-log-store.ts';
import { batch, command } from './entries.ts';
import { useSmallMemory } from './small-memory.ts';

const BATCHES = 20;
const BATCH_BYTES = 8_000;
const MOST_WAITS = 500;

useSmallMemory();

const directory = process.argv[2] ?? '';
const witness = (): Promise<string> =>
  readFile(join(directory, 'DURABLE'), 'latin1').catch(() => '');
const store = await LevelLogStore.open({ directory, clusterId: 'alpha', node: 'a' });
for (let index = 1; index <= BATCHES; index += 1) {
  const hardState = { term: index, votedFor: 'a', commitIndex: index - 1 };
  const entries = [command(index, index, 'x'.repeat(BATCH_BYTES))];
  const before = await witness();
  await store.append(batch(index, { hardState, entries }));
  for (let i = 0; i < MOST_WAITS && (await witness()) === before; i += 1) await delay(1);
  process.stdout.write(`${index}\n`);
}
await store.close();
