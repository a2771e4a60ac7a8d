/** Parts of the schemas that check values from a disk or a peer. The inferred types are read-only. */
import { z } from 'zod';
import { MAX_EPOCH } from './ids.ts';
import { failure, type Result, success } from './result.ts';

export const name = z.string().max(255);
export const id = name.min(1);
export const text = z.string().max(1_048_576);
export const counter = z.int().nonnegative();
export const epoch = counter.max(MAX_EPOCH);
/** zod refuses NaN and infinity. */
export const finite = z.number();
/** A duration or a monotonic time. Infinity means "never". */
export const millis = z.custom<number>((value) => typeof value === 'number' && value >= 0);
export const bytes: z.ZodType<Uint8Array> = z.instanceof(Uint8Array);

/** An object with exactly these fields. Dropping unknown ones would let two releases read it differently. */
export function fields<S extends z.ZodRawShape>(
  shape: S,
): z.ZodType<Readonly<z.infer<z.ZodObject<S>>>> {
  return z.strictObject(shape);
}

export function list<T>(element: z.ZodType<T>, maxLength = 4_096): z.ZodType<readonly T[]> {
  return z.array(element).max(maxLength);
}

export function table<T>(element: z.ZodType<T>): z.ZodType<Readonly<Record<string, T>>> {
  return z.record(z.string(), element);
}

export type Malformed = { readonly code: 'MALFORMED'; readonly detail: string };

/**
 * Returns the value itself, so its keys keep their order; the schema must not transform it.
 * A failure names the first mismatch below `path`: "entry.command.kind: …".
 */
export function conform<T>(
  schema: z.ZodType<T>,
  value: unknown,
  path: string,
): Result<T, Malformed> {
  // Without `jitless`, zod compiles a schema at its first use, which may be during a takeover.
  const issue = schema.safeParse(value, { jitless: true }).error?.issues[0];
  if (issue === undefined) return success(value as T);
  const detail = `${[path, ...issue.path].join('.')}: ${issue.message}`;
  return failure({ code: 'MALFORMED', detail });
}
