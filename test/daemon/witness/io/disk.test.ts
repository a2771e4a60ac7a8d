/** The disk witness on faulty disks. `test/tools/lab/cases/two-servers.ts` runs the contract on a real target. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { testedAddress } from '../../../../src/cli/setup/witness.ts';
import { DiskWitness } from '../../../../src/daemon/witness/io/disk/disk-witness.ts';
import { KERNEL_DISKS } from '../../../../src/daemon/witness/io/disk/swap-path.ts';
import { verifyWitnessDisk } from '../../../../src/daemon/witness/io/disk/verify.ts';
import type { ScsiCommand, ScsiResult } from '../../../../src/linux/disk/sg-io.ts';
import { checkWitnessStore } from '../../../tools/contract/witness-store.ts';

const DISK = 'naa.60';
const { signal } = new AbortController();
const good = (data: Buffer = Buffer.alloc(0)): ScsiResult => ({
  kind: 'completed',
  status: 0,
  sense: null,
  data,
});
const check = (key: number): ScsiResult => ({
  kind: 'completed',
  status: 2,
  sense: { key, asc: 0, ascq: 0 },
  data: Buffer.alloc(0),
});

type Flaw =
  | 'none'
  | 'lacks the command'
  | 'rejects FUA'
  | 'rejects a flush'
  | 'is read-only'
  | 'does not compare'
  | 'is not atomic'
  | 'hangs on one path';

/** Commands see `medium`. Only a flush makes it durable, or FUA on the disk that rejects a flush. */
function aDisk(flaw: Flaw, size = 512) {
  const medium = Buffer.alloc(1 << 20);
  const durable = Buffer.alloc(2 * size);
  const flush = vi.fn((): ScsiResult => {
    medium.copy(durable);
    return good();
  });
  const execute = async ({ cdb, out, inLength }: ScsiCommand): Promise<ScsiResult> => {
    const at = (cdb[9] ?? 0) * size;
    if (cdb[0] === 0x12) return good(Buffer.from([0, 0x83, 0, 5, 1, 3, 0, 1, 0x60]));
    if (cdb[0] === 0x9e) return good(Buffer.from([0, 0, 0, 0, 0, 0, 8, 0, 0, 0, size >> 8, 0]));
    if (cdb[0] === 0x35) return flaw === 'rejects a flush' ? check(5) : flush();
    const hasFua = cdb[1] === 8;
    if (hasFua && flaw === 'rejects FUA') return check(5);
    if (out === null) return good(Buffer.from(medium.subarray(at, at + inLength)));
    if (flaw === 'lacks the command') return check(5);
    if (flaw === 'is read-only') return check(7);
    if (
      flaw !== 'does not compare' &&
      !medium.subarray(at, at + size).equals(out.subarray(0, size))
    )
      return check(14);
    if (flaw === 'is not atomic') await Promise.resolve();
    medium.set(out.subarray(size), at);
    if (hasFua && flaw === 'rejects a flush') medium.copy(durable);
    return good();
  };
  const never = () => new Promise<never>(() => undefined);
  const open = async (path: string) =>
    flaw === 'hangs on one path' && path === '/dev/sda'
      ? { path, execute: never, close: never }
      : { path, execute, close: async () => undefined };
  const disks = { paths: async () => ['/dev/sda', '/dev/sdb'], open };
  return {
    medium,
    flush,
    losePower: () => durable.copy(medium),
    disks,
    store: (disk = DISK) => new DiskWitness(disk, disks),
    verify: () => verifyWitnessDisk(DISK, signal, disks),
  };
}

describe('a disk witness', () => {
  it.each([512, 4_096])(
    'keeps the contract with blocks of %i bytes, and its test leaves nothing',
    async (size) => {
      const { medium, store, verify } = aDisk('none', size);
      await checkWitnessStore(store(), store());
      expect(await verify()).toMatchObject({ hasRecord: false });
      expect(medium.some(Boolean)).toBe(false);
    },
  );

  it('is refused for a new cluster if it holds a record', async () => {
    const { disks, store } = aDisk('none');
    vi.spyOn(KERNEL_DISKS, 'paths').mockImplementation(disks.paths);
    vi.spyOn(KERNEL_DISKS, 'open').mockImplementation(disks.open);
    onTestFinished(() => void vi.restoreAllMocks());
    const address = `disk:${DISK}`;
    expect(await testedAddress(address, { mustBeBlank: true })).toBe(address);
    await store().swap({ expected: '', next: 'a record' }, signal);
    await expect(testedAddress(address, { mustBeBlank: true })).rejects.toThrow('WITNESS_FOREIGN');
    expect(await testedAddress(address)).toBe(address);
  });

  it.each(['lacks the command', 'does not compare', 'is not atomic'] as const)(
    'is refused on a disk that %s',
    async (flaw) => {
      await expect(aDisk(flaw).verify()).rejects.toThrow('WITNESS_UNSUPPORTED');
    },
  );

  it('gets no record on a disk that does not compare, even without a test', async () => {
    const first = aDisk('does not compare').store().swap({ expected: '', next: 'x' }, signal);
    await expect(first).rejects.toThrow('WITNESS_UNSUPPORTED');
  });

  it('does not look healthy to a server that can only read it', async () => {
    const store = aDisk('is read-only').store();
    await expect(store.read(signal)).rejects.toThrow('WITNESS_UNREACHABLE');
    await expect(store.read(signal)).rejects.toThrow('WITNESS_UNREACHABLE');
  });

  it.each([0, 512, 1_080, 65_600])('leaves a disk alone that has data at byte %i', async (at) => {
    const { medium, store, verify } = aDisk('none');
    medium[at] = 1;
    await expect(store().read(signal)).rejects.toThrow('WITNESS_FOREIGN');
    await expect(verify()).rejects.toThrow('WITNESS_FOREIGN');
  });

  it('believes neither a damaged record nor another disk', async () => {
    const { medium, store } = aDisk('none');
    await store().swap({ expected: '', next: 'term 7' }, signal);
    await expect(store('naa.61').read(signal)).rejects.toThrow('it is the disk naa.60');
    medium.write('term 6', medium.indexOf('term 7'));
    await expect(store().read(signal)).rejects.toThrow('WITNESS_FOREIGN');
  });

  it('goes on to the next path when one hangs', async () => {
    const store = aDisk('hangs on one path').store();
    await expect(store.read(AbortSignal.abort())).rejects.toThrow();
    expect(await store.read(signal)).toBe('');
  });
});

describe('a power loss of the storage', () => {
  const VOTE = { expected: '', next: 'a vote' };

  it.each([
    ['ignores FUA', 'none'],
    ['rejects FUA', 'rejects FUA'],
    ['rejects a flush', 'rejects a flush'],
  ] as const)('undoes no swap on a disk that %s', async (_, flaw) => {
    const { store, losePower } = aDisk(flaw);
    expect(await store().swap(VOTE, signal)).toBe(true);
    losePower();
    expect(await store().read(signal)).toBe(VOTE.next);
  });

  it('undoes no record that a server has read, although its writer could not flush', async () => {
    const { store, flush, losePower } = aDisk('none');
    flush.mockReturnValueOnce(check(3));
    await expect(store().swap(VOTE, signal)).rejects.toThrow('WITNESS_UNREACHABLE');
    const reader = store();
    expect(await reader.read(signal)).toBe(VOTE.next);
    losePower();
    flush.mockClear();
    expect(await reader.read(signal)).toBe(VOTE.next);
    expect(flush, 'an idle cluster').not.toHaveBeenCalled();
  });

  it('fails a swap if it comes before the flush', async () => {
    const { store, flush, losePower } = aDisk('none');
    flush.mockImplementationOnce(() => {
      losePower();
      return check(6);
    });
    await expect(store().swap(VOTE, signal)).rejects.toThrow('lost its cache');
    expect(await store().read(signal)).toBe('');
  });
});
