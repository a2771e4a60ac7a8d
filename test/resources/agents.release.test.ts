/**
 * The agents in a machine with a kernel of its own: the contract and the scenarios again (an older kernel,
 * slow processes), and the one thing no namespace can show: an address whose whole machine stalls
 * and runs again. `agents-many-disks.release.test.ts` has the scenarios of many disks.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { monotonicClock as clock } from '../../src/linux/clock.ts';
import { type Guest, guestMac, KernelLab, until } from '../tools/lab/kernel/index.ts';
import { bootGuest, CONTRACT, PATIENCE_MS, scenariosIn } from './support/agents-guest.ts';

const KNOCK = fileURLToPath(new URL('support/knock.ts', import.meta.url));
/** P4: so long an address may answer on a machine that runs again. */
const ECHO_MS = 50;

const lab = new KernelLab();
let guest: Guest;

beforeAll(async () => {
  guest = await bootGuest(lab);
});
afterAll(() => lab.down());

describe('agents in a guest', () => {
  it('keep the contract, and tell their stories', { timeout: PATIENCE_MS }, async () => {
    const reports = await scenariosIn(guest, 'brief');
    expect(reports.filter(({ error }) => error !== null)).toEqual([]);
    expect(reports.length).toBeGreaterThan(80);
    expect(reports.filter(({ name }) => name.includes('(dm-flakey)'))).toHaveLength(3);
  });

  it('an address answers after its machine stood still, but only if its lease lasts', async () => {
    const lasting = { address: '10.99.3.78', leaseMs: 300_000 };
    const expired = { address: '10.99.3.77', leaseMs: 15_000 };
    const [ofLasting, ofExpired] = await freeze([lasting, expired]);
    expect(ofLasting?.whileFrozen).toEqual([]);
    expect(ofExpired?.whileFrozen).toEqual([]);
    expect(ofLasting?.lastAfterThawMs).toBeGreaterThan(ECHO_MS);
    expect(ofExpired?.lastAfterThawMs).toBeLessThanOrEqual(ECHO_MS);
    expect(await guest.ok('ip -o addr show dev eth3')).toContain(expired.address);
  }, 120_000);
});

/** For each address: the answers while the machine stalled for 16 s, and the last one after that. */
async function freeze(served: readonly { readonly address: string; readonly leaseMs: number }[]) {
  const addresses = served.map(({ address }) => address);
  // The clients knock first, so that no lease runs out while they start.
  const knocks = await Promise.all(addresses.map(knockAt));
  const words = served.map(({ address, leaseMs }) => `${address}/24=${leaseMs}`).join(' ');
  await guest.ok(`node ${CONTRACT}/serve-address.ts eth3 ${words} > /lab/served.log 2>&1 &`);
  await until(
    () => knocks.every((answers) => answers.length > 5),
    { what: 'each address answers', limitMs: 60_000 },
    () => readFileSync(join(guest.share, 'served.log'), 'utf8'),
  );
  guest.freeze();
  const frozenMs = clock.now();
  await clock.after(16_000, AbortSignal.timeout(60_000));
  const thawedMs = clock.now();
  guest.thaw();
  await guest.ok('true');
  await clock.after(2_000, AbortSignal.timeout(60_000));
  return knocks.map((answers) => ({
    // An answer may still have been on its way.
    whileFrozen: answers.filter((at) => at > frozenMs + 100 && at < thawedMs),
    lastAfterThawMs: Math.max(0, ...answers.map((at) => at - thawedMs)),
  }));
}

/** Returns the times of the answers, a list that grows until the test ends. */
async function knockAt(address: string): Promise<readonly number[]> {
  // Only what the guest answers counts, not when a neighbour would ask again for its MAC.
  const device = /dev (\S+)/.exec(await lab.client.run(['ip', 'route', 'get', address]))?.[1];
  const entry = [address, 'lladdr', guestMac(1, 3), 'dev', device ?? '', 'nud', 'permanent'];
  await lab.client.run(['ip', 'neigh', 'replace', ...entry]);
  const knocking = lab.client.spawn([process.execPath, KNOCK, address]);
  onTestFinished(() => void knocking.kill('SIGKILL'));
  const answers: number[] = [];
  createInterface({ input: knocking.stdout }).on('line', (line) => answers.push(Number(line)));
  return answers;
}
