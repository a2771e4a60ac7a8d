/** The disk agent and a volume's disk on a virtual clock, while paths pause, are busy, or fail. */

import { describe, expect, it } from 'vitest';
import { callAgent } from '../../../src/daemon/owner/io/call-agent.ts';
import { DEFAULT_TARGET } from '../../../src/demo/disk/commands.ts';
import { EmulatedTarget } from '../../../src/demo/disk/target.ts';
import { execute } from '../../../src/demo/disk/verbs.ts';
import { MultipathDisk } from '../../../src/fencing/devices/multipath/multipath-disk.ts';
import type { PathCommands } from '../../../src/fencing/devices/real-disk.ts';
import { isAnswered, type PrStatus } from '../../../src/fencing/fence-device.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import {
  createDiskAgent,
  type DiskAgentOptions,
} from '../../../src/resources/storage/disk/agent.ts';
import { SharedDisk } from '../../../src/resources/storage/shared-disk.ts';
import { named } from '../../fencing/devices/named.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { contextOf, resource } from '../support/definitions.ts';

const DISK = resource(
  'disk',
  { device: 'emulated:/target#0', 'reservation-type': 5 },
  { startTimeoutMs: 15_000, monitorIntervalMs: 2_000, monitorTimeoutMs: 4_000 },
);
const VIEW = { clusterId: 'lab', self: { node: 1, epoch: 1 }, members: [], lastEpoch: 1 };
const { signal } = new AbortController();

/** `hang`: the command waits for the end of the trouble. Otherwise the path gives this answer at once. */
type Trouble = 'hang' | Extract<PrStatus, 'busy' | 'timeout' | 'path-lost'>;

class Storage {
  readonly clock = new VirtualClock();
  readonly target = new EmulatedTarget({ ...DEFAULT_TARGET, identity: 'naa.1' });
  readonly options: DiskAgentOptions;
  readonly agent;
  readonly told: string[] = [];
  readonly opened: string[] = [];
  commandMs = 0;
  beforeCommand: (kind: string) => void = () => {};
  readonly #paths: readonly string[];
  readonly #troubles = new Map<string, { trouble: Trouble; untilMs: number }>();

  constructor(...paths: readonly string[]) {
    const { clock } = this;
    this.#paths = paths;
    const open = async () => {
      const members = async () => paths;
      const disk = new MultipathDisk({
        clock,
        members,
        identity: 'naa.1',
        open: async (path) => this.#open(path),
      });
      return Object.assign(disk, { blockDevices: null, probe: async () => ({ durationMs: 0 }) });
    };
    this.options = { initiator: 'node1', clock, open };
    this.agent = createDiskAgent(this.options);
  }

  get registered(): string {
    return [...this.target.inspect().registrations.keys()].sort().join();
  }

  /** The paths return 300 ms apart, as sessions that log in again. */
  strike(trouble: Trouble, forMs: number, paths = this.#paths): void {
    for (const [at, path] of paths.entries()) {
      this.#troubles.set(path, { trouble, untilMs: this.clock.now() + forMs + 300 * at });
    }
  }

  /** Calls the agent as the node does, with a deadline that `progress` moves. */
  call(verb: 'start' | 'prepare' | 'monitor' | 'preflight') {
    const ports = { clock: this.clock, agents: new Map([['disk', this.agent]]) };
    const timeoutMs = verb === 'monitor' ? DISK.monitorTimeoutMs : DISK.startTimeoutMs;
    return this.timed(
      callAgent(ports, {
        type: 'disk',
        timeoutMs,
        outer: signal,
        work: (agent, signal, renew) =>
          agent[verb](DISK, {
            ...contextOf({ signal }),
            progress: ({ withinMs, detail }) => {
              renew(withinMs);
              if (detail) this.told.push(detail);
            },
          }),
      }),
    );
  }

  async timed(work: Promise<Outcome>) {
    const beganMs = this.clock.now();
    let tookMs = Infinity;
    void work.then(() => {
      tookMs = this.clock.now() - beganMs;
    });
    expect(await this.clock.until(() => tookMs < Infinity, 200_000, 100)).toBe(true);
    return { ...(await work), tookMs };
  }

  #open(path: string): PathCommands {
    this.opened.push(path);
    const arrive = async (): Promise<PrStatus> => {
      const { trouble, untilMs = 0 } = this.#troubles.get(path) ?? {};
      const leftMs = Math.max(0, untilMs - this.clock.now());
      if (leftMs > 0 && trouble !== undefined && trouble !== 'hang') return trouble;
      if (leftMs + this.commandMs > 0) await this.clock.after(leftMs + this.commandMs);
      return 'good';
    };
    return {
      identity: async () => (isAnswered(await arrive(), path) ? named('naa.1') : null),
      capabilities: async () =>
        isAnswered(await arrive(), path) ? this.target.capabilities() : null,
      close: async () => {},
      execute: async (command) => {
        this.beforeCommand(command.kind);
        const kind = await arrive();
        return kind === 'good' ? execute(this.target, path, command) : { kind, path };
      },
    };
  }
}

const SLOW = ['hang', 'busy', 'timeout'] as const;
const CASES = SLOW.flatMap((trouble) => [
  [trouble, ['a']] as const,
  [trouble, ['a', 'b']] as const,
]);

describe.each(CASES)('while all paths pause (%s, %j)', (trouble, paths) => {
  it('the owner finds the disk slow, and well at once afterwards', async () => {
    const storage = new Storage(...paths);
    await storage.call('start');
    storage.strike(trouble, 60_000);
    for (let look = 0; look < 18; look += 1) {
      expect(await storage.call('monitor')).toMatchObject({ status: 1, code: 'DISK_SLOW' });
    }
    expect((await storage.call('monitor')).code).not.toBe('DISK_PATHS_LOST');
    expect(await storage.call('monitor')).toMatchObject({ status: 0, tookMs: 0 });
  });

  it.each(['read-keys', 'register', 'reserve', 'synchronize-cache'])(
    'a takeover that meets the pause at %s ends after it, on every path',
    async (command) => {
      const storage = new Storage(...paths);
      storage.beforeCommand = (kind) => {
        if (kind !== command) return;
        storage.beforeCommand = () => {};
        storage.strike(trouble, 60_000);
      };
      const { status, tookMs } = await storage.call('start');
      expect([status, Math.floor(tookMs / 1_000)]).toEqual([0, 60]);
      expect([storage.registered, storage.told]).toEqual([paths.join(), ['waiting for the disk']]);
    },
  );

  it('a preparation waits, and opens no path a second time', async () => {
    const storage = new Storage(...paths);
    storage.strike(trouble, 60_000);
    expect((await storage.call('prepare')).status).toBe(0);
    expect(storage.opened).toEqual(paths);
  });

  it('a member of a volume only warns, a standby is ineligible, and a fence ends after the pause', async () => {
    const storage = new Storage(...paths);
    const disk = new SharedDisk(DISK, storage.options);
    await storage.timed(disk.join(VIEW, signal));
    storage.strike(trouble, 60_000);
    const slow = { code: 'DISK_SLOW' };
    expect(await storage.timed(disk.defend(VIEW, signal))).toMatchObject({ status: 190, ...slow });
    expect(await storage.timed(disk.preflight('lab', signal))).toMatchObject({
      status: 1,
      ...slow,
    });
    expect((await storage.timed(disk.fence(VIEW, signal))).status).toBe(0);
    expect(storage.opened).toEqual(paths);
  });
});

it('a takeover succeeds on every path although each command takes three seconds', async () => {
  const storage = new Storage('a', 'b');
  storage.commandMs = 3_000;
  expect([(await storage.call('start')).status, storage.registered]).toEqual([0, 'a,b']);
});

it('a takeover fails when the pause does not end', async () => {
  const storage = new Storage('a');
  storage.strike('hang', 100_000);
  expect(await storage.call('start')).toMatchObject({ status: 1, tookMs: 75_000 });
});

it.each(SLOW)('slow paths beside one that answers cost one wait together (%s)', async (trouble) => {
  const storage = new Storage('a', 'b', 'c');
  storage.strike(trouble, 100_000, ['a', 'b']);
  const { status, tookMs } = await storage.call('start');
  expect([status, storage.registered]).toEqual([0, 'c']);
  expect(tookMs).toBeLessThanOrEqual(3_000);
  const degraded = { status: 190, code: 'DISK_PATH_LOST', detail: 'a, b' };
  const watching = new AbortController();
  storage.agent.watch(DISK, contextOf({ signal: watching.signal }), () => {});
  for (let look = 0; look < 5; look += 1) {
    await storage.clock.advance(2_100);
    expect(await storage.call('monitor')).toMatchObject(degraded);
  }
  watching.abort();
});

it('the watch defends the disk only while the monitor does not', async () => {
  const storage = new Storage('a');
  await storage.call('start');
  let commands = 0;
  storage.beforeCommand = () => {
    commands += 1;
  };
  await storage.call('monitor');
  const ofOneDefence = commands;
  expect(ofOneDefence).toBeGreaterThan(0);
  const watching = new AbortController();
  storage.agent.watch(DISK, contextOf({ signal: watching.signal }), () => {});
  for (let look = 0; look < 5; look += 1) {
    await storage.clock.advance(1_700);
    await storage.call('monitor');
  }
  expect(commands).toBe(6 * ofOneDefence);
  await storage.clock.advance(4_500);
  expect(commands).toBe(8 * ofOneDefence);
  watching.abort();
});

it('paths that have failed are reported at once, but only if none may still answer', async () => {
  const storage = new Storage('a', 'b');
  await storage.call('start');
  storage.strike('path-lost', 100_000);
  expect(await storage.call('monitor')).toMatchObject({ code: 'DISK_PATHS_LOST', tookMs: 0 });
  storage.strike('timeout', 100_000, ['b']);
  expect((await storage.call('monitor')).code).toBe('DISK_SLOW');
});

it('a path that loses the answer to each change is slow, not lost', async () => {
  const storage = new Storage('a', 'b');
  await storage.call('start');
  storage.beforeCommand = (kind) => storage.strike('timeout', kind === 'register' ? 1 : -1_000);
  expect((await storage.call('monitor')).code).toBe('DISK_SLOW');
});

it.each(['start', 'preflight'] as const)('%s fails at once without any path', async (verb) => {
  const storage = new Storage('a', 'b');
  storage.strike('path-lost', 100_000);
  expect(await storage.call(verb)).toMatchObject({ code: 'DISK_PATHS_LOST', tookMs: 0 });
});
