/** Redis starts after a failed write, and no repair drops a write that it may have acknowledged. */
import { appendFileSync, globSync, readFileSync, statSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { FilesystemType } from './support/loop-disk.ts';
import { prepareService } from './support/service-run.ts';
import { must } from './support/shell.ts';

const BLOCK_BYTES = 4096;
const command = (...argv: string[]) =>
  `*${argv.length}\r\n${argv.map((argument) => `$${argument.length}\r\n${argument}\r\n`).join('')}`;
const zeros = (count: number) => '\0'.repeat(count);
const PUSH = command('rpush', 'words', 'unacknowledged');
const SEVERAL_BLOCKS = command('incr', 'counter').repeat(1000);

/** A Redis that has acknowledged one word, and then crashed. */
async function crashedRedis(fstype: FilesystemType = 'ext4') {
  const redis = await prepareService('redis', { fstype });
  const start = async () => expect(await redis.act('start')).toMatchObject({ status: 0 });
  await start();
  await redis.write('first');
  await redis.act('kill');
  appendFileSync(`${redis.data}/redis.conf`, 'aof-load-truncated no\n');
  const log = `${redis.data}/appendonlydir/appendonly.aof.1.incr.aof`;
  const cuts = () => globSync(`${log}.cut-*`).map((file) => readFileSync(file, 'latin1'));
  /** Makes the second block read as zeros. A failed write leaves it `unwritten`. */
  const blank = (how: 'unwritten' | 'a hole' | 'overwritten') => {
    const verb = { unwritten: 'fzero', 'a hole': 'fpunch', overwritten: 'pwrite -S 0' }[how];
    must('xfs_io', '-c', 'fsync', '-c', `${verb} ${BLOCK_BYTES} ${BLOCK_BYTES}`, log);
  };
  /** The second start shows that Redis has appended to a well-formed log. */
  const expectServed = async () => {
    await start();
    await redis.write('second');
    await redis.act('kill');
    await start();
    expect(await redis.read()).toEqual(['first', 'second']);
  };
  const expectRefused = async (code: string) => {
    const before = readFileSync(log, 'latin1');
    expect(await redis.act('start')).toMatchObject({ code });
    expect(readFileSync(log, 'latin1')).toBe(before);
  };
  return { ...redis, start, log, cuts, blank, expectServed, expectRefused };
}

describe('a log that ends in zeros', () => {
  it.each([
    ['after a whole command', zeros(30)],
    ['in the length of an argument', `*3\r\n$${zeros(30)}`],
    ['in the last value of a command', PUSH.slice(0, -6) + zeros(6)],
    ['in a transaction', command('multi') + PUSH + zeros(3 * BLOCK_BYTES)],
    ['in a timestamp', `#TS:17${zeros(30)}`],
  ])('%s is cut, and the cut is kept', async (_, tail) => {
    const { log, cuts, expectServed } = await crashedRedis();
    appendFileSync(log, tail);
    await expectServed();
    expect(cuts()).toEqual([tail]);
  });

  it('is found in another folder, after a rewrite has begun a new file', async () => {
    const { shell, expectServed } = await crashedRedis();
    await shell(`cd $data; mv appendonlydir logs; echo 'appenddirname "logs"' >> redis.conf; cd logs
      echo file appendonly.aof.2.incr.aof seq 2 type i >> appendonly.aof.manifest
      fallocate -l 50 appendonly.aof.2.incr.aof; chown redis:redis *`);
    await expectServed();
  });

  it.each([[[]], [[zeros(3)]]])('keeps the zeros that end a snapshot, before %j', async (tails) => {
    const { data, shell, start, act, expectServed } = await crashedRedis();
    appendFileSync(`${data}/redis.conf`, 'rdbchecksum no\n');
    await start();
    await act('stop');
    await start();
    await act('kill');
    await shell('cd $data; rm -r appendonlydir; mv dump.rdb appendonly.aof');
    appendFileSync(`${data}/appendonly.aof`, tails.join(''));
    await expectServed();
    expect(globSync(`${data}/*.cut-*`).map((file) => readFileSync(file, 'latin1'))).toEqual(tails);
  });

  it('is not cut if the cut cannot be kept', async () => {
    const { data, log, expectRefused } = await crashedRedis();
    appendFileSync(log, zeros(30));
    must('chmod', '500', `${data}/appendonlydir`);
    await expectRefused('SERVICE_SETUP_FAILED');
  });

  it("is not cut if it is a link to root's file", async () => {
    const { log, shell, expectRefused } = await crashedRedis();
    await shell(`truncate -s 30 $disk/foreign; ln -sf $disk/foreign ${log}`);
    await expectRefused('SERVICE_SETUP_FAILED');
  });

  it('after a real I/O error is served with all acknowledged writes', async () => {
    const { start, disk, write, act, expectServed } = await crashedRedis();
    await start();
    await disk.failWrites(() => expect(write('refused')).rejects.toThrow());
    await act('kill');
    disk.remount();
    await expectServed();
  });
});

describe.each(['ext4', 'xfs'] as const)('a log on %s', (fstype) => {
  it('is cut at a block that was never written, though later blocks were', async () => {
    const { log, blank, cuts, expectServed } = await crashedRedis(fstype);
    appendFileSync(log, SEVERAL_BLOCKS + PUSH);
    blank('unwritten');
    await expectServed();
    expect(cuts()).toEqual([expect.stringContaining(PUSH)]);
  });

  it('is cut at its last newline, though blocks are reserved behind its end', async () => {
    const { log, expectServed } = await crashedRedis(fstype);
    appendFileSync(log, zeros(30));
    must('fallocate', '--keep-size', '-l', '1M', log);
    await expectServed();
  });

  it('stays whole with zeros in a value, unsynced contents and reserved blocks', async () => {
    const { log, cuts, expectServed } = await crashedRedis(fstype);
    must('fallocate', '--keep-size', '-l', '1M', log);
    appendFileSync(log, command('set', 'bitmap', zeros(3 * BLOCK_BYTES)));
    await expectServed();
    expect(cuts()).toEqual([]);
  });
});

it('a log is cut if its last synced block lacks the next write, though later blocks have it', async () => {
  const { log, cuts, expectServed } = await crashedRedis('xfs');
  const tail = zeros(BLOCK_BYTES - statSync(log).size) + SEVERAL_BLOCKS.slice(5) + PUSH;
  appendFileSync(log, tail);
  await expectServed();
  expect(cuts()).toEqual([tail]);
});

describe('damage that may lie before acknowledged writes', () => {
  it.each<[string, (room: number) => string]>([
    ['end inside a block', (room) => zeros(room + 1) + PUSH],
    [
      'fill a whole block',
      (room) => command('set', 'k', 'x'.repeat(room - 29)) + zeros(BLOCK_BYTES) + PUSH,
    ],
    ['lie far from the end', (room) => `${zeros(room)}${SEVERAL_BLOCKS.repeat(700)}\0${PUSH}`],
  ])('is refused if zeros after a command %s', async (_, tailOf) => {
    const { log, expectRefused } = await crashedRedis();
    appendFileSync(log, tailOf(BLOCK_BYTES - statSync(log).size));
    await expectRefused('APPLICATION_EXITED');
  });

  it.each(['overwritten', 'a hole'] as const)('is refused if a block is %s', async (how) => {
    const { log, blank, expectRefused } = await crashedRedis();
    appendFileSync(log, SEVERAL_BLOCKS);
    blank(how);
    await expectRefused('APPLICATION_EXITED');
  });

  it('is still refused when the log also ends in zeros', async () => {
    const { log, blank, act } = await crashedRedis();
    appendFileSync(log, SEVERAL_BLOCKS);
    blank('overwritten');
    const { size } = statSync(log);
    appendFileSync(log, zeros(30));
    expect(await act('start')).toMatchObject({ code: 'APPLICATION_EXITED' });
    expect(statSync(log).size).toBe(size);
  });

  it.each([
    ['cuts it', `truncate -s ${BLOCK_BYTES} $log`],
    ['keeps it', 'dd if=$log of=$log conv=notrunc,fsync'],
  ])('is refused inside a value, until the operator %s', async (_, remedy) => {
    const { log, blank, shell, expectRefused, expectServed } = await crashedRedis();
    appendFileSync(log, command('set', 'large', 'x'.repeat(3 * BLOCK_BYTES)));
    blank('unwritten');
    await expectRefused('SERVICE_DATA_UNSUITABLE');
    await shell(remedy, { log });
    await expectServed();
  });
});
