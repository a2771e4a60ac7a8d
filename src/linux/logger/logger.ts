/**
 * The daemon's log: one line for each event, as text or as JSON. `event` says what happened, and `facts` holds the
 * values. If a fact is named `sentence`, the text shows only that.
 *
 * Writing never blocks the event loop, so a hanging log collector cannot cause a failover. If more than a megabyte
 * waits for the reader, further lines are dropped and counted.
 */
import { fstatSync } from 'node:fs';
import { pino } from 'pino';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { openLog } from '../host/trusted-path.ts';
import { LineWriter } from './line-writer.ts';
import { readable } from './plain-data.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** No method throws or blocks. */
export type Logger = {
  debug(event: string, facts?: object): void;
  info(event: string, facts?: object): void;
  warn(event: string, facts?: object): void;
  error(event: string, facts?: object): void;
  /** Resolves when the lines are written and synced, or after half a second. */
  flush(): Promise<void>;
};

export type RotatingLogger = Logger & {
  /** Opens the file again, after a rotation has renamed it. If that fails, the old file says why and goes on. */
  reopen(): Promise<void>;
};

export type LoggerOptions = {
  readonly level: LogLevel;
  /** null: stderr. A file is opened for appending. */
  readonly file: string | null;
  /** Default: text on stderr, JSON in a file. */
  readonly format?: 'text' | 'json' | undefined;
  /** Fields for every line of JSON: the node and the cluster. */
  readonly identity: Readonly<Record<string, string>>;
};

const FILE_MODE = 0o640;
/** A frozen log must not keep the daemon from ending, or the machine from its reset. */
const FLUSH_LIMIT_MS: Millis = 500;
/** journald reads these prefixes as priorities, and removes them. See sd-daemon(3). */
const PRIORITIES = { debug: '<7>', info: '<6>', warn: '<4>', error: '<3>' };

/** @throws {HoldfastError} LOG_UNWRITABLE when the file cannot be opened. */
export async function createLogger(options: LoggerOptions): Promise<RotatingLogger> {
  const { file, format = file === null ? 'text' : 'json' } = options;
  const fd = file === null ? 2 : await openForAppending(file);
  const { dev, ino } = fstatSync(fd, { bigint: true });
  const isJournal = process.env['JOURNAL_STREAM'] === `${dev}:${ino}`;
  let dropped = 0;
  let destination = new LineWriter(fd);
  const put = (line: string): void => {
    if (!destination.write(line)) dropped += 1;
  };
  const lines = pino(
    {
      level: options.level,
      base: { ...options.identity, pid: process.pid },
      messageKey: 'event',
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    { write: put },
  );
  const emit = (level: LogLevel, event: string, facts: object | undefined): void => {
    if (format === 'json') lines[level](facts === undefined ? {} : { facts: plain(facts) }, event);
    else {
      const head = isJournal
        ? PRIORITIES[level]
        : `${new Date().toISOString()} ${level.padEnd(5)} `;
      put(`${head}${textOf(event, plain(facts ?? {}))}\n`);
    }
  };
  const write = (level: LogLevel, event: string, facts: object | undefined): void => {
    if (!lines.isLevelEnabled(level)) return;
    if (dropped > 0) {
      const lost = dropped;
      dropped = 0;
      emit('warn', 'lines of this log were lost: its reader was too slow', { lost });
    }
    emit(level, event, facts);
  };
  return {
    debug: (event, facts) => write('debug', event, facts),
    info: (event, facts) => write('info', event, facts),
    warn: (event, facts) => write('warn', event, facts),
    error: (event, facts) => write('error', event, facts),
    reopen: async () => {
      if (file === null) return;
      try {
        const next = new LineWriter(await openLog(file, FILE_MODE));
        void destination.end();
        destination = next;
        write('info', 'the log file was reopened', undefined);
      } catch (error) {
        write('error', 'failed to reopen the log file', { code: 'LOG_UNWRITABLE', error });
      }
    },
    flush: () =>
      withDeadline({
        clock: monotonicClock,
        timeoutMs: FLUSH_LIMIT_MS,
        work: () => destination.flush(),
        late: () => undefined,
      }),
  };
}

/** Facts may quote a program. So control characters become blanks, and cannot forge another line. */
function textOf(event: string, { sentence, ...facts }: Record<string, unknown>): string {
  const values = Object.entries(facts)
    .filter(([, value]) => value !== null && value !== '')
    .map(([key, value]) => `${key}: ${typeof value === 'string' ? value : JSON.stringify(value)}`);
  const text = sentence ?? (values.length === 0 ? event : `${event} (${values.join(', ')})`);
  return String(text).replace(/[^ -~\u00a0-\uffff]+/g, ' ');
}

/** Facts may hold errors, keys, bytes or even a cycle. The line is written in any case. */
function plain(facts: object): Record<string, unknown> {
  try {
    return JSON.parse(JSON.stringify(facts, readable));
  } catch (error) {
    return { unprintable: String(error) };
  }
}

async function openForAppending(file: string): Promise<number> {
  try {
    return await openLog(file, FILE_MODE);
  } catch (error) {
    throw new HoldfastError('LOG_UNWRITABLE', { file, reason: String(error) }, { cause: error });
  }
}
