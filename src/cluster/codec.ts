/**
 * Log entries and snapshots as bytes. Both begin with their format, which is the feature level that a
 * reader must know. So an older release reads what it can apply, and stops at the rest.
 *
 * Decoding checks the schema: a corrupt entry that one node applies would split the replicas forever.
 */
import type { z } from 'zod';
import { assert } from '../lib/assert.ts';
import { decode, encode, tryDecode } from '../lib/codec.ts';
import { failure, type Result, success } from '../lib/result.ts';
import { conform } from '../lib/schema.ts';
import { type Command, type CommandEnvelope, commandSchema, envelopeSchema } from './command.ts';
import { FEATURE_LEVEL, FIRST_LEVEL, levelNeeded } from './level.ts';
import { type ClusterState, stateSchema } from './state.ts';

/** The newest formats that this release writes and reads. */
export const FORMATS = { entry: FEATURE_LEVEL, state: FEATURE_LEVEL } as const;

export type Corrupt = {
  /** DATA_FORMAT_UNKNOWN: the bytes are sound, but a newer release has written them. */
  readonly code: 'CORRUPT_ENTRY' | 'CORRUPT_SNAPSHOT' | 'DATA_FORMAT_UNKNOWN';
  /** Where and why: "entry.command.kind: …". */
  readonly detail: string;
};

/**
 * Checks a command that was built from an operator's input, also in the form that replicas will decode.
 * The two can differ: zod skips a key `__proto__`, and the decoder renames it.
 */
export function checkCommand(command: unknown): Result<Command, Corrupt> {
  const given = conform(commandSchema, command, 'command');
  const read = given.ok ? conform(commandSchema, decode(encode(command)), 'command') : given;
  return read.ok ? read : failure({ code: 'CORRUPT_ENTRY', detail: read.error.detail });
}

/** Asserts that the bytes can be decoded, since an unreadable entry would stop every replica. */
export function encodeEnvelope(envelope: CommandEnvelope): Uint8Array {
  const bytes = encode([levelNeeded(envelope.command), envelope]);
  assertReadable(decodeEnvelope(bytes));
  return bytes;
}

/** Each entry is checked once, although the leader, and a node that starts, read it twice. */
const decoded = new WeakMap<Uint8Array, CommandEnvelope>();

export function decodeEnvelope(bytes: Uint8Array): Result<CommandEnvelope, Corrupt> {
  const known = decoded.get(bytes);
  if (known !== undefined) return success(known);
  const read = unwrap(envelopeSchema, bytes, 'entry');
  if (read.ok) decoded.set(bytes, read.value);
  return read;
}

export function encodeState(state: ClusterState): Uint8Array {
  assertReadable(conform(stateSchema, state, 'state'));
  return encode([state.level, state]);
}

export function decodeState(bytes: Uint8Array): Result<ClusterState, Corrupt> {
  return unwrap(stateSchema, bytes, 'state');
}

/** MessagePack's first byte for an array of two. A small number after it is one byte. */
const PAIR = 0x92;

/** The format of an encoded entry or snapshot, without decoding the rest. Null for other bytes. */
export function formatOf([first, second]: Uint8Array): number | null {
  return first === PAIR && second !== undefined && second <= FEATURE_LEVEL ? second : null;
}

function assertReadable(read: Result<unknown, { code: string; detail: string }>): void {
  assert(read.ok, read.ok ? '' : `cannot encode: ${read.error.detail}`);
}

function unwrap<T>(
  schema: z.ZodType<T>,
  bytes: Uint8Array,
  what: keyof typeof FORMATS,
): Result<T, Corrupt> {
  const code = what === 'entry' ? 'CORRUPT_ENTRY' : 'CORRUPT_SNAPSHOT';
  const read = tryDecode(bytes);
  if (!read.ok) return failure({ code, detail: `${what}: ${read.error.detail}` });
  if (!Array.isArray(read.value) || read.value.length !== 2 || !Number.isInteger(read.value[0])) {
    return failure({ code, detail: `${what}: not a format and a value` });
  }
  const [format, value] = read.value as [number, unknown];
  if (format < FIRST_LEVEL || format > FORMATS[what]) {
    const detail = `${what}: format ${format}, this program reads ${FIRST_LEVEL} to ${FORMATS[what]}`;
    return failure({ code: format < FIRST_LEVEL ? code : 'DATA_FORMAT_UNKNOWN', detail });
  }
  const checked = conform(schema, value, what);
  return checked.ok ? checked : failure({ code, detail: checked.error.detail });
}
