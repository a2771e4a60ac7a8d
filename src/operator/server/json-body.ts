/**
 * Parses the JSON of a request, and changes no value in silence. JavaScript would round a long number, and the log
 * would replace half of a surrogate pair. Both are refused. A number such as `1.10` keeps its spelling for
 * `textAsSent`.
 */
import { meaningOf } from '../../config/scalars.ts';
import { HoldfastError } from '../../lib/error.ts';

/** A reviver is slow on megabytes, so it runs only if the text may have something for it. */
const NEEDS_REVIVER = /__proto__|\\u|[:,[]\s*(-0|-?\d+[.eE]|-?\d{16})/;

/** By the object or list that holds the number, and its key there. */
const spellings = new WeakMap<object, Map<string, string>>();

/** @throws SyntaxError, or HoldfastError BAD_REQUEST */
export function parseBody(text: string): unknown {
  return JSON.parse(text, NEEDS_REVIVER.test(text) ? revive : undefined);
}

/** Writes a part of a parsed body as JSON again, each number as the client has spelt it. */
export function textAsSent(part: unknown): string {
  return JSON.stringify(part, function (this: object, key, value: unknown) {
    const spelling = spellings.get(this)?.get(key);
    return spelling === undefined || typeof value !== 'number' ? value : JSON.rawJSON(spelling);
  });
}

function revive(this: object, key: string, value: unknown, context?: { source?: string }): unknown {
  if (key === '__proto__') throw refusal('no key __proto__');
  if (!key.isWellFormed() || (typeof value === 'string' && !value.isWellFormed()))
    throw refusal(`whole characters at ${JSON.stringify(key)}, and no half of a surrogate pair`);
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined || source === String(value)) return value;
  const meaning = meaningOf(source);
  if (meaning?.kind === 'doubtful')
    throw refusal(`a string at ${JSON.stringify(key)}, because ${meaning.cause}`);
  spellings.getOrInsertComputed(this, () => new Map()).set(key, source);
  return value;
}

function refusal(expected: string): HoldfastError {
  return new HoldfastError('BAD_REQUEST', { issues: [{ at: 'body', expected }] });
}
