/**
 * Counts the interruptions of the ledger without a clock. A busy host delays an answer, but loses none.
 * A blocked address drops packets, and the kernel announces each freeze of the application.
 */
import { ok } from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { Background } from '../background.ts';
import type { FailoverLab } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import { FLOATING_IP } from '../lab-config.ts';

export type Interruptions = {
  /** One ping leaves every 50 ms. */
  readonly lostPings: number;
  /** How often the application was frozen, thawed or ended. */
  readonly cgroupEvents: number;
  /** How often a client of the ledger had to connect again. */
  readonly outages: number;
};

const WAIT = { limitMs: 120_000 };
const FIND_CGROUP =
  'echo $(findmnt -fno TARGET -t cgroup2)$(sed -n s/^0:://p /proc/$(pgrep -x server)/cgroup)';

/** Resolves when the watch has begun. The result counts from then on. */
export async function watchInterruptions(
  { lab, load }: FailoverLab,
  ownerId: number,
): Promise<() => Promise<Interruptions>> {
  const owner = lab.guest(ownerId);
  const file = `${(await owner.ok(FIND_CGROUP)).trim()}/cgroup.events`;
  const events = new Background(owner, 'cgroup-events');
  await events.start(`node -e 'fs.watch("${file}", console.log); console.log("begun")'`);
  await until(
    () => events.log.startsWith('begun'),
    { what: `${file} is watched`, ...WAIT },
    () => events.log,
  );

  const echoes = new Set<number>();
  const ping = lab.client.spawn(['busybox', 'ping', '-i', '0.05', FLOATING_IP]);
  createInterface({ input: ping.stdout }).on('line', (line) => {
    const sequence = /seq=(\d+)/.exec(line)?.[1];
    if (sequence !== undefined) echoes.add(Number(sequence));
  });
  const nextEcho = () => {
    const { size } = echoes;
    return until(() => echoes.size > size, { what: 'the address answers a ping', ...WAIT });
  };
  await nextEcho();

  const outages = async () => (await load.waitForAcknowledged(20, WAIT.limitMs)).outages.length;
  const earlier = await outages();
  return async () => {
    ok(await events.isRunning(), `the watch of ${file} has ended: ${events.log}`);
    await nextEcho();
    return {
      outages: (await outages()) - earlier,
      lostPings: Math.max(...echoes) - Math.min(...echoes) + 1 - echoes.size,
      cgroupEvents: events.log.split('change').length - 1,
    };
  };
}
