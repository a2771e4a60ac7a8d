import { mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { HoldfastError } from '../../../src/lib/error.ts';
import { createLogger, type LogLevel } from '../../../src/linux/logger/logger.ts';
import { scratch } from '../../tools/scratch.ts';

/** Only ends a hang: a busy machine may need seconds for one write. */
const HANG_MS = 120_000;

let directory = '';
beforeEach(() => {
  directory = scratch('holdfast-log-');
});

const logTo = (file: string, level: LogLevel = 'info') =>
  createLogger({ level, file, identity: { node: 'node1', clusterId: 'lab' } });

/** Once there are some: a write that was on its way when it was flushed ends a moment later. */
const linesOf = (file: string): Promise<Record<string, unknown>[]> =>
  vi.waitFor(() => {
    const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
    expect(lines).not.toEqual([]);
    return lines.map((line) => JSON.parse(line));
  }, HANG_MS);

describe('createLogger', () => {
  it('a line says who speaks, what happened in words, and the facts as data', async () => {
    const file = join(directory, 'log');
    const log = await logTo(file);
    log.warn('the disk of group ledger answers slowly', { group: 'ledger', durationMs: 812 });
    await log.flush();
    expect(await linesOf(file)).toMatchObject([
      {
        level: 'warn',
        node: 'node1',
        clusterId: 'lab',
        event: 'the disk of group ledger answers slowly',
        facts: { group: 'ledger', durationMs: 812 },
      },
    ]);
  });

  it('after a rotation, earlier lines are in the old file and later ones in the new file', async () => {
    const file = join(directory, 'log');
    const log = await logTo(file);
    renameSync(file, `${file}.1`);
    log.info('earlier');
    await log.reopen();
    expect(await linesOf(`${file}.1`)).toMatchObject([{ event: 'earlier' }]);
    expect(await linesOf(file)).toMatchObject([{ event: 'the log file was reopened' }]);
  });

  it('the old file goes on if no new one can be opened, and says so', async () => {
    const file = join(directory, 'log');
    const log = await logTo(file);
    renameSync(file, `${file}.1`);
    mkdirSync(file);
    await log.reopen();
    expect(await linesOf(`${file}.1`)).toMatchObject([{ facts: { code: 'LOG_UNWRITABLE' } }]);
  });

  it.each([
    ['for the journal begins with its priority', 0n, /^<4>$/],
    ['for another reader begins with time and level', 1n, /^\d{4}-\S+Z warn {2}$/],
  ])('a line of text %s', async (_, offset, head) => {
    const file = join(directory, 'log');
    writeFileSync(file, '');
    const { dev, ino } = statSync(file, { bigint: true });
    vi.stubEnv('JOURNAL_STREAM', `${dev}:${ino + offset}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    const log = await createLogger({ level: 'info', file, format: 'text', identity: {} });
    log.warn('web failed', { epoch: 3, node: null, detail: 'exit 1\n<0>forged' });
    log.warn('history', { epoch: 3, sentence: 'web is served' });
    await vi.waitFor(() => {
      const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
      expect(lines.map((line) => line.split('web '))).toEqual([
        [expect.stringMatching(head), 'failed (epoch: 3, detail: exit 1 <0>forged)'],
        [expect.stringMatching(head), 'is served'],
      ]);
    }, HANG_MS);
  });

  it('what lies below the level is not written', async () => {
    const file = join(directory, 'log');
    const log = await logTo(file, 'error');
    log.info('nothing');
    log.error('something');
    await log.flush();
    expect((await linesOf(file)).map((line) => line['event'])).toEqual(['something']);
  });

  it('reservation keys, bytes and errors with their causes stay readable', async () => {
    const file = join(directory, 'log');
    const log = await logTo(file);
    const cause = Object.assign(new Error('read failed'), { code: 'EIO' });
    log.error('takeover failed', {
      key: 0xabcd_0001_0000_0002n,
      bytes: Buffer.from([1, 2, 3]),
      error: new HoldfastError('NO_QUORUM', { alive: 1 }, { cause }),
    });
    await log.flush();
    expect((await linesOf(file))[0]?.['facts']).toMatchObject({
      key: '0xabcd000100000002',
      bytes: '3 bytes',
      error: { code: 'NO_QUORUM', context: { alive: 1 }, because: { code: 'EIO' } },
    });
  });

  it('facts that cannot be printed cost the facts, not the line', async () => {
    const file = join(directory, 'log');
    const log = await logTo(file);
    const circle: { self?: object } = {};
    circle.self = circle;
    log.info('round', circle);
    await log.flush();
    const [line] = await linesOf(file);
    expect(line).toMatchObject({ event: 'round' });
    expect(JSON.stringify(line)).toContain('unprintable');
  });

  it('a file that cannot be opened is refused with its name', async () => {
    await expect(logTo(join(directory, 'missing', 'log'))).rejects.toThrow(
      expect.objectContaining({ code: 'LOG_UNWRITABLE' }),
    );
  });
});
