/** The log of a daemon as it grows, read on the host. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from '../lab.ts';

export type LogEntry = {
  /** When the host read it. A guest's own clock may be wrong. */
  readonly at: number;
  readonly node: number;
  /** `raw`: no entry of the log, but text on the standard error, such as the trace of a crash. */
  readonly level: string;
  readonly event: string;
  readonly facts: Readonly<Record<string, unknown>>;
};

export class LogTail {
  readonly #node: number;
  readonly #path: string;
  #offset: number;

  /** Begins at the end of the file, or at its start. */
  constructor(guest: Machine, from: 'start' | 'end' = 'end', file = 'daemon.log') {
    this.#node = guest.id;
    this.#path = join(guest.share, file);
    this.#offset = from === 'start' ? 0 : this.#size;
  }

  /** The whole lines since the last call. */
  read(): readonly LogEntry[] {
    const buffer = Buffer.alloc(Math.max(0, this.#size - this.#offset));
    if (buffer.length === 0) return [];
    const file = openSync(this.#path, 'r');
    readSync(file, buffer, 0, buffer.length, this.#offset);
    closeSync(file);
    const wholeBytes = buffer.lastIndexOf('\n') + 1;
    this.#offset += wholeBytes;
    const lines = buffer.toString('utf8', 0, wholeBytes).split('\n').slice(0, -1);
    const at = Date.now();
    return lines.map((line) => ({ at, node: this.#node, ...parse(line) }));
  }

  get #size(): number {
    return statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0;
  }
}

/** A new daemon logs the old history again. */
export const isReplayed = ({ facts }: LogEntry): boolean =>
  String(facts['sentence']).startsWith('earlier:');

/** An entry in words. */
export function sentenceOf({ event, facts }: LogEntry): string {
  if (typeof facts['sentence'] === 'string') return facts['sentence'];
  return Object.keys(facts).length === 0 ? event : `${event} ${JSON.stringify(facts)}`;
}

function parse(line: string): Pick<LogEntry, 'level' | 'event' | 'facts'> {
  const raw = { level: 'raw', event: line, facts: {} };
  try {
    const { level = 'info', event, facts = {} } = JSON.parse(line) as Partial<LogEntry>;
    return typeof event === 'string' ? { level, event, facts } : raw;
  } catch {
    return raw;
  }
}
