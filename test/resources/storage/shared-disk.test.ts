/** Members of a volume on the emulated target, through a multipath map. Races: test/fencing/sharing. */

import { beforeEach, expect, it } from 'vitest';
import { DEFAULT_TARGET, type TargetOptions } from '../../../src/demo/disk/commands.ts';
import { EmulatedTarget } from '../../../src/demo/disk/target.ts';
import { execute } from '../../../src/demo/disk/verbs.ts';
import { MultipathDisk } from '../../../src/fencing/devices/multipath/multipath-disk.ts';
import { IdleProof } from '../../../src/fencing/idle-proof.ts';
import { failure, success } from '../../../src/lib/result.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { SharedDisk } from '../../../src/resources/storage/shared-disk.ts';
import { named } from '../../fencing/devices/named.ts';
import { aVolume } from '../../volume/a-volume.ts';

const { signal } = new AbortController();
const aTarget = (change: Partial<TargetOptions> = {}) =>
  new EmulatedTarget({ ...DEFAULT_TARGET, identity: 'naa.1', ...change });
let target: EmulatedTarget;
let hanging: string[];
let dropping: string[];
let done: string[];
beforeEach(() => {
  [target, hanging, dropping, done] = [aTarget(), [], [], []];
});

const registered = () => [...target.inspect().registrations.keys()].sort().join();

/** Each node has its number as its epoch. */
function view(node: number, members: readonly number[] = [1, 2]) {
  const member = (number: number) => ({ node: number, epoch: number });
  return { clusterId: 'lab', self: member(node), members: members.map(member), lastEpoch: 2 };
}

function diskOf(node: number, { isMounted = false, outside = [] as string[] } = {}): SharedDisk {
  const inMap = [`${node}a`, `${node}b`];
  const device = new MultipathDisk({
    identity: null,
    clock: monotonicClock,
    members: async () => inMap,
    returned: async () =>
      outside
        .splice(0)
        .map((path) => ({ path, join: async () => void inMap.push(path), letGo: async () => {} })),
    open: async (path) => ({
      identity: async () => named('naa.1'),
      capabilities: async () => target.capabilities(),
      close: async () => {},
      execute: async (command) => {
        if (hanging.includes(path)) await new Promise(() => {});
        if (dropping.shift()) return { kind: 'timeout', path };
        const reply = execute(target, path, command);
        if (reply.kind === 'good') done.push(command.kind);
        return reply;
      },
    }),
  });
  const note = (what: string) => async () => void done.push(what);
  const proof = Object.assign(new IdleProof([]), {
    dropPages: note('drop'),
    release: note('release'),
  });
  return new SharedDisk(
    { ...aVolume().disk, parameters: { device: 'emulated:/target#0' } },
    {
      initiator: `node${node}`,
      open: async () => Object.assign(device, { blockDevices: null }),
      proveIdle: async () =>
        isMounted ? failure({ code: 'DISK_MOUNTED', device: 'map', users: [] }) : success(proof),
    },
  );
}

async function joined(node: number, disk = diskOf(node)): Promise<SharedDisk> {
  expect(await disk.join(view(node), signal)).toMatchObject({ status: 0 });
  return disk;
}

/** Aborts when every path that does not hang has answered. */
function soon(): AbortSignal {
  const deadline = new AbortController();
  setImmediate(() => deadline.abort());
  return deadline.signal;
}

it('a join registers every path under the claim, and only on an idle node', async () => {
  expect((await diskOf(1, { isMounted: true }).join(view(1), signal)).code).toBe('DISK_MOUNTED');
  await joined(1);
  expect(done.join()).toBe('drop,register,register,reserve,drop,release');
});

it('a fence ends a write in flight, and the dead member never registers again', async () => {
  const [dead, survivor] = [await joined(1), await joined(2)];
  expect(target.submitWrite('1b', 0, 'late')).toHaveProperty('id');
  expect((await survivor.fence(view(2, [2]), signal)).status).toBe(0);
  expect(target.inspect().tasks).toEqual([]);
  for (const call of ['defend', 'fence', 'join', 'adopt'] as const) {
    expect((await dead[call](view(1), signal)).code).toBe('DISK_FENCED');
  }
  expect(registered()).toBe('2a,2b');
});

it('the defence removes the key of a leaver, and the last leaver keeps the disk reserved', async () => {
  const [first, last] = [await joined(1), await joined(2)];
  await first.leave();
  expect((await last.defend(view(2, [2]), signal)).status).toBe(0);
  await last.leave();
  expect([registered(), target.inspect().reservation?.type]).toEqual(['2a,2b', 7]);
  expect(done).not.toContain('preempt-and-abort');
});

it('a dead key that survives its preempt degrades the disk, and fails a fence', async () => {
  const [, last] = [await joined(1), await joined(2)];
  target.ignoresHoldersPreempt = true;
  const degraded = { status: 190, code: 'FENCED_NODE_CAN_WRITE' };
  expect(await last.defend(view(2, [2]), signal)).toMatchObject(degraded);
  expect((await last.fence(view(2, [2]), signal)).code).toBe('KEY_SURVIVES_PREEMPT');
});

it('a new daemon adopts a mounted disk, and admits a returned path beside a newer member', async () => {
  await Promise.all([joined(1), joined(2)]);
  const next = diskOf(1, { isMounted: true, outside: ['1c'] });
  expect((await next.adopt(view(1), signal)).status).toBe(0);
  expect(registered()).toBe('1a,1b,1c,2a,2b');
});

it('one hanging path costs neither the disk nor a fence, and two make the disk slow', async () => {
  const disk = await joined(1);
  hanging = ['1a'];
  expect(await disk.defend(view(1), signal)).toMatchObject({ status: 190, detail: '1a' });
  expect((await disk.fence(view(1), soon())).status).toBe(0);
  hanging = ['1a', '1b'];
  expect((await disk.defend(view(1), soon())).code).toBe('DISK_SLOW');
});

it('commands that a reset has dropped are not the loss of the disk', async () => {
  const disk = await joined(1);
  dropping = ['a read', 'its repetition'];
  expect((await disk.defend(view(1), signal)).status).toBe(0);
});

it('a node is ineligible for the disk of another cluster', async () => {
  await joined(1);
  expect((await diskOf(2).preflight('other', signal)).code).toBe('FOREIGN_RESERVATION');
});

it.each([
  [{ reset: false }, 'VOLUME_DISK_UNSUITABLE'],
  [{ types: [1, 5] }, 'VOLUME_DISK_UNSUITABLE'],
  [{ aptpl: false }, 'VOLATILE_RESERVATIONS'],
] as const)('a target with %j is refused untouched', async (change, code) => {
  target = aTarget(change);
  expect((await diskOf(1).preflight('lab', signal)).code).toBe(code);
  expect((await diskOf(1).join(view(1), signal)).code).toBe(code);
  expect(done).toEqual([]);
});
