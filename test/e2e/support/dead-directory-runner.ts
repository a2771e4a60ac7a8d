/**
 * The daemon's adapters beside a directory that never answers: `node dead-directory-runner.ts DIRECTORY`, a line of
 * JSON for each chapter. It needs a mount namespace of its own, and a pool of the daemon's size.
 */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { LevelLogStore } from '../../../src/daemon/raft/io/level-log-store.ts';
import { treeOf } from '../../../src/demo/cluster/processes.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { withDeadline } from '../../../src/linux/deadline.ts';
import { stat } from '../../../src/linux/files.ts';
import { linkOf } from '../../../src/linux/kernel-files.ts';
import { findLink } from '../../../src/linux/network/network.ts';
import { run } from '../../../src/linux/process/run.ts';
import { hungPlace } from '../../resources/support/hung-place.ts';
import { reporting } from '../../tools/contract/report-line.ts';
import { until } from '../../tools/until.ts';

/** More than the pool has threads. */
const MANY = 200;
const timeoutMs = 60_000;
const TIMED_OUT = { code: 'COMMAND_TIMED_OUT' };

const [place = ''] = process.argv.slice(2);
const dead = join(place, 'dead');
mkdirSync(dead);
const report = reporting();
const many = <T>(call: (index: number) => T) => Array.from({ length: MANY }, (_, at) => call(at));

/** The end of the directory also ends each call that hangs in it. */
async function chapter(name: string, work: () => Promise<void>): Promise<void> {
  const hung = await hungPlace(dead);
  const late = (): never => {
    throw new Error('it hangs');
  };
  await report(name, () => withDeadline({ clock, timeoutMs, work, late }));
  await hung.end();
}

async function otherGroupsWork(): Promise<void> {
  equal((await run(['pwd'], { timeoutMs, directory: place })).stdout.trim(), place);
  equal((await stat(place)).isDirectory(), true);
}

/** How many descriptors each child has that is still a copy of this process. */
function descriptorsOfForks(): readonly number[] {
  return treeOf(process.pid)
    .filter((pid) => pid !== process.pid && linkOf(`/proc/${pid}/exe`) === process.execPath)
    .map((pid) => readdirSync(`/proc/${pid}/fd`).length);
}

await chapter('in the PATH delays only the programs behind it', async () => {
  const before = { PATH: `${dead}:/usr/bin:/bin` };
  await rejects(run(['true'], { timeoutMs: 50, environment: before }), TIMED_OUT);
  const behind = { PATH: `/usr/bin:/bin:${dead}` };
  equal((await run(['true'], { timeoutMs, environment: behind })).status, 0);
});

await chapter('holds one start of a probe, and no descriptor of the daemon', async () => {
  const probe = () => run(['true'], { timeoutMs: 120_000, directory: dead });
  void Promise.allSettled(many(probe));
  await until(() => descriptorsOfForks().includes(3), { what: 'a child with three descriptors' });
  await otherGroupsWork();
  deepEqual(descriptorsOfForks(), [3]);
});

await chapter('holds one thread, however often a monitor asks', async () => {
  void Promise.allSettled(many(() => stat(dead)));
  await otherGroupsWork();
});

await chapter('leaves threads for the Raft log, for addresses and for programs', async () => {
  void Promise.allSettled(many((index) => stat(join(dead, String(index)))));
  const directory = join(place, 'log');
  await (await LevelLogStore.open({ directory, clusterId: 'test', node: 'node1' })).close();
  equal((await findLink('lo')) === null, false);
  equal((await run(['/bin/true'], { timeoutMs })).status, 0);
});
