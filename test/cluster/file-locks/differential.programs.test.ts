/** The table against the locks of this host's kernel. Each open file is one owner (F_OFD_SETLK). */
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { seededRandom } from '../../../src/lib/random.ts';
import { cLibrary, lastError } from '../../../src/linux/native.ts';
import type { Call } from '../../volume/lock-kernel.ts';
import { ATable } from './a-table.ts';

const [F_OFD_GETLK, F_OFD_SETLK, F_UNLCK] = [36, 37, 2];
const END = 2n ** 63n;

function askKernel(fd: number, { verb, isExclusive, start = 0, end }: Call): string {
  const flock = Buffer.alloc(32);
  flock.writeInt16LE(verb === 'unlock' ? F_UNLCK : Number(isExclusive));
  flock.writeUInt32LE(start, 8);
  flock.writeUInt32LE(end === END ? 0 : Number(end) - start, 16);
  const command = verb === 'test' ? F_OFD_GETLK : F_OFD_SETLK;
  if (cLibrary().fcntl(fd, command, 'void *', flock) !== 0) return lastError();
  return verb === 'test' && flock.readInt16LE() !== F_UNLCK ? 'conflict' : 'ok';
}

function heldInKernel(fd: number): string[] {
  const lines = readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8').matchAll(
    /(READ|WRITE) .* (\d+) (\w+)$/gm,
  );
  return [...lines].map(
    ([, mode, start, last]) =>
      `${mode === 'WRITE'} ${start} ${last === 'EOF' ? END : Number(last) + 1}`,
  );
}

it('gives the answers and holds the ranges that Linux does, for 5000 random calls', () => {
  const directory = mkdtempSync(`${tmpdir()}/holdfast-locks-`);
  const owners = [1, 2].flatMap((file) =>
    [1, 2, 3].map((epoch) => ({ file, epoch, fd: openSync(`${directory}/${file}`, 'w+') })),
  );
  onTestFinished(() => {
    for (const { fd } of owners) closeSync(fd);
    rmSync(directory, { recursive: true });
  });
  const random = seededRandom(1);
  const pick = <T>(all: readonly T[]) => all[random.below(all.length)] as T;
  const table = new ATable();
  const results = new Set<string>();
  for (let round = 0; round < 5000; round += 1) {
    const { file, epoch, fd } = pick(owners);
    const start = random.below(24);
    const end = random.below(12) === 0 ? END : start + 1 + random.below(6);
    const verb = pick(['try', 'try', 'unlock', 'test'] as const);
    const call = { verb, file, start, end, isExclusive: random.below(2) === 0 };
    const result = askKernel(fd, call);
    results.add(result);
    expect(table.ask(epoch, call)).toBe(result);
    const held = table.locks.files
      .flatMap((locked) => (BigInt(`0x${locked.file}`) === BigInt(file) ? locked.held : []))
      .filter((lock) => lock.epoch === epoch)
      .map((lock) => `${lock.isExclusive} ${BigInt(`0x${lock.start}`)} ${BigInt(`0x${lock.end}`)}`);
    expect(held.sort()).toEqual(heldInKernel(fd).sort());
  }
  expect(results).toEqual(new Set(['ok', 'EAGAIN', 'conflict']));
});
