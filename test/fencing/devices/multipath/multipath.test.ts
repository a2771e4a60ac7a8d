/**
 * A map whose paths come and go: the contract through it, each path registered and verified by a
 * takeover, and nothing gained by a live mount.
 */

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_TARGET } from '../../../../src/demo/disk/commands.ts';
import { EmulatedTarget } from '../../../../src/demo/disk/target.ts';
import { execute, word } from '../../../../src/demo/disk/verbs.ts';
import { MultipathDisk } from '../../../../src/fencing/devices/multipath/multipath-disk.ts';
import type { PathCommands } from '../../../../src/fencing/devices/real-disk.ts';
import { Fence, type Held } from '../../../../src/fencing/fence.ts';
import {
  type FenceDevice,
  isAnswered,
  type ReturnedPath,
} from '../../../../src/fencing/fence-device.ts';
import { packKey } from '../../../../src/fencing/protocol/key.ts';
import { monotonicClock } from '../../../../src/linux/clock.ts';
import { multipathAbove, multipathMembers } from '../../../../src/linux/disk/block-device.ts';
import { checkKeys } from '../../../../src/resources/storage/disk/outcomes.ts';
import { contextOf } from '../../../resources/support/definitions.ts';
import {
  ask,
  blank,
  FENCE_DEVICE_CONTRACT,
  type FenceLab,
} from '../../../tools/contract/fence-device.ts';
import { Pausable } from '../../pausable.ts';
import { named } from '../named.ts';

const IDENTITY = 'naa.1';
const calm = new AbortController().signal;
const key = (epoch: number, node: number) => packKey({ tag: 7, node, epoch });

/** The machine room: which paths a node's map has, and which of them answer. */
class Room {
  readonly target = new EmulatedTarget({ ...DEFAULT_TARGET, identity: IDENTITY });
  readonly maps: Record<string, string[]> = { n1: ['sda', 'sdb'], n2: ['sdc', 'sdd'] };
  readonly dead = new Set<string>();
  readonly busy = new Set<string>();
  /** Paths that a node has beside its map. */
  readonly outside: Record<string, string[]> = {};
  /** A new login of a path is another nexus under the old name. */
  readonly logins = new Map<string, number>();
  identities: Record<string, string | null> = {};
  /** All paths of n1. */
  readonly cable = new Pausable();
  opened: string[] = [];
  nowMs = 0;

  device(node: string, identity: string | null = IDENTITY): FenceDevice {
    const disk = new MultipathDisk({
      members: async () => this.maps[node] ?? [],
      open: async (path) => this.#open(node, path),
      identity,
      clock: { now: () => this.nowMs, after: (ms, signal) => monotonicClock.after(ms, signal) },
      returned: async () => (this.outside[node] ?? []).map((path) => this.#returned(node, path)),
    });
    return {
      identity: (signal) => disk.identity(signal),
      paths: () => disk.paths(),
      livePaths: () => disk.livePaths(),
      returnedPaths: (signal) => disk.returnedPaths(signal),
      execute: (command, signal) => disk.execute(command, signal),
      capabilities: (signal) => disk.capabilities(signal),
      probe: (signal) => disk.identity(signal).then(() => ({ durationMs: 0 })),
    };
  }

  nexus(node: string, path: string): string {
    return `${node}:${path}:${this.logins.get(path) ?? 0}`;
  }

  write(node: string, path: string): string {
    for (;;) {
      const task = this.target.submitWrite(this.nexus(node, path), 1, node);
      if (typeof task === 'object' && 'id' in task) {
        return this.target.completeWrite(task.id) ? 'good' : 'aborted';
      }
      if (word(task) !== 'unit-attention') return word(task);
    }
  }

  #returned(node: string, path: string): ReturnedPath {
    const join = async () => {
      this.outside[node] = (this.outside[node] ?? []).filter((other) => other !== path);
      this.maps[node]?.push(path);
    };
    return { path, join, letGo: async () => {} };
  }

  #open(node: string, path: string): PathCommands {
    this.opened.push(path);
    // As an open device file does, it stays with the login that it was opened under.
    const nexus = this.nexus(node, path);
    const arrive = async () => {
      if (node === 'n1') await this.cable.passed();
      if (this.busy.has(path)) return 'busy';
      const isCut = node === 'n1' && this.cable.isLost;
      return isCut || this.dead.has(path) || nexus !== this.nexus(node, path)
        ? 'path-lost'
        : 'good';
    };
    return {
      execute: async (command) => {
        const kind = await arrive();
        return kind === 'good' ? execute(this.target, nexus, command) : { kind, path };
      },
      identity: async () =>
        isAnswered(await arrive(), path) ? named(this.identities[path] ?? IDENTITY) : null,
      capabilities: async () =>
        isAnswered(await arrive(), path) ? this.target.capabilities() : null,
      close: async () => {},
    };
  }
}

let room: Room;
const fence = new Fence({ clock: monotonicClock });

beforeEach(() => {
  room = new Room();
});

async function take(device: FenceDevice, epoch: number, node = 1): Promise<Held> {
  const taken = await fence.takeOver({
    device,
    identity: IDENTITY,
    key: key(epoch, node),
    type: 5,
    predecessorFenced: epoch > 1,
    lastEpoch: 9,
    volatileReservations: false,
    acceptLateWrites: false,
    signal: calm,
  });
  if (!taken.ok) throw new Error(JSON.stringify(taken.error));
  return taken.value;
}

it('a path that was slow gets no change if it leads to another disk than the others', async () => {
  const device = room.device('n1', null);
  room.identities = { sdb: 'naa.2' };
  room.busy.add('sdb');
  expect(await device.identity(calm)).toBe(IDENTITY);
  room.busy.clear();
  const register = { kind: 'register', path: 'sdb', current: 0n, key: 1n, aptpl: true } as const;
  await expect(device.execute(register, calm)).rejects.toMatchObject({
    code: 'DISK_IDENTITY_MISMATCH',
  });
});

describe('the contract through a map', () => {
  it.each(FENCE_DEVICE_CONTRACT)('$name', async ({ run }) => {
    const lab: FenceLab = {
      a: room.device('n1'),
      b: room.device('n2'),
      strike: (fault) => room.cable.strike(fault),
      write: async (who) => {
        return room.write(who === 'a' ? 'n1' : 'n2', who === 'a' ? 'sda' : 'sdc') === 'good'
          ? 'good'
          : 'reservation-conflict';
      },
    };
    await blank(lab);
    await run(lab);
  });
});

describe('a takeover', () => {
  it('registers and verifies every path; the old owner writes on none (pain 6: keys and multipath)', async () => {
    await take(room.device('n1'), 1);
    expect(['sda', 'sdb'].map((path) => room.write('n1', path))).toEqual(['good', 'good']);
    const held = await take(room.device('n2'), 2, 2);
    expect(held.paths).toEqual(['sdc', 'sdd']);
    expect(['sdc', 'sdd'].map((path) => room.write('n2', path))).toEqual(['good', 'good']);
    const late = ['sda', 'sdb'].map((path) => room.write('n1', path));
    expect(late).toEqual(['reservation-conflict', 'reservation-conflict']);
  });

  it('leaves out a path that does not answer', async () => {
    room.dead.add('sdb');
    expect((await take(room.device('n1'), 1)).paths).toEqual(['sda']);
  });

  it('of a map whose paths are two disks sends nothing', async () => {
    room.identities = { sdb: 'naa.2' };
    await expect(take(room.device('n1'), 1)).rejects.toThrow('DISK_IDENTITY_MISMATCH');
    expect(room.target.inspect().registrations.size).toBe(0);
  });

  it('of a map without paths says so', async () => {
    room.maps['n1'] = [];
    await expect(take(room.device('n1'), 1)).rejects.toThrow('DISK_PATHS_LOST');
  });
});

describe('an owner whose paths come and go', () => {
  const defend = (device: FenceDevice, held: Held) => {
    return fence.defend({ device, held, signal: calm });
  };

  it('goes on with one, and welcomes the other back: it kept its registration', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.maps['n1'] = ['sdb'];
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: ['sda'] });
    room.maps['n1'] = ['sda', 'sdb'];
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: [] });
    expect(room.write('n1', 'sda')).toBe('good');
  });

  it('goes on while a path is in the map and does not answer', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.dead.add('sda');
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: ['sda'] });
    room.dead.clear();
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: [] });
  });

  it('stops when a path is back by a new login, and gains nothing (pain 5: the key is gone)', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.logins.set('sda', 1);
    // The first look finds that the old login is gone; the path is then opened again.
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: ['sda'] });
    expect(await defend(device, held)).toEqual({ kind: 'registration-lost', path: 'sda' });
    expect(room.write('n1', 'sda')).toBe('reservation-conflict');
    expect(room.target.inspect().registrations.has(room.nexus('n1', 'sda'))).toBe(false);
  });

  it('leaves a standby eligible until its last path is lost', async () => {
    const context = { ...contextOf(), tag: 1 };
    room.dead.add('sda');
    expect(await checkKeys(room.device('n1'), context)).toBeNull();
    room.dead.add('sdb');
    await expect(checkKeys(room.device('n1'), context)).rejects.toMatchObject({
      code: 'DISK_PATHS_LOST',
    });
  });

  it('keeps a path out that was silent during the takeover, and admits it later', async () => {
    const gate = {
      close: async (paths: readonly string[]) => {
        room.outside['n1'] = [...paths];
        room.maps['n1'] = ['sda', 'sdb'].filter((path) => !paths.includes(path));
      },
      open: async () => {},
      waiting: () => room.outside['n1'] ?? [],
    };
    const device = { ...room.device('n1'), gate };
    room.dead.add('sdb');
    const held = await take(device, 1);
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: ['sdb'] });
    room.dead.clear();
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: [] });
    expect(room.write('n1', 'sdb')).toBe('good');
    // The admitted path is the only witness for the next one.
    room.dead.add('sda');
    room.outside['n1'] = ['sde'];
    await defend(device, held);
    expect(room.write('n1', 'sde')).toBe('good');
  });

  it('stops when multipathd adds a path that no takeover registered, and gains nothing', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.maps['n1'] = ['sda', 'sdb', 'sde'];
    expect(await defend(device, held)).toEqual({ kind: 'registration-lost', path: 'sde' });
    expect(room.write('n1', 'sde')).toBe('reservation-conflict');
    // Under the next epoch it is registered like the others.
    expect((await take(device, 2)).paths).toEqual(['sda', 'sdb', 'sde']);
    expect(room.write('n1', 'sde')).toBe('good');
  });

  it('without the look at live paths such a path would not be noticed (negative control)', async () => {
    const { livePaths: _, ...blind } = room.device('n1');
    const held = await take(blind, 1);
    room.maps['n1'] = ['sda', 'sdb', 'sde'];
    expect(await defend(blind, held)).toMatchObject({ kind: 'mine' });
    expect(room.write('n1', 'sde')).toBe('reservation-conflict');
  });

  it('registers a path beside the map, then takes it in, and serves on', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.outside['n1'] = ['sde'];
    expect(room.write('n1', 'sde')).toBe('reservation-conflict');
    expect(await defend(device, held)).toMatchObject({ kind: 'mine' });
    expect(room.maps['n1']).toEqual(['sda', 'sdb', 'sde']);
    expect(room.write('n1', 'sde')).toBe('good');
    // From then on it is looked at like the others.
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: [] });
    await take(room.device('n2'), 2, 2);
    expect(room.write('n1', 'sde')).toBe('reservation-conflict');
  });

  it('does not miss a path for which another one has come', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.maps['n1'] = ['sda'];
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: ['sdb'] });
    room.outside['n1'] = ['sde'];
    await defend(device, held);
    expect(room.maps['n1']).toEqual(['sda', 'sde']);
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: [] });
    room.dead.add('sda');
    expect(await defend(device, held)).toMatchObject({ kind: 'mine', silent: ['sda'] });
  });

  it('takes no path in when it was fenced meanwhile, or the path does not answer', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.outside['n1'] = ['sde'];
    room.dead.add('sde');
    expect(await defend(device, held)).toMatchObject({ kind: 'mine' });
    expect(room.maps['n1']).toEqual(['sda', 'sdb']);
    room.dead.clear();
    await take(room.device('n2'), 2, 2);
    expect(await defend(device, held)).toMatchObject({ kind: 'fenced' });
    expect(room.maps['n1']).toEqual(['sda', 'sdb']);
    expect(room.write('n1', 'sde')).toBe('reservation-conflict');
    expect(room.target.inspect().registrations.has(room.nexus('n1', 'sde'))).toBe(false);
  });

  it('is fenced on all of them at once', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    await take(room.device('n2'), 2, 2);
    expect(await defend(device, held)).toMatchObject({ kind: 'fenced', by: key(2, 2) });
  });

  it('does not know anything when all are gone', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.maps['n1'] = [];
    expect(await defend(device, held)).toEqual({ kind: 'unreachable' });
  });

  it('only waits when all are gone and the map queues its writes', async () => {
    const device = { ...room.device('n1'), queuesWrites: async () => true };
    const held = await take(device, 1);
    room.maps['n1'] = [];
    expect(await defend(device, held)).toEqual({ kind: 'slow' });
  });

  it('asks nothing of a name that leads to another disk', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    room.identities = { sda: 'naa.2' };
    // What a path said is believed for the length of a conversation (`real-disk.test.ts`): this is the next one.
    room.nowMs += 100;
    await expect(defend(device, held)).rejects.toMatchObject({ code: 'DISK_IDENTITY_MISMATCH' });
  });

  it('opens each path once', async () => {
    const device = room.device('n1');
    const held = await take(device, 1);
    await defend(device, held);
    await ask(device, { kind: 'read-keys' });
    expect(room.opened).toEqual(['sda', 'sdb']);
  });
});

describe('sysfs', () => {
  it('tells a multipath map from others, and a path from the map above it', async () => {
    const root = await mkdtemp(join(tmpdir(), 'holdfast-sysfs-'));
    const make = (...paths: string[]) => {
      return Promise.all(paths.map((path) => mkdir(join(root, path), { recursive: true })));
    };
    try {
      await make('dm-0/dm', 'dm-0/slaves/sdb', 'dm-0/slaves/sda', 'dm-1/dm', 'dm-1/slaves/sdc');
      await make('sda/holders/dm-0', 'sdc/holders/dm-1', 'sdd');
      await writeFile(join(root, 'dm-0/dm/uuid'), 'mpath-36001405\n');
      await writeFile(join(root, 'dm-1/dm/uuid'), 'LVM-abc\n');
      expect(await multipathMembers({ name: 'dm-0' }, root)).toEqual(['/dev/sda', '/dev/sdb']);
      expect(await multipathMembers({ name: 'dm-1' }, root)).toBeNull();
      expect(await multipathMembers({ name: 'sda' }, root)).toBeNull();
      expect(await multipathAbove({ name: 'sda' }, root)).toBe('/dev/dm-0');
      expect(await multipathAbove({ name: 'sdc' }, root)).toBeNull();
      expect(await multipathAbove({ name: 'sdd' }, root)).toBeNull();
    } finally {
      await rm(root, { recursive: true });
    }
  });
});
