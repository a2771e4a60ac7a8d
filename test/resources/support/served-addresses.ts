/** Four floating addresses on one device: both families, with and without a virtual MAC. The machine `client` asks. */
import { deepEqual, equal } from 'node:assert/strict';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { run } from '../../../src/linux/process/run.ts';
import { until } from '../../tools/until.ts';
import { filter, floatingIp, virtualMac } from '../scenarios/labs.ts';
import { contextOf, resource } from './definitions.ts';
import { inside, sh } from './machines.ts';

export const PORT = 5432;
export const PLAIN = ['192.0.2.9', '2001:db8::9'];
const ON_MAC = ['192.0.2.10', '2001:db8::10'];
export const ALL = [...PLAIN, ...ON_MAC];
export const OWN = '192.0.2.2';

/** Gives this machine and the client their own addresses. */
export function numberDevices({ own, client }: Record<'own' | 'client', string>): void {
  sh(`ip addr add ${OWN}/24 dev ${own}; ip addr add 2001:db8::2/64 dev ${own} nodad
    ip -n client addr add 192.0.2.1/24 dev ${client}; ip -n client addr add 2001:db8::1/64 dev ${client} nodad`);
}

export function groupOn(parent: string) {
  const mac = resource('virtual-mac', { parent }, { name: 'mac' });
  const addresses = ALL.map((ip, at) => {
    const address = `${ip}/${ip.includes(':') ? 64 : 24}`;
    const parameters = { address, ports: [`${PORT}`], ...(ON_MAC.includes(ip) && { on: 'mac' }) };
    return resource('floating-ip', parameters, { name: `ip${at}` });
  });
  const context = contextOf({ resources: [mac, ...addresses] });
  const act = async (verb: 'preflight' | 'start' | 'monitor' | 'stop') => {
    for (const definition of verb === 'stop' ? context.resources.toReversed() : context.resources) {
      const outcome = await (definition === mac ? virtualMac : floatingIp)[verb](
        definition,
        context,
      );
      equal(outcome.status, 0, `${verb} ${definition.name}: ${JSON.stringify(outcome)}`);
    }
  };
  return { context, act };
}

/** Plays the guardian. */
export async function renew(forMs = 600_000): Promise<void> {
  await until(() => filter.open(ALL, clock.now() + forMs), { what: 'the filter is open' });
}

/** Only the kernel acts: the addresses stay on their devices. */
export async function letLeaseEnd(): Promise<void> {
  await renew(1_000);
  await until(async () => !(await filter.isLive(ALL[0] ?? '')), { intervalMs: 200 });
}

/** Waits until the client connects to exactly `expected`, of the floating addresses and the machine's own. */
export async function clientReaches(expected: readonly string[], port = PORT): Promise<void> {
  const connects = async (ip: string) => {
    const knock = ['timeout', '3', 'bash', '--norc', '-c', `: <>/dev/tcp/${ip}/${port}`];
    const { status } = await run([...inside('client'), ...knock], { timeoutMs: 60_000 });
    return status === 0 ? [ip] : [];
  };
  let reached: string[] = [];
  const hasAll = async () => {
    reached = (await Promise.all([OWN, ...ALL].map(connects))).flat();
    return expected.every((ip) => reached.includes(ip));
  };
  await until(hasAll, { what: `the client reaches ${expected}` }, () => `and not only ${reached}`);
  deepEqual(reached, expected);
}
