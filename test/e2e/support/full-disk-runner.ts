/**
 * A cluster whose owner runs out of disk while clients work: `node full-disk-runner.ts DIRECTORY`, a line of
 * JSON for each chapter. To be started in network and mount namespaces of its own.
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PATIENT_TIMEOUTS } from '../../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { SmallDisk } from '../../daemon/raft/io/full-disk.ts';
import { ask } from '../../operator/server/unix-client.ts';
import { must } from '../../resources/support/shell.ts';
import { reporting } from '../../tools/contract/report-line.ts';
import { EmbeddedCluster } from '../../tools/demo/embedded-cluster.ts';

const OWNER = 'node1';
const DISK_MEGABYTES = 96;
const ANSWERS = 200;
/** More than two leases. */
const LEASES_MS = 30_000;

const HOST_STALL_MS = 5_000;

const [place] = process.argv.slice(2);
if (place === undefined) throw new Error('usage: full-disk-runner.ts DIRECTORY');
const report = reporting();
must('ip', 'link', 'set', 'lo', 'up');
const cluster = await EmbeddedCluster.lay(join(place, 'cluster'), { timeouts: PATIENT_TIMEOUTS });

const data = cluster.config.dataOf(OWNER);
const files = readdirSync(data).map((name) => [name, readFileSync(join(data, name))] as const);
const disk = new SmallDisk(data, DISK_MEGABYTES);
for (const [name, bytes] of files) writeFileSync(join(data, name), bytes, { mode: 0o600 });

/** Something for the log, from all that may order it. */
async function order(node: string, mode: 'online' | 'standby'): Promise<boolean> {
  const body = JSON.stringify({ subject: { kind: 'node', node: 'node3' }, mode });
  const headers = { 'x-holdfast-reason': 'x'.repeat(190) };
  const answer = await ask(cluster.config.socketOf(node), 'POST', '/v1/mode', { body, headers });
  return answer.status === 200;
}

const lapses = () =>
  cluster.logOf(OWNER).match(/.*(the lease of \w+ has lapsed|is killing here).*/g) ?? [];

try {
  await cluster.start();
  const before = await cluster.served();
  const load = cluster.load();
  await cluster.seen(OWNER, 'its log has a reserve', () =>
    existsSync(join(data, 'log', 'RESERVE')),
  );
  const relent = disk.keepFull();

  await report('the owner says that its disk is full', async () => {
    equal(before.node, OWNER);
    let isOdd = false;
    await cluster.seen(OWNER, 'its disk is full', ({ logProblem }) => {
      isOdd = !isOdd;
      for (let i = 0; i < 8; i += 1) void order('node2', isOdd ? 'standby' : 'online');
      return logProblem === 'DATA_DISK_FULL';
    });
    await cluster.seen(OWNER, 'another node leads', ({ leader }) => {
      return leader !== OWNER && leader !== null;
    });
  });

  await report('it serves on, and its lease never lapses', async () => {
    const { acknowledged } = await load.status();
    const fromMs = performance.now();
    await cluster.seen('node2', 'nothing changes for several leases', ({ groups }) => {
      deepEqual([groups[0]?.owner, groups[0]?.epoch], [OWNER, before.epoch]);
      return performance.now() - fromMs > LEASES_MS;
    });
    await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
    const status = await load.status();
    ok(status.acknowledged > acknowledged);
    // A busy host stalls clients too. Only the owner knows whether it has silenced the group.
    deepEqual(lapses(), []);
    for (const outage of status.outages) {
      ok(
        outage.before === outage.after && outage.durationMs < HOST_STALL_MS,
        JSON.stringify(outage),
      );
    }
  });

  await report('with room again it is a full member', async () => {
    relent();
    disk.empty();
    await cluster.seen(OWNER, 'its disk has room', ({ logProblem, logStalled }) => {
      return logProblem === null && !logStalled;
    });
    // Of three, two are left: without its vote nothing could be decided.
    cluster.powerOff('node3');
    await cluster.seen(OWNER, 'node3 is dead', ({ members }) =>
      members.some(({ node, state }) => node === 'node3' && state === 'dead'),
    );
    await cluster.seen(
      OWNER,
      'there is a leader',
      ({ leader }) => leader === 'node2' || leader === OWNER,
    );
    equal(await order('node2', 'online'), true);
    const { groups } = await cluster.seen(OWNER, 'it serves', ({ quorate }) => quorate);
    deepEqual([groups[0]?.owner, groups[0]?.epoch], [OWNER, before.epoch]);
    await load.stop();
    equal((await load.verify()).ok, true);
  });

  await report('control: a lease that lapses is seen', async () => {
    cluster.powerOff('node2');
    await cluster.seen(OWNER, 'its lease has lapsed', () => /lapsed/.test(lapses().join()));
  });
} finally {
  disk.remove(); // it is a part of the directory that the cluster takes away
  cluster.down();
}
