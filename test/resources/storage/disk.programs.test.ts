/** The disk agent on an emulated disk; on real ones: test/fencing/real-disk.long.test.ts. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { DEFAULT_TARGET } from '../../../src/demo/disk/commands.ts';
import { EmulatedDisk } from '../../../src/demo/disk/disk.ts';
import { DiskServer } from '../../../src/demo/disk/server.ts';
import { execute } from '../../../src/demo/disk/verbs.ts';
import {
  type DeviceChoice,
  type OpenDevice,
  openFenceDevice,
} from '../../../src/fencing/devices/choose.ts';
import { IdleProof, type NotIdle } from '../../../src/fencing/idle-proof.ts';
import { clusterTag, formatKey, packKey } from '../../../src/fencing/protocol/key.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { failure, type Result, success } from '../../../src/lib/result.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { adopt } from '../../../src/resources/adopt.ts';
import type { ActionContext, Outcome, ResourceAgent } from '../../../src/resources/agent.ts';
import { createDiskAgent } from '../../../src/resources/storage/disk/agent.ts';
import { callWithMutant } from '../../tools/mutants/call.ts';
import { startAndMonitor } from './disk-control.ts';

const CLUSTER = 'cluster-of-the-test';
let server: DiskServer;
let address: string;

beforeEach(async () => {
  const target = (identity: string) => ({ ...DEFAULT_TARGET, identity });
  server = new DiskServer({
    address: '127.0.0.1:0',
    disks: {
      '0': target('naa.1'),
      '1': target('naa.2'),
      volatile: { ...target('naa.3'), aptpl: false },
    },
    file: null,
    blocks: 16,
    writeDelayMs: 0,
    clock: monotonicClock,
  });
  address = await server.start();
});
afterEach(async () => {
  await server.stop();
});

function agentOf(initiator: string): ResourceAgent {
  return createDiskAgent({ initiator });
}

function definition(parameters: Readonly<Record<string, Parameter>> = {}, name = 'data') {
  return {
    name,
    type: 'disk',
    needs: [],
    parameters: { device: `emulated:${address}#0`, ...parameters },
    startTimeoutMs: 5000,
    stopTimeoutMs: 5000,
    monitorIntervalMs: 10,
    monitorTimeoutMs: 5000,
  };
}

function context(node: number, epoch: number, more: Partial<ActionContext> = {}): ActionContext {
  return {
    group: 'ledger',
    node: `node${node}`,
    nodeNumber: node,
    clusterId: CLUSTER,
    epoch,
    reason: 'failover',
    previousOwner: null,
    resources: [],
    predecessorFenced: false,
    lastEpoch: epoch,
    signal: AbortSignal.timeout(20_000),
    ...more,
  };
}

async function writeAs(initiator: string): Promise<string> {
  const disk = new EmulatedDisk({ address, lun: '0', initiator, timeoutMs: 5000 });
  try {
    await disk.writeBlock(0, Buffer.from('x'), AbortSignal.timeout(5000));
    return 'good';
  } catch (error) {
    return (error as { readonly code: string }).code;
  } finally {
    disk.close();
  }
}

const code = (outcome: Outcome) => outcome.code ?? String(outcome.status);

describe('the disk agent', () => {
  it('adopts a disk only while its epoch holds it, and never takes it back', async () => {
    const first = agentOf('node1');
    expect(code(await first.start(definition(), context(1, 1)))).toBe('0');
    const note = first.note?.(definition(), context(1, 1));
    const adopted = async (disk = definition()) =>
      code(await adopt(agentOf('node1'), disk, context(1, 1), note));
    expect(await adopted()).toBe('0');
    expect(await adopted(definition({ device: `emulated:${address}#1` }))).toBe(
      'DISK_IDENTITY_MISMATCH',
    );
    expect(code(await agentOf('node2').start(definition(), context(2, 2)))).toBe('0');
    expect(await adopted()).toBe('DISK_FENCED');
    expect(await writeAs('node1')).not.toBe('good');
  });

  it.each([
    ['DISK_SLOW', '0'],
    ['DISK_PATHS_LOST', 'DISK_PATHS_LOST'],
  ] as const)('ends an adoption after three times %s with %s', async (trouble, expected) => {
    const first = agentOf('node1');
    await first.start(definition(), context(1, 1));
    let asked = 0;
    const open = async (choice: DeviceChoice): Promise<OpenDevice> => {
      const device = await openFenceDevice(choice);
      const ask = device.identity.bind(device);
      const identity: typeof ask = (signal) =>
        ++asked <= 3 ? Promise.reject(new HoldfastError(trouble)) : ask(signal);
      return Object.assign(device, { identity });
    };
    const next = createDiskAgent({ initiator: 'node1', open });
    const note = first.note?.(definition(), context(1, 1));
    expect(code(await adopt(next, definition(), context(1, 1), note))).toBe(expected);
  });

  it('is taken over at once: a preflight check that hangs on it is ended', async () => {
    const { promise: hangs, resolve: hung } = Promise.withResolvers<void>();
    const open = async (choice: DeviceChoice): Promise<OpenDevice> =>
      Object.assign(await openFenceDevice(choice), {
        probe: (signal: AbortSignal) =>
          new Promise((_, reject) => {
            hung();
            signal.onabort = () => reject(new HoldfastError('DISK_SLOW', {}));
          }),
      });
    const agent = createDiskAgent({ initiator: 'node1', open });
    const preflight = agent.preflight(definition(), context(1, 1));
    await hangs;
    expect(await agent.start(definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(code(await preflight)).toBe('DISK_SLOW');
  });

  it('start takes the disk: this node writes, the others do not', async () => {
    const agent = agentOf('node1');
    expect(await agent.start(definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(await writeAs('node1')).toBe('good');
    expect(await writeAs('node2')).toBe('RESERVATION_CONFLICT');
    expect(await agent.monitor(definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(agent.teardown(definition(), context(1, 1))).toEqual([]);
  });

  it('start again under the same epoch is a look, and sends no takeover', async () => {
    const agent = agentOf('node1');
    await agent.start(definition(), context(1, 1));
    const before = server.target('0')?.readKeys('watcher');
    expect(before).toMatchObject({ check: 'unit-attention' });
    const generation = server.target('0')?.readKeys('watcher');
    expect(await agent.start(definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(server.target('0')?.readKeys('watcher')).toEqual(generation);
  });

  it('pages that a killed writer left are dropped before there is a right to write them', async () => {
    const scenario: string[] = [];
    const registered = () => server.target('0')?.inspect().registrations.size;
    const dropPages = async () => void scenario.push(`dropped with ${registered()} keys`);
    const idle = Object.assign(new IdleProof([]), { dropPages });
    const proveIdle = async () => success(idle);
    const agent = createDiskAgent({ initiator: 'node1', proveIdle });
    expect(await agent.start(definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(scenario).toEqual(['dropped with 0 keys', 'dropped with 1 keys']);
  });

  it('nothing is registered before this node is known to hold nothing of the disk', async () => {
    const asked = Promise.withResolvers<void>();
    const found = Promise.withResolvers<Result<IdleProof, NotIdle>>();
    const open = async (choice: DeviceChoice): Promise<OpenDevice> => {
      const device = await openFenceDevice(choice);
      const real = device.execute.bind(device);
      const execute: OpenDevice['execute'] = async (command, signal) => {
        asked.resolve();
        return await real(command, signal);
      };
      return Object.assign(device, { execute });
    };
    const agent = createDiskAgent({
      initiator: 'node1',
      open,
      proveIdle: () => found.promise,
    });
    const outcome = agent.start(definition(), context(1, 1));
    await asked.promise; // its keys are read meanwhile
    found.resolve(failure({ code: 'DISK_MOUNTED', device: '/dev/sda', users: ['/srv'] }));
    expect(await outcome).toMatchObject({ code: 'DISK_MOUNTED', detail: '/dev/sda: /srv' });
    expect(server.target('0')?.inspect().registrations.size).toBe(0);
  });

  it('a takeover does not ask again what the target was found to be able to do', async () => {
    let asked = 0;
    const open = async (choice: DeviceChoice): Promise<OpenDevice> => {
      const device = await openFenceDevice(choice);
      const real = device.capabilities.bind(device);
      const capabilities: OpenDevice['capabilities'] = async (signal) => {
        asked += 1;
        return await real(signal);
      };
      return Object.assign(device, { capabilities });
    };
    const agent = createDiskAgent({ initiator: 'node1', open });
    await agent.preflight(definition(), context(1, 1));
    expect(asked).toBe(1);
    expect(await agent.start(definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(asked).toBe(2); // whether it keeps the reservation is read back
  });

  it.each(['stop', 'kill'] as const)('%s leaves key and reservation in place', async (action) => {
    const agent = agentOf('node1');
    await agent.start(definition(), context(1, 1));
    expect(await agent[action](definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(server.target('0')?.inspect().reservation).toEqual({ type: 5, holder: 'node1:a' });
    expect(code(await agent.monitor(definition(), context(1, 1)))).toBe('7');
    expect(await writeAs('node2')).toBe('RESERVATION_CONFLICT');
  });

  it('the next owner takes it; the old one is told and cannot come back (pain 7: fenced, and goes on)', async () => {
    const [first, second] = [agentOf('node1'), agentOf('node2')];
    await first.start(definition(), context(1, 1));
    const told = new Promise<Outcome>((resolve) => {
      first.watch(definition(), context(1, 1), resolve);
    });
    const next = context(2, 2, { predecessorFenced: true });
    expect(await second.start(definition(), next)).toMatchObject({ status: 0 });
    expect(code(await told)).toBe('DISK_FENCED');
    expect(code(await first.monitor(definition(), context(1, 1)))).toBe('DISK_FENCED');
    expect(await writeAs('node1')).toBe('RESERVATION_CONFLICT');
    await first.stop(definition(), context(1, 1));
    const late = context(1, 1, { lastEpoch: 2 });
    expect(code(await first.start(definition(), late))).toBe('TAKEOVER_SUPERSEDED');
  });

  it('a disk that a third hand cleared and an older owner took is reset, not only aborted', async () => {
    await agentOf('node1').start(definition(), context(1, 1));
    const agent = agentOf('node2');
    const stands = context(2, 9, { predecessorFenced: true, predecessor: 1 });
    const plain = await agent.start(definition(), stands);
    expect(plain.detail).not.toContain('reset');
    const hidden = context(3, 12, { predecessorFenced: true, predecessor: 11 });
    const outcome = await agentOf('node3').start(definition(), hidden);
    expect(outcome.detail).toContain('reset');
  });

  it('a disk whose epochs nobody committed is a rolled-back cluster', async () => {
    await agentOf('node2').start(definition(), context(2, 50));
    const agent = agentOf('node1');
    expect(code(await agent.preflight(definition(), context(1, 3)))).toBe('STATE_ROLLED_BACK');
    expect(code(await agent.start(definition(), context(1, 3)))).toBe('STATE_ROLLED_BACK');
  });

  it("a stranger's key is not stolen, and tells on a disk that is ours", async () => {
    const target = server.target('0');
    if (target === null) throw new Error('no disk');
    const agent = agentOf('node1');
    await agent.start(definition(), context(1, 1));
    const stranger = { kind: 'register', path: 'a', current: 0n, key: 0xa1n, aptpl: true } as const;
    execute(target, 'stranger:a', stranger);
    execute(target, 'stranger:a', stranger);
    const degraded = await agent.monitor(definition(), context(1, 1));
    expect(degraded).toMatchObject({ status: 190, code: 'FOREIGN_RESERVATION' });
    const other = agentOf('node2');
    expect(code(await other.preflight(definition(), context(2, 2)))).toBe('FOREIGN_RESERVATION');
    expect(code(await other.start(definition(), context(2, 2)))).toBe('FOREIGN_RESERVATION');
  });

  it.each([
    [1, 'KEY_SURVIVES_PREEMPT'],
    [5, 'FENCED_NODE_CAN_WRITE'],
  ])('with type %i, a key that survives is %s, and does not fill the log', async (type, wanted) => {
    const target = assertDefined(server.target('0'), 'a disk');
    const lines: string[] = [];
    const agent = createDiskAgent({ initiator: 'node2', log: (line) => lines.push(line) });
    const disk = definition({ 'reservation-type': type });
    await agent.start(disk, context(2, 2));
    const key = packKey({ tag: clusterTag(CLUSTER), node: 1, epoch: 1 });
    const monitorAfterLateKey = () => {
      target.testUnitReady('node1:a');
      execute(target, 'node1:a', { kind: 'register', path: 'a', current: 0n, key, aptpl: true });
      return agent.monitor(disk, context(2, 2));
    };
    expect((await monitorAfterLateKey()).status).toBe(0);
    const named = `key ${formatKey(key)}`;
    expect(lines).toEqual([`disk naa.1: the defence sent preempt-and-abort for ${named}: good`]);

    target.ignoresHoldersPreempt = true;
    const degraded = { status: 190, code: wanted, detail: named };
    expect(await monitorAfterLateKey()).toEqual(degraded);
    expect(await agent.monitor(disk, context(2, 2))).toEqual(degraded);
    expect(lines).toHaveLength(3);
  });

  it('is eligible without registering, and not for a disk that is gone', async () => {
    const agent = agentOf('node1');
    expect(await agent.preflight(definition(), context(1, 1))).toMatchObject({ status: 0 });
    expect(server.target('0')?.inspect().registrations.size).toBe(0);
    const elsewhere = definition({ device: 'emulated:127.0.0.1:1#0' });
    expect(code(await agent.preflight(elsewhere, context(1, 1)))).toBe('DISK_PATHS_LOST');
    const wrong = definition({ identity: 'naa.77' });
    expect(code(await agent.start(wrong, context(1, 1)))).toBe('DISK_IDENTITY_MISMATCH');
  });

  it('refuses a target that forgets, unless the definition accepts it', async () => {
    const agent = agentOf('node1');
    const device = `emulated:${address}#volatile`;
    const refused = await agent.start(definition({ device }), context(1, 1));
    expect(code(refused)).toBe('VOLATILE_RESERVATIONS');
    const accepted = definition({ device, 'volatile-reservations': true });
    expect(await agent.start(accepted, context(1, 1))).toMatchObject({ status: 0 });
  });

  it('serves many groups, and a deadline that has passed is told', async () => {
    const agent = agentOf('node1');
    const other = definition({ device: `emulated:${address}#1` });
    const [a, b] = await Promise.all([
      agent.start(definition(), context(1, 1)),
      agent.start(other, context(1, 2, { group: 'mail' })),
    ]);
    expect([a.status, b.status]).toEqual([0, 0]);
    await agent.stop(definition(), context(1, 1));
    expect(await agent.monitor(other, context(1, 2, { group: 'mail' }))).toMatchObject({
      status: 0,
    });
    const late = context(1, 3, { signal: AbortSignal.abort() });
    expect(code(await agent.start(definition(), late))).toBe('DISK_SLOW');
  });

  it('control: without the fence it starts, and the old owner still writes', async () => {
    await agentOf('node1').start(definition(), context(1, 1));
    const outcomes = await callWithMutant(
      'no-fence',
      'test/resources/storage/disk-control.ts',
      startAndMonitor,
      definition(),
      context(2, 2),
    );
    expect(outcomes).toMatchObject([{ status: 0 }, { status: 0 }]);
    expect(await writeAs('node1')).toBe('good');
  });

  it.each([3, 6])('type %i: takes, and is taken over from, like the others', async (type) => {
    const wanted = definition({ 'reservation-type': type });
    const [first, second] = [agentOf('node1'), agentOf('node2')];
    expect((await first.start(wanted, context(1, 1))).status).toBe(0);
    expect(await writeAs('node1')).toBe('good');
    // Others cannot even read it: that the disk answers is enough to be eligible.
    expect(await second.preflight(wanted, context(2, 1))).toMatchObject({ status: 0 });
    const next = context(2, 2, { predecessorFenced: true });
    expect((await second.start(wanted, next)).status).toBe(0);
    expect(await writeAs('node1')).toBe('RESERVATION_CONFLICT');
    expect(await writeAs('node2')).toBe('good');
    expect(code(await first.monitor(wanted, context(1, 1)))).toBe('DISK_FENCED');
  });

  it('a stop fails when this node still holds the disk, and names the holder', async () => {
    const asked: string[] = [];
    let holder: NotIdle | null = {
      code: 'DISK_MOUNTED',
      device: '/dev/sdx',
      users: ['/var/lib/container'],
    };
    const agent = createDiskAgent({
      initiator: 'node1',
      open: async (choice) =>
        Object.assign(await openFenceDevice(choice), {
          blockDevices: [{ path: '/dev/sdx', name: 'sdx', rdev: 1 }],
        }),
      proveIdle: async () => success(new IdleProof([])),
      whoHoldsStill: async (disks) => {
        asked.push(...disks.map(({ path }) => path));
        return holder;
      },
    });
    const short = { ...definition(), stopTimeoutMs: 50 };
    expect((await agent.start(short, context(1, 1))).status).toBe(0);
    const outcome = await agent.stop(short, context(1, 1));
    expect(outcome).toMatchObject({ status: 1, code: 'DISK_MOUNTED' });
    expect(outcome.detail).toContain('/var/lib/container');
    expect(asked).toContain('/dev/sdx');
    holder = null;
    expect((await agent.stop(short, context(1, 1))).status).toBe(0);
    expect((await agent.monitor(short, context(1, 1))).status).toBe(7);
  });

  it('keeps the key of this node and epoch', async () => {
    await agentOf('node3').start(definition(), context(3, 4));
    const key = packKey({ tag: clusterTag(CLUSTER), node: 3, epoch: 4 });
    expect([...(server.target('0')?.inspect().registrations.values() ?? [])]).toEqual([key]);
  });
});

describe('bad parameters', () => {
  it.each([
    ['an unknown one', { colour: 'red' }],
    ['no identity of a real disk', { device: '/dev/sda' }],
    ['an adapter that does not exist', { adapter: 'fax' }],
    ['a type without a single holder', { 'reservation-type': 7 }],
    ['a flag that is none', { 'volatile-reservations': 'perhaps' }],
    [
      'an emulated adapter for a real disk',
      { device: '/dev/sda', identity: 'x', adapter: 'emulated' },
    ],
  ])('%s', async (_, parameters) => {
    const agent = agentOf('node1');
    for (const action of ['start', 'preflight', 'prepare'] as const) {
      const outcome = await agent[action](definition(parameters), context(1, 1));
      expect(outcome).toMatchObject({ status: 6, code: 'DISK_PARAMETER_INVALID' });
    }
  });

  it('a device that does not exist', async () => {
    const agent = agentOf('node1');
    const missing = definition({ device: '/dev/no-such-disk', identity: 'naa.1' });
    expect(code(await agent.prepare(missing, context(1, 1)))).toBe('DISK_DEVICE_INVALID');
    const nowhere = { ...definition(), parameters: { identity: 'naa.nowhere' } };
    expect(code(await agent.prepare(nowhere, context(1, 1)))).toBe('DISK_NOT_FOUND');
  });
});
