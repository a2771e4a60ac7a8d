/**
 * Keeps passwords and the output of programs out of a trace, also inside log entries and snapshots.
 *
 * - Each text in a parameter of a resource becomes a numbered alias. Equal texts get equal aliases, so a
 *   replay sees the same differences between definitions. IP addresses, names of volumes and legs of mirrors stay.
 * - Free text becomes stars, because it may quote a program or a parameter. Problem codes stay.
 * - A chunk of a snapshot becomes zeros, because it cannot be decoded alone.
 *
 * Every replacement keeps the length in bytes, because Raft cuts its messages by size.
 */
import { encode, tryDecode } from '../../lib/codec.ts';

/** No decision may depend on the text in these fields. So no state of the driver may use their names for a keyword. */
const FREE_TEXT: ReadonlySet<string> = new Set(['detail', 'why', 'cause']);
/** The state machine looks these parameters up among its volumes and members. */
const KEPT: ReadonlySet<string> = new Set(['volume', 'legs']);
/** One character for each length in UTF-8. */
const STARS = ['*', '·', '…', '🞶'];

/** Old definitions, and their passwords, must not pile up in memory. */
const MOST_ALIASED_BYTES = 1024 * 1024;

export class Mask {
  /** By length in bytes. Null in a replay, whose parameters are aliases already. */
  readonly #aliases: Map<number, Map<string, string>> | null;
  /** Every checkpoint holds the whole log, so each entry is masked only once. */
  #masked = new WeakMap<Uint8Array, string>();
  readonly #kept = new WeakSet<Uint8Array>();

  constructor(purpose: 'record' | 'replay') {
    this.#aliases = purpose === 'record' ? new Map() : null;
  }

  /** Call it only right before a checkpoint. A replay begins again there, so the aliases may change. */
  forgetIfLarge(): void {
    let bytes = 0;
    for (const [length, { size }] of this.#aliases ?? []) bytes += length * size;
    if (bytes <= MOST_ALIASED_BYTES) return;
    this.#aliases?.clear();
    this.#masked = new WeakMap();
  }

  /** The value to write for one field of an object. */
  field(key: string, value: unknown): unknown {
    if (typeof value === 'string') return FREE_TEXT.has(key) ? stars(value) : value;
    if (key === 'chunk' && value instanceof Uint8Array) return new Uint8Array(value.length);
    // The outages of a group keep their free text outside these bytes.
    if (key === 'packed' && value instanceof Uint8Array) this.#kept.add(value);
    if (key !== 'parameters' || !isTable(value)) return value;
    // A group or a node may be named "parameters" too. Each of those has a nested object.
    if (Object.values(value).some(isTable)) return value;
    return mapFields(value, (name, child) => (KEPT.has(name) ? child : this.#alias(child)));
  }

  /** A log entry or a snapshot, masked, in base64. Other bytes become zeros, unless they are `packed` outages. */
  bytes(bytes: Uint8Array): string {
    if (this.#kept.has(bytes)) return Buffer.from(bytes).toString('base64');
    const known = this.#masked.get(bytes);
    if (known !== undefined) return known;
    const decoded = tryDecode(bytes);
    const isWhole = decoded.ok && Array.isArray(decoded.value);
    const masked = isWhole ? encode(this.#deep(decoded.value)) : new Uint8Array(bytes.length);
    const text = Buffer.from(masked).toString('base64');
    this.#masked.set(bytes, text);
    return text;
  }

  #deep(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((child) => this.#deep(child));
    if (!isTable(value) || value instanceof Uint8Array) return value;
    return mapFields(value, (key, child) => this.#deep(this.field(key, child)));
  }

  #alias(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((child) => this.#alias(child));
    if (typeof value !== 'string' || value === '' || this.#aliases === null) return value;
    const length = Buffer.byteLength(value);
    const aliases = this.#aliases.get(length) ?? new Map<string, string>();
    const alias =
      aliases.get(value) ?? aliases.size.toString(36).padStart(length, '*').slice(-length);
    this.#aliases.set(length, aliases.set(value, alias));
    return alias;
  }
}

function stars(text: string): string {
  if (Buffer.byteLength(text) === text.length) return '*'.repeat(text.length);
  return Array.from(text, (letter) => STARS[Buffer.byteLength(letter) - 1]).join('');
}

function isTable(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function mapFields(table: object, map: (key: string, value: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(table).map(([key, value]) => [key, map(key, value)]));
}
