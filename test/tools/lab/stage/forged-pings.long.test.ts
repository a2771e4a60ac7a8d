/**
 * A client that has read the status forges pings to the owner, during and after an upgrade.
 * Then a user without rights floods the upgraded owner with pings.
 */
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { until } from '../../until.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

const FORGER = join(import.meta.dirname, 'forge-marks.ts');
const FLOODER = join(import.meta.dirname, 'flood-pings.ts');
/** Three times the detection, so the pulse has time to lose a peer. */
const FLOOD_MS = 3_000;
const PATIENT = { limitMs: 60_000, intervalMs: 200 };

let stage: Stage;
beforeAll(async () => {
  stage = await Stage.open({
    release: 'previous',
    timeouts: { detectionMs: 1_000, leaseMs: 6_000 },
  });
  return () => stage.close();
});

const linesWith = (text: string) => stage.log(1).split(`the lease of web ${text}`).length - 1;

/** Pings node1 from the clients' network, in the name of this peer. */
async function forgeMarksOf(peer: number): Promise<void> {
  const [from, to] = await Promise.all([peer, 1].map((id) => stage.daemons.status(id)));
  await stage.client(
    `${process.execPath} ${FORGER} 10.99.3.11 ${from?.incarnation} ${to?.incarnation}`,
  );
}

/**
 * The packets for which the socket of node1's pulse had no free space. It is the only raw ICMP socket of the node,
 * except while the daemon tests the MTU.
 */
async function droppedPings(): Promise<number> {
  const ofOnlySocket = async () => {
    const drops = await stage.ok(1, `awk '$2 ~ /:0001$/ { print $NF }' /proc/net/raw`);
    return /^\d+$/.test(drops) && Number(drops);
  };
  return await until(ofOnlySocket, { what: 'node1 has one raw ICMP socket', ...PATIENT });
}

/** Counts only ordinary leases, because an extension ignores marks. The pulse reads its socket between two. */
async function renewals(count: number): Promise<void> {
  let [seen, lastMs] = [0, Infinity];
  const areDone = async () => {
    const remainingMs = (await stage.group('web'))?.local.leaseRemainingMs ?? 0;
    if (remainingMs > lastMs && remainingMs <= 6_000) seen += 1;
    lastMs = remainingMs;
    return seen >= count;
  };
  await until(areDone, { what: `${count} renewals`, ...PATIENT });
}

it('an upgrade keeps the lease and the pulse, and forged marks do no harm', async () => {
  const resources = [{ type: 'floating-ip', address: `${floatingAddress(0)}/24` }];
  await stage.apply([{ name: 'web', preferred: ['node1'], resources }]);
  const { epoch } = await stage.served('web', 1);
  for (const id of [1, 2]) await stage.restartDaemon(id);
  await renewals(5);
  for (const id of [1, 2, 3]) expect((await stage.daemons.status(id))?.noPulse).toEqual([]);
  expect(linesWith('has lapsed'), stage.log(1)).toBe(0);

  await forgeMarksOf(3);
  await renewals(2);
  await stage.restartDaemon(3);
  await renewals(2);
  for (const peer of [2, 3]) await forgeMarksOf(peer);
  await renewals(2);
  expect(linesWith('has lapsed'), stage.log(1)).toBe(0);
  expect(await stage.group('web')).toMatchObject({ epoch, served: true });
});

it('a flood of large pings overflows the socket of the pulse, and costs no lease', async () => {
  const { epoch } = await stage.served('web', 1);
  const lapses = linesWith('has lapsed');
  const dropped = await droppedPings();

  // Most distributions let every user ping. The setting belongs to the node's network namespace.
  await stage.ok(1, 'echo 0 65534 > /proc/sys/net/ipv4/ping_group_range');
  await stage.ok(1, `node ${FLOODER} ${FLOOD_MS}`);
  expect(await droppedPings()).toBeGreaterThan(dropped);

  await renewals(2);
  expect(linesWith('has lapsed')).toBe(lapses);
  expect(await stage.group('web')).toMatchObject({ epoch, served: true });
  const hasPulse = async () => (await stage.daemons.status(1))?.noPulse?.length === 0;
  await until(hasPulse, { what: 'node1 has the pulse of all peers', ...PATIENT });
});
