/**
 * Writes batches while the disk is filled and emptied again and again, and says when each is durable:
 * `node full-disk-writer.ts DISK`, in a mount namespace of its own. The log is in DISK/log.
 */
import { join } from 'node:path';
import { LevelLogStore } from '../../../../src/daemon/raft/io/level-log-store.ts';
import { batch, command } from './entries.ts';
import { SmallDisk } from './full-disk.ts';
import { useSmallMemory } from './small-memory.ts';

const ROUNDS = 4;
const BATCHES = 6;
const BATCH_BYTES = 20_000;

useSmallMemory();
const disk = new SmallDisk(process.argv[2] ?? '', 8);
let relent = (): void => undefined;
const directory = join(disk.directory, 'log');
const store = await LevelLogStore.open({ directory, clusterId: 'alpha', node: 'a' });
store.keepReserve({
  bytes: 400_000,
  changed: (problem) => {
    if (problem !== 'DATA_DISK_FULL') return;
    relent();
    disk.empty();
  },
});
let index = 0;
for (let round = 0; round < ROUNDS; round += 1) {
  disk.fill(round * 10_000);
  if (round % 2 === 0) relent = disk.keepFull();
  for (let i = 0; i < BATCHES; i += 1) {
    index += 1;
    const hardState = { term: index, votedFor: 'a', commitIndex: index - 1 };
    const entries = [command(index, index, 'x'.repeat(BATCH_BYTES))];
    await store.append(batch(index, { hardState, entries }));
    process.stdout.write(`${index}\n`);
  }
  relent();
  disk.empty();
}
await store.close();
disk.remove();
