/**
 * The conversation with a disk: deadlines, one at a time, what a device throws, APTPL read back.
 */
import { describe, expect, it } from 'vitest';
import { DEFAULT_TARGET } from '../../src/demo/disk/commands.ts';
import { EmulatedTarget } from '../../src/demo/disk/target.ts';
import { execute } from '../../src/demo/disk/verbs.ts';
import { Fence, type TakeOver } from '../../src/fencing/fence.ts';
import { type FenceDevice, type PrReply, pastAttentions } from '../../src/fencing/fence-device.ts';
import { packKey } from '../../src/fencing/protocol/key.ts';
import { HoldfastError } from '../../src/lib/error.ts';
import { monotonicClock } from '../../src/linux/clock.ts';
import { KeyedMutex } from '../../src/linux/keyed-mutex.ts';

const key = (node: number, epoch: number) => packKey({ tag: 7, node, epoch });

function deviceOn(target: EmulatedTarget, node: string): FenceDevice {
  return {
    identity: async () => target.options.identity,
    paths: async () => ['a'],
    execute: async (command) => execute(target, `${node}:${command.path}`, command),
    capabilities: async () => target.capabilities(),
    probe: async () => ({ durationMs: 0 }),
  };
}

const disk = (options = {}) =>
  new EmulatedTarget({ ...DEFAULT_TARGET, identity: 'naa.1', ...options });

function wanted(device: FenceDevice, epoch = 1): TakeOver {
  return {
    device,
    identity: 'naa.1',
    key: key(1, epoch),
    type: 1,
    predecessorFenced: false,
    lastEpoch: 9,
    volatileReservations: false,
    acceptLateWrites: false,
    signal: new AbortController().signal,
  };
}

describe('a takeover', () => {
  it('changes nothing if the list of keys is cut short, because a newer key may follow', async () => {
    const target = disk();
    const register = (nexus: string, key: bigint) => {
      execute(target, nexus, { kind: 'test-unit-ready', path: 'a' });
      execute(target, nexus, { kind: 'register', path: 'a', current: 0n, key, aptpl: true });
    };
    const device = deviceOn(target, 'n1');
    const { signal } = wanted(device);
    for (let port = 0; port < 1_023; port += 1) register(`old:${port}`, key(2, 1));
    const read = () => device.execute({ kind: 'read-keys', path: 'a' }, signal);
    expect(await pastAttentions(read)).toMatchObject({
      kind: 'keys',
    });
    register('new:a', key(3, 3));
    const result = await new Fence({ clock: monotonicClock }).takeOver(wanted(device, 2));
    expect(result).toMatchObject({ ok: false, error: { code: 'RESERVATIONS_UNSUPPORTED' } });
    expect(target.inspect().registrations.size).toBe(1_024);
  });

  it('returns what it holds, and the owner then finds it its own', async () => {
    const fence = new Fence({ clock: monotonicClock });
    const device = deviceOn(disk(), 'n1');
    const held = await fence.takeOver(wanted(device));
    expect(held).toMatchObject({ ok: true, value: { identity: 'naa.1', durable: true } });
    if (!held.ok) return;
    const signal = new AbortController().signal;
    const verdict = await fence.defend({ device, held: held.value, signal });
    expect(verdict).toMatchObject({ kind: 'mine' });
  });

  it('of another disk than the one that was meant sends nothing', async () => {
    const target = disk();
    const options = { ...wanted(deviceOn(target, 'n1')), identity: 'naa.2' };
    const result = await new Fence({ clock: monotonicClock }).takeOver(options);
    expect(result).toMatchObject({ ok: false, error: { code: 'DISK_IDENTITY_MISMATCH' } });
    expect(target.inspect().registrations.size).toBe(0);
  });

  it('of a target that forgets is refused before anything is registered, unless accepted', async () => {
    const target = disk({ aptpl: false });
    const fence = new Fence({ clock: monotonicClock });
    const options = wanted(deviceOn(target, 'n1'));
    const refused = { ok: false, error: { code: 'VOLATILE_RESERVATIONS' } };
    expect(await fence.takeOver(options)).toMatchObject(refused);
    expect(target.inspect().registrations.size).toBe(0);
    const accepted = await fence.takeOver({ ...options, volatileReservations: true });
    expect(accepted).toMatchObject({ ok: true, value: { durable: false } });
  });

  it('of a target that claims PTPL_C and leaves PTPL_A at 0 is refused', async () => {
    const target = disk();
    const device = {
      ...deviceOn(target, 'n1'),
      capabilities: async () => ({ ...target.capabilities(), aptplActive: false }),
    };
    const result = await new Fence({ clock: monotonicClock }).takeOver(wanted(device));
    expect(result).toMatchObject({ ok: false, error: { code: 'VOLATILE_RESERVATIONS' } });
  });

  it('names the first command that got no answer', async () => {
    const fence = new Fence({ clock: monotonicClock });
    const target = disk();
    await fence.takeOver(wanted(deviceOn(target, 'n1')));
    const real = deviceOn(target, 'n2');
    let hangs = false;
    const device: FenceDevice = {
      ...real,
      execute: async (command, signal) => {
        if (hangs) return { kind: 'path-lost', path: 'a' };
        hangs = command.kind === 'preempt-and-abort';
        return hangs ? { kind: 'timeout', path: 'a' } : await real.execute(command, signal);
      },
    };
    expect(await fence.takeOver({ ...wanted(device), key: key(2, 2) })).toMatchObject({
      error: { code: 'DISK_PATHS_LOST', detail: 'a did not answer preempt-and-abort' },
    });
  });

  it('that is tried again resets, because the first attempt may have left an abort unconfirmed', async () => {
    const fence = new Fence({ clock: monotonicClock });
    const target = disk();
    await fence.takeOver({ ...wanted(deviceOn(target, 'n2')), key: key(2, 2), type: 5 });
    const late = { kind: 'register', path: 'a', current: 0n, key: key(3, 1), aptpl: true } as const;
    const reply = await pastAttentions(async () => execute(target, 'n3:a', late));
    expect(reply.kind).toBe('good');
    const real = deviceOn(target, 'n1');
    const device: FenceDevice = {
      ...real,
      paths: async () => ['a', 'b'],
      execute: async (command, signal) => {
        const reply = await real.execute(command, signal);
        const isLost = 'victim' in command && command.victim === late.key;
        return isLost ? { kind: 'timeout', path: command.path } : reply;
      },
    };
    const options = { ...wanted(device, 3), type: 5, predecessorFenced: true } as const;
    expect(await fence.takeOver(options)).toMatchObject({ error: { code: 'DISK_SLOW' } });
    expect(await fence.takeOver(options)).toMatchObject({ value: { wasReset: true } });
  });

  it('turns what a device throws into its end, and lets a bug be a bug', async () => {
    const fence = new Fence({ clock: monotonicClock });
    const lost = deviceOn(disk(), 'n1');
    const throwing = (error: Error): FenceDevice => ({
      ...lost,
      execute: async () => {
        throw error;
      },
    });
    const mismatch = throwing(new HoldfastError('DISK_IDENTITY_MISMATCH'));
    expect(await fence.takeOver(wanted(mismatch))).toMatchObject({
      ok: false,
      error: { code: 'DISK_IDENTITY_MISMATCH' },
    });
    await expect(fence.takeOver(wanted(throwing(new TypeError('a bug'))))).rejects.toThrow('a bug');
  });

  it('answers at its deadline although the disk never does; the next one waits for its turn', async () => {
    const fence = new Fence({ clock: monotonicClock });
    const target = disk();
    const real = deviceOn(target, 'n1');
    let unstick: () => void = () => {};
    const stuck = new Promise<void>((resolve) => {
      unstick = resolve;
    });
    const hanging: FenceDevice = {
      ...real,
      execute: async (command): Promise<PrReply> => {
        await stuck;
        return { kind: 'timeout', path: command.path };
      },
    };
    const deadline = new AbortController();
    const first = fence.takeOver({ ...wanted(hanging), signal: deadline.signal });
    let secondIsOver = false;
    const second = fence.takeOver(wanted(real, 2)).then((result) => {
      secondIsOver = true;
      return result;
    });
    deadline.abort();
    expect(await first).toMatchObject({ ok: false, error: { code: 'TAKEOVER_TIMED_OUT' } });
    expect(secondIsOver).toBe(false);
    expect(target.inspect().registrations.size).toBe(0);
    unstick();
    expect(await second).toMatchObject({ ok: true });
  });
});

describe('turns', () => {
  it('work on one name never overlaps, on two it does', async () => {
    const turns = new KeyedMutex();
    const log: string[] = [];
    const signal = new AbortController().signal;
    const work = (name: string, tag: string) =>
      turns.take(name, signal, undefined, async () => {
        log.push(`${tag}+`);
        await Promise.resolve();
        await Promise.resolve();
        log.push(`${tag}-`);
      });
    await Promise.all([work('x', '1'), work('x', '2'), work('y', '3')]);
    expect(log.indexOf('1-')).toBeLessThan(log.indexOf('2+'));
    expect(log.indexOf('3+')).toBeLessThan(log.indexOf('1-'));
  });

  it('a failure is told to its caller, and the next one has its turn', async () => {
    const turns = new KeyedMutex();
    const signal = new AbortController().signal;
    const bad = turns.take('x', signal, 0, () => Promise.reject(new RangeError('bad')));
    const good = turns.take('x', signal, 0, async () => 1);
    await expect(bad).rejects.toThrow('bad');
    expect(await good).toBe(1);
    expect(await turns.take('x', AbortSignal.abort(), 7, async () => 1)).toBe(7);
  });
});
