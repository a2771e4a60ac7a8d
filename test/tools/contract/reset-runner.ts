/**
 * `reset-runner.ts DEVICE...`: LOGICAL UNIT RESET of all of them at the same moment, again and again. Says,
 * as JSON, how often each was done.
 */
import { SgDevice } from '../../../src/linux/disk/sg-io.ts';

const TIMES = 10;
const signal = AbortSignal.timeout(60_000);

async function reset(path: string): Promise<readonly [string, number]> {
  const device = new SgDevice(path);
  let done = 0;
  for (let time = 0; time < TIMES; time += 1) {
    if (await device.resetLogicalUnit(signal)) done += 1;
  }
  await device.close();
  return [path, done];
}

const counts = await Promise.all(process.argv.slice(2).map(reset));
console.log(JSON.stringify(Object.fromEntries(counts)));
