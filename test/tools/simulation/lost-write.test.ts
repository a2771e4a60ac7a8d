/** Does a record count as acknowledged if a starting application reads it from the cache, and the disk lacks it? */
import { expect, it, onTestFinished, vi } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { OK } from '../../../src/resources/agent.ts';
import { ApplicationAgent, FilesystemAgent } from './agents.ts';
import { ScenarioCluster } from './scenario-cluster.ts';

const START_MS = 100;

async function served() {
  const cluster = new ScenarioCluster({ nodes: 3 });
  onTestFinished(() => cluster.end());
  cluster.start();
  await cluster.clock.advance(2_000);
  const owner = cluster.machine('node1');
  const kernel = assertDefined(owner.kernel, 'the kernel');
  const mount = assertDefined(kernel.mounts.get('g'), 'the mount');
  const application = () => assertDefined(kernel.applications.get('g/app'), 'the application');
  owner.illness.startDelayMs = START_MS;

  /** Another process writes, and hears of the error. So a process that opens the file later hears nothing. */
  async function loseAWrite(): Promise<void> {
    const synced = vi.fn();
    cluster.san.path('node1', 'a').failWrites = 1;
    mount.append('lost');
    mount.sync(mount.openFile(), synced);
    await cluster.clock.advance(START_MS / 4);
    expect(synced).toHaveBeenCalledWith(false);
  }

  async function beginRestart(): Promise<void> {
    const start = vi.spyOn(ApplicationAgent.prototype, 'start');
    onTestFinished(() => start.mockRestore());
    application().kill('exited');
    await cluster.clock.advance(1.25 * START_MS);
    expect([start.mock.calls.length, application().isAlive]).toEqual([1, false]);
  }

  async function rulesBrokenByFailover(): Promise<readonly string[]> {
    await cluster.clock.advance(START_MS);
    expect([application().isRunning, mount.records.includes('lost')]).toEqual([true, true]);
    owner.powerOff();
    await cluster.clock.advance(2_000);
    expect(cluster.serving()).not.toBeNull();
    return cluster.violations.map(({ rule }) => rule);
  }

  return { mount, loseAWrite, beginRestart, rulesBrokenByFailover };
}

/** The daemon proves a mount by starting its file system again. */
function blindTheProof(): void {
  const { start } = FilesystemAgent.prototype;
  const spy = vi.spyOn(FilesystemAgent.prototype, 'start');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: FilesystemAgent, ...call) {
    await start.apply(this, call);
    return OK;
  });
}

it('a write that is lost during a start does not count', async () => {
  const { loseAWrite, beginRestart, rulesBrokenByFailover } = await served();
  await beginRestart();
  await loseAWrite();
  expect(await rulesBrokenByFailover()).toEqual([]);
});

it('control: a write that was lost before the start, and that the proof has missed, counts', async () => {
  const { mount, loseAWrite, beginRestart, rulesBrokenByFailover } = await served();
  blindTheProof();
  await loseAWrite();
  expect(mount.lostWrites).toBeGreaterThan(0);
  await beginRestart();
  expect(await rulesBrokenByFailover()).toEqual(['no acknowledged record is lost']);
});
