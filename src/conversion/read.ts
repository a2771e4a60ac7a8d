/** Reads an early value with a schema that also converts it. `conform` would only check it. */
import type { z } from 'zod';
import { HoldfastError } from '../lib/error.ts';

/** @throws HoldfastError with `code` */
export function readAs<T>(
  schema: z.ZodType<T>,
  value: unknown,
  code: 'CORRUPT_ENTRY' | 'CORRUPT_SNAPSHOT' | 'CONFIG_INVALID' = 'CORRUPT_ENTRY',
): T {
  const { success, data, error } = schema.safeParse(value);
  if (success) return data;
  const [issue] = error.issues;
  throw new HoldfastError(code, { detail: `${issue?.path.join('.')}: ${issue?.message}` });
}
