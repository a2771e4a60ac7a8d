import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { guardianArgv } from '../../../src/lease/guardian/argv.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { liveAddressesIn } from '../../../src/linux/network/filter-listing.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import type { LongLived } from '../../../src/linux/process/long-lived.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { until } from '../../tools/until.ts';
import {
  destroy,
  Ear,
  GuardianProcess,
  killing,
  register,
  startVictim,
} from './support/guardian-process.ts';

let victim: LongLived;
let ear: Ear;
const guardians: GuardianProcess[] = [];

async function startGuardian(options?: { readonly ownNetwork: boolean }): Promise<GuardianProcess> {
  const guardian = await GuardianProcess.start(options);
  guardians.push(guardian);
  return guardian;
}

beforeEach(async () => {
  victim = await startVictim();
  ear = new Ear();
  await ear.open();
});

afterEach(async () => {
  for (const guardian of guardians.splice(0)) await guardian.destroy();
  await destroy(victim);
  ear.close();
});

describe('a guardian that is to feed a watchdog', () => {
  it.each([
    ['which is not there', '/dev/no-such-watchdog', 'WATCHDOG_FAILED'],
    ['which is none', '/dev/null', 'WDIOC_GETSUPPORT'],
  ])('%s does not start, and says why', async (_, device, word) => {
    const argv = guardianArgv({ clusterId: 'c', watchdog: { device, timeoutMs: 10_000 } });
    const [file = '', ...args] = argv;
    const { status, stdout, stderr } = spawnSync(file, args, { encoding: 'utf8', timeout: 25_000 });
    expect({ status, stdout }).toEqual({ status: 69, stdout: '' });
    expect(stderr).toContain(word);
  });
});

describe('the guardian process', () => {
  it('when the daemon and its whole process group are killed, tears down and publishes', async () => {
    const message = register({ teardown: [killing(victim)], publishTo: [ear.address] });
    const daemon = spawn(
      process.execPath,
      [fileURLToPath(new URL('support/parent.ts', import.meta.url)), JSON.stringify(message)],
      { detached: true, stdio: ['ignore', 'pipe', 'inherit'] },
    );
    const [pid] = await once(daemon.stdout, 'data');
    expect(isAlive(victim.mark.pid)).toBe(true);
    process.kill(-(daemon.pid ?? Number.NaN), 'SIGKILL');
    await until(() => !isAlive(victim.mark.pid), { what: 'the victim is down' });
    await until(() => ear.heard.length > 0, { what: 'the proof is heard' });
    expect(ear.heard[0]).toEqual({
      kind: 'torn-down',
      clusterId: 'test-cluster',
      group: 'db',
      epoch: 7,
      secret: 's3cret',
    });
    await until(() => !isAlive(Number(pid)), { what: 'the guardian has ended' });
  });

  it('when the deadline passes under a daemon that hangs, tears down and publishes', async () => {
    const guardian = await startGuardian();
    const downByMs = monotonicClock.now() + 700;
    guardian.grant({ downByMs, teardown: [killing(victim)], publishTo: [ear.address] });
    await guardian.registered(1);
    await until(() => !isAlive(victim.mark.pid), { what: 'the victim is down' });
    expect(monotonicClock.now()).toBeGreaterThanOrEqual(downByMs);
    await until(() => guardian.has({ kind: 'torn-down', epoch: 7 }), {
      what: 'the daemon is told',
    });
    await until(() => ear.heard.length > 2, { what: 'the proof is repeated' });
  });

  it('a deadline that was renewed in time passes without harm', async () => {
    const guardian = await startGuardian();
    const firstMs = monotonicClock.now() + 1_500;
    guardian.grant({ downByMs: firstMs, teardown: [killing(victim)] });
    await guardian.registered(1);
    guardian.grant({ requestId: 2, teardown: [killing(victim)] });
    await guardian.registered(2);
    await until(() => monotonicClock.now() > firstMs + 200);
    expect(isAlive(victim.mark.pid)).toBe(true);
    expect(guardian.has({ kind: 'torn-down' })).toBe(false);
  });

  it('unregistered, it harms nobody when the pipe closes', async () => {
    const guardian = await startGuardian();
    guardian.grant({ teardown: [killing(victim)], publishTo: [ear.address] });
    await guardian.registered(1);
    guardian.send({ kind: 'unregister', group: 'db', epoch: 7 });
    guardian.closePipe();
    expect(await guardian.ended).toEqual({ status: 0, signal: null });
    expect(isAlive(victim.mark.pid)).toBe(true);
    expect(ear.heard).toEqual([]);
  });

  it.each([
    ['words that are no message', 'garbage\n'],
    ['a message of a kind that it does not know', '{"kind":"bribe","requestId":1}\n'],
    ['a line without end', 'x'.repeat(2_000_000)],
  ])('%s on the pipe: says so, and takes the daemon for dead', async (_, text) => {
    const guardian = await startGuardian();
    guardian.grant({ teardown: [killing(victim)] });
    await guardian.registered(1);
    guardian.write(text);
    expect(await guardian.ended).toEqual({ status: 70, signal: null });
    expect(guardian.errors).toContain('PIPE_GARBLED');
    expect(isAlive(victim.mark.pid)).toBe(false);
  });

  it('is not impressed by the signals that stop a service', async () => {
    const guardian = await startGuardian();
    guardian.grant({ teardown: [killing(victim)] });
    await guardian.registered(1);
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const)
      process.kill(guardian.pid, signal);
    await until(() => guardian.errors.includes('ignores SIGHUP'), { what: 'it says so' });
    guardian.grant({ requestId: 2, teardown: [killing(victim)] });
    await guardian.registered(2);
    expect(isAlive(victim.mark.pid)).toBe(true);
  });

  it('stopped over its deadline, leaves up what was renewed meanwhile', async () => {
    const guardian = await startGuardian();
    const downByMs = monotonicClock.now() + 1_500;
    guardian.grant({ downByMs, teardown: [killing(victim)] });
    await guardian.registered(1);
    process.kill(guardian.pid, 'SIGSTOP');
    guardian.grant({ requestId: 2, teardown: [killing(victim)] });
    await until(() => monotonicClock.now() > downByMs + 10);
    process.kill(guardian.pid, 'SIGCONT');
    await guardian.registered(2);
    expect(isAlive(victim.mark.pid)).toBe(true);
  });

  it('stopped over its deadline, does not believe what is queued and has run out as well', async () => {
    const guardian = await startGuardian();
    const downByMs = monotonicClock.now() + 1_500;
    guardian.grant({ downByMs, teardown: [killing(victim)] });
    await guardian.registered(1);
    process.kill(guardian.pid, 'SIGSTOP');
    guardian.grant({ requestId: 2, downByMs: downByMs + 5, teardown: [killing(victim)] });
    await until(() => monotonicClock.now() > downByMs + 10);
    expect(isAlive(victim.mark.pid)).toBe(true);
    process.kill(guardian.pid, 'SIGCONT');
    await until(() => !isAlive(victim.mark.pid), { what: 'the victim is down' });
    await until(() => guardian.has({ kind: 'torn-down' }), { what: 'the daemon is told' });
    expect(guardian.has({ kind: 'renewed', requestId: 2 })).toBe(false);
  });

  it('kills nobody who was given the pid of a process that ended', async () => {
    const guardian = await startGuardian();
    const { pid, startTicks } = victim.mark;
    const stale = { kind: 'kill-process-group', pid, startTicks: startTicks - 1 } as const;
    guardian.grant({ teardown: [stale], publishTo: [ear.address] });
    await guardian.registered(1);
    guardian.closePipe();
    expect(await guardian.ended).toEqual({ status: 0, signal: null });
    expect(isAlive(victim.mark.pid)).toBe(true);
    expect(ear.heard.length).toBeGreaterThan(0);
  });

  it('stopped, it cannot keep an address alive: the kernel lets it fall silent', async () => {
    await requireKernel('namespaces', 'nf_tables');
    const guardian = await startGuardian({ ownNetwork: true });
    const filter = new PacketFilter({ clusterId: 'test-cluster', clock: monotonicClock });
    const isLive = () => {
      const argv = ['-t', String(guardian.pid), '--net', 'nft', `list table inet ${filter.table}`];
      const { stdout } = spawnSync('nsenter', argv, { encoding: 'utf8', timeout: 20_000 });
      return (liveAddressesIn(stdout, 0).get('192.0.2.9') ?? 0) > 0;
    };
    let serveUntilMs = 0;
    // On a busy machine the filter gives up opening an address; the daemon then asks again, as here.
    for (let requestId = 1; serveUntilMs === 0 || !isLive(); requestId += 1) {
      serveUntilMs = monotonicClock.now() + 4_000;
      guardian.grant({ requestId, serveUntilMs, addresses: ['192.0.2.9/24'] });
      await guardian.registered(requestId);
    }
    process.kill(guardian.pid, 'SIGSTOP');
    await until(() => !isLive(), { what: 'the address is silent' });
    // Early is safe, and a busy machine may correct by some milliseconds; at once would be wrong.
    expect(monotonicClock.now()).toBeGreaterThan(serveUntilMs - 1_000);
    process.kill(guardian.pid, 'SIGCONT');
  });
});
