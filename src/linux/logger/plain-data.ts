/** Converts facts for the log into values that JSON can carry. An error keeps its code and its causes. */
import { HoldfastError } from '../../lib/error.ts';

const MAX_CAUSES = 4;

/** An error as plain data; the chain of causes is followed a few steps. */
export function plainError(error: unknown, depth = 0): unknown {
  if (!(error instanceof Error)) return error;
  const cause =
    error.cause === undefined || depth >= MAX_CAUSES
      ? {}
      : { cause: plainError(error.cause, depth + 1) };
  if (error instanceof HoldfastError) return { ...error.toProblem(), because: cause.cause };
  const code = 'code' in error && typeof error.code === 'string' ? { code: error.code } : {};
  return { name: error.name, message: error.message, stack: error.stack, ...code, ...cause };
}

/**
 * For JSON.stringify: one way only, for people. A bigint is a reservation key: hexadecimal.
 * `this` is the object that holds the value: a Buffer has a `toJSON` that was called before us.
 */
export function readable(this: unknown, key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return `0x${value.toString(16).padStart(16, '0')}`;
  if (value instanceof Error) return plainError(value);
  const original = Object(this)[key];
  return original instanceof Uint8Array ? `${original.length} bytes` : value;
}
