/**
 * Turns the bytes that people write into text. A lenient decoder puts U+FFFD in the place of a byte that is not UTF-8,
 * and so changes a password or a path in silence. This one refuses the input instead.
 *
 * It does not guess another encoding, because a wrong guess would change the text as well.
 */
import { HoldfastError } from './error.ts';
import { failure, type Result, success } from './result.ts';

const STRICT = new TextDecoder('utf-8', { fatal: true });

/** Skips a byte order mark at the beginning. */
export function decodeText(bytes: Uint8Array): Result<string, { readonly code: 'NOT_UTF8' }> {
  try {
    return success(STRICT.decode(bytes));
  } catch {
    return failure({ code: 'NOT_UTF8' });
  }
}

/**
 * As `decodeText`, for a caller outside the pure core.
 *
 * @param source What the message calls the input: a path, or words such as `the standard input`.
 * @throws HoldfastError NOT_UTF8
 */
export function textOf(bytes: Uint8Array, source: string): string {
  const text = decodeText(bytes);
  if (text.ok) return text.value;
  throw new HoldfastError('NOT_UTF8', { detail: `${source} is not encoded in UTF-8` });
}
