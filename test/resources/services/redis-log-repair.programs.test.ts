/** Redis starts after a failed write, and no repair drops a write that it may have acknowledged. */
import { appendFileSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { type Random, seededRandom } from '../../../src/lib/random.ts';
import type { FilesystemType } from '../support/loop-disk.ts';
import { prepareService } from '../support/service-run.ts';
import { must } from '../support/shell.ts';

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

describe('what clients have stored', () => {
  const IMITATIONS = [
    'file:1',
    '\nfile log seq 1 type i\n',
    '\n\0',
    '\r\n',
    zeros(1),
    zeros(2 * BLOCK_BYTES),
    '\n#TS:17',
    'REDIS0010\xff\xfe',
    '\nAOF analyzed: size=1, ok_up_to=0\n',
    command('multi'),
    PUSH,
    '*3\r\n$99999\r\n',
  ];
  const hostileValue = (random: Random) =>
    Array.from({ length: 1 + random.below(5) }, () =>
      IMITATIONS.at(random.below(IMITATIONS.length)),
    ).join('');
  const TAILS: Record<string, (room: number, random: Random) => string> = {
    none: () => '',
    zeros: (_, random) => zeros(1 + random.below(2 * BLOCK_BYTES)),
    'a torn value': (_, random) =>
      command('set', 'k', hostileValue(random)).slice(0, -2) + zeros(2),
    'a stale block': (room, random) => `${zeros(room)}x${hostileValue(random)}\r\n${PUSH}`,
  };

  /** `store` sends hostile keys and values through Redis. `digest` covers all of its data. */
  async function hostileRedis(seed: number, fstype: FilesystemType) {
    const redis = await crashedRedis(fstype);
    const random = seededRandom(seed);
    const settings = 'enable-debug-command yes\naof-timestamp-enabled yes\nrdbcompression no\n';
    appendFileSync(`${redis.data}/redis.conf`, settings);
    const client = `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf) redis-cli -e -h $ip`;
    const store = async () => {
      const keys = [...IMITATIONS, ...Array.from({ length: 100 }, () => hostileValue(random))];
      const commands = keys.map((key) => command('append', key, hostileValue(random)));
      writeFileSync(`${redis.home}/commands`, commands.join(''), 'latin1');
      await redis.shell(`${client} --pipe < $home/commands`);
    };
    await redis.start();
    await store();
    return { ...redis, random, store, digest: () => redis.shell(`${client} debug digest`) };
  }

  it.each([
    [1, 'ext4'],
    [2, 'xfs'],
  ] as const)('survives each failed write, with seed %i on %s', async (seed, fstype) => {
    const { log, random, store, digest, act, start, cuts } = await hostileRedis(seed, fstype);
    for (const [name, tailOf] of Object.entries(TAILS)) {
      await store();
      const acknowledged = await digest();
      await act('kill');
      const healthy = readFileSync(log);
      const tail = tailOf(BLOCK_BYTES - (healthy.length % BLOCK_BYTES), random);
      const earlierCuts = cuts();
      appendFileSync(log, tail, 'latin1');
      await start();
      expect(await digest(), name).toBe(acknowledged);
      expect(readFileSync(log).equals(healthy), name).toBe(true);
      expect(cuts().toSorted(), name).toEqual([...earlierCuts, tail].filter(Boolean).toSorted());
    }
  });

  it.each([0, 30])('survives in a snapshot that begins a log, before %i zeros', async (count) => {
    const { digest, act, start, shell } = await hostileRedis(3, 'ext4');
    const acknowledged = await digest();
    await act('stop');
    await start();
    await act('kill');
    await shell(`cd $data; rm -r appendonlydir; mv dump.rdb appendonly.aof
      truncate -s +${count} appendonly.aof`);
    await start();
    expect(await digest()).toBe(acknowledged);
  });

  it.each(['ext4', 'xfs'] as const)('survives in a sparse copy on %s', async (fstype) => {
    const { log, digest, act, start, shell, records, cuts } = await hostileRedis(4, fstype);
    const acknowledged = await digest();
    await act('stop');
    await shell(`mv ${log} $home/log; fallocate -l $(stat -c%s $home/log) ${log}
      dd if=$home/log of=${log} bs=4K conv=sparse,notrunc; filefrag -sv ${log} | grep unwritten`);
    records.accept('redis');
    await start();
    await act('kill');
    await start();
    expect(await digest()).toBe(acknowledged);
    expect(cuts()).toEqual([]);
  });
});

it('a log is cut at an unwritten block that begins inside a timestamp', async () => {
  const { log, blank, expectServed } = await crashedRedis();
  const padding = command('set', 'k', 'x'.repeat(BLOCK_BYTES - statSync(log).size - 35));
  appendFileSync(log, `${padding}#TS:1700000000\r\n${SEVERAL_BLOCKS}`);
  blank('unwritten');
  await expectServed();
});

it('a log that begins with a damaged snapshot is left to Redis', async () => {
  const { log, expectRefused } = await crashedRedis();
  writeFileSync(log, `REDIS0010\n${zeros(30)}`);
  await expectRefused('APPLICATION_EXITED');
});
