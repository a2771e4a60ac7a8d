/** Runs in a guest, on a real disk: `DISK contract`, `DISK count TIMES`, or `DISK clear`, which prints the count. */
import { DiskWitness } from '../../../src/daemon/witness/io/disk/disk-witness.ts';
import { checkWitnessStore, countUp } from './witness-store.ts';

const [disk = '', verb, times] = process.argv.slice(2);
const store = new DiskWitness(disk);
const { signal } = new AbortController();
if (verb === 'contract') await checkWitnessStore(store, new DiskWitness(disk));
else if (verb === 'count') console.log(await countUp(store, Number(times)));
else {
  const expected = await store.read(signal);
  await store.swap({ expected, next: '' }, signal);
  console.log(expected);
}
