/**
 * Disk commands and their answers on a byte stream, one JSON object per line. The emulated disk and
 * `holdfast disk attend` use this format. A reservation key does not fit a JSON number, so it travels as a hex string.
 */
import { HoldfastError } from '../lib/error.ts';

/** The fields of a command or an answer that hold reservation keys. */
const KEY_FIELDS = ['current', 'key', 'victim', 'holder', 'keys'];

export type Fields = Readonly<Record<string, unknown>>;

export function encodeLine(frame: object): string {
  const plain = (_: string, value: unknown) =>
    typeof value === 'bigint' ? `0x${value.toString(16)}` : value;
  return `${JSON.stringify(frame, plain)}\n`;
}

/** @throws HoldfastError DISK_FRAME_GARBLED */
export function decodeLine(line: string): Fields {
  const context = { line: line.slice(0, 120) };
  try {
    const frame = JSON.parse(line, function (name, value) {
      return 'kind' in this && KEY_FIELDS.includes(name) ? toKey(value) : value;
    });
    if (typeof frame === 'object' && frame !== null && !Array.isArray(frame)) return frame;
  } catch (cause) {
    throw new HoldfastError('DISK_FRAME_GARBLED', context, { cause });
  }
  throw new HoldfastError('DISK_FRAME_GARBLED', context);
}

function toKey(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toKey);
  return typeof value === 'string' ? BigInt(value) : value;
}

/** The request got no answer. The disk may or may not have executed it. */
export type NoAnswer = { readonly kind: 'path-lost' | 'timeout' };

const MAX_PENDING = 1024;

/** Numbers the requests of one stream and gives each answer to the request that waits for it. */
export class PendingRequests<Answer> {
  readonly #waiting = new Map<unknown, (answer: Answer | NoAnswer) => void>();
  #lastId = 0;

  async send(
    request: object,
    write: (line: string) => void,
    signal: AbortSignal,
  ): Promise<Answer | NoAnswer> {
    if (signal.aborted) return { kind: 'timeout' };
    if (this.#waiting.size >= MAX_PENDING) return { kind: 'path-lost' };
    this.#lastId += 1;
    const id = this.#lastId;
    const giveUp = () => this.settle(id, { kind: 'timeout' });
    signal.addEventListener('abort', giveUp, { once: true });
    try {
      return await new Promise((resolve) => {
        this.#waiting.set(id, resolve);
        write(encodeLine({ id, ...request }));
      });
    } finally {
      signal.removeEventListener('abort', giveUp);
      this.#waiting.delete(id);
    }
  }

  settle(id: unknown, answer: Answer | NoAnswer): void {
    this.#waiting.get(id)?.(answer);
  }

  /** The stream has ended. */
  loseAll(): void {
    for (const settle of this.#waiting.values()) settle({ kind: 'path-lost' });
  }
}
