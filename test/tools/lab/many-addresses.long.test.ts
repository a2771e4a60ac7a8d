/**
 * A node has many floating addresses. Then its lease lapses, and all fall silent at once. The cluster
 * must recover from the work that follows. The last test changes single groups, which their neighbours must not notice.
 */
import { expect, it, onTestFinished } from 'vitest';
import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { daemonFiles } from './daemon-command.ts';
import { FailoverLab } from './failover-lab.ts';
import { until } from './kernel/index.ts';
import { addressGroups } from './lab-config.ts';
import { openLab } from './open-lab.ts';

const GROUPS = 400;
const CALM_MS = 3_000;
const WAIT = { limitMs: 60_000, intervalMs: 200 };

async function start(): Promise<FailoverLab> {
  const say = (): void => undefined;
  const lab = await openLab('native', { nodes: 3, luns: 1, say });
  onTestFinished(() => lab.down());
  const groups = addressGroups(GROUPS);
  const all = await FailoverLab.start({
    lab,
    say,
    timeouts: DEFAULT_TIMEOUTS,
    groups,
    clients: false,
    bundled: true,
  });
  await all.cluster.settled();
  return all;
}

function lapses({ cluster }: FailoverLab): number {
  return cluster.nodes.flatMap(({ daemon }) => daemon.log.match(/has lapsed/g) ?? []).length;
}

/** Waits until all groups are served and no lease has lapsed for a while. Returns the groups. */
function calm(all: FailoverLab) {
  let last = { lapses: -1, atMs: 0 };
  const look = async () => {
    if (lapses(all) !== last.lapses) last = { lapses: lapses(all), atMs: performance.now() };
    if (performance.now() - last.atMs < CALM_MS) return undefined;
    const groups = (await all.status(1))?.groups;
    return groups?.every(({ served }) => served) ? groups : undefined;
  };
  return until(look, { what: 'the cluster is calm', ...WAIT }, () => all.cluster.logTails);
}

/** Freezes all nodes but the owner of the first group, until that owner's leases lapse. */
async function loseMajority(all: FailoverLab): Promise<void> {
  const owner = await all.served();
  const others = all.lab.nodes.filter(({ id }) => id !== owner.id);
  const before = lapses(all);
  for (const node of others) node.freeze();
  await until(() => lapses(all) > before, { what: 'a lease lapses', ...WAIT });
  for (const node of others) node.thaw();
}

it('the cluster becomes calm after each loss of the majority', async () => {
  const all = await start();
  await calm(all);
  for (let round = 0; round < 3; round += 1) {
    await loseMajority(all);
    expect(await calm(all)).toHaveLength(GROUPS);
  }
});

it('all groups resume in their epochs after a short loss of the majority', async () => {
  const all = await start();
  const epochs = async () => (await calm(all)).map(({ epoch }) => epoch);
  const before = await epochs();
  await loseMajority(all);
  expect(await epochs()).toEqual(before);
});

it('no address misses a packet while other groups come and go', async () => {
  const all = await start();
  await calm(all);
  const order = (words: string) =>
    all.lab
      .guest(2)
      .ok(
        `node $HOLDFAST_ROOT/src/holdfast.js ${words} --socket ${daemonFiles.socket}`,
        WAIT.limitMs,
      );
  const ping = (address: string) =>
    all.lab.client.run(
      ['busybox', 'ping', '-q', '-i', '0.01', '-c', '2000', address],
      5 * WAIT.limitMs,
    );
  for (const group of ['group1', 'group4']) await order(`move --no-wait ${group} node2`);
  await calm(all);
  // group1 gets an entry of the log, and serves on. group2 stays. group3 moves between their owners.
  const pings = Promise.all(['10.99.3.101', '10.99.3.102'].map(ping));
  await order('group unmove group1');
  for (const node of ['node2', 'node1', 'node2', 'node1']) {
    await order(`move --no-wait group3 ${node}`);
    await calm(all);
  }
  for (const summary of await pings) expect(summary).toContain('2000 packets received');
  expect(await all.lab.client.reaches('10.99.3.103')).toBe(true);
});
