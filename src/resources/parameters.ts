/**
 * Reads the parameters of a resource with the schema that checked its file (`manifest.ts`).
 * Agents check again, because another release may have committed the definition.
 */
import type { z } from 'zod';
import type { ResourceDefinition } from '../cluster/definition.ts';
import { isEqual } from '../lib/equal.ts';
import { HoldfastError, isProblemCode } from '../lib/error.ts';
import { asWritten } from './programs/values.ts';

export type ParameterSchema = z.ZodObject;

/** Each renewal of a lease asks every agent for its teardown. It must not parse the same parameters again. */
const checked = new WeakMap<object, { schema: ParameterSchema; result: unknown }>();

const derived = new WeakMap<object, object[]>();

/** For parameters that an agent builds from `source`. Returns an equal earlier object, which is checked already. */
export function reused<T extends object>(source: object, built: T): T {
  const earlier = derived.getOrInsertComputed(source, () => []);
  const same = earlier.find((candidate) => isEqual(candidate, built));
  if (same === undefined) earlier.push(built);
  return (same ?? built) as T;
}

/** Ignores parameters that this release does not know. */
export function checkParameters<S extends ParameterSchema>(
  { parameters }: ResourceDefinition,
  schema: S,
): z.ZodSafeParseResult<z.output<S>> {
  const last = checked.get(parameters);
  if (last?.schema === schema) return last.result as z.ZodSafeParseResult<z.output<S>>;
  const known = Object.entries(parameters).filter(([key]) => key in schema.shape);
  const written = known.map(([key, value]) => [key, asWritten(key, value)]);
  const result = schema.safeParse(Object.fromEntries(written));
  checked.set(parameters, { schema, result });
  return result;
}

/**
 * An error names the parameter, never a secret in it.
 *
 * @throws HoldfastError RESOURCE_MISCONFIGURED, or the code that the schema gives
 */
export function parametersOf<S extends ParameterSchema>(
  definition: ResourceDefinition,
  schema: S,
): z.output<S> {
  const read = checkParameters(definition, schema);
  if (read.success) return read.data;
  const [issue] = read.error.issues;
  const reason = issue?.message ?? '';
  const code = String(issue?.code === 'custom' && issue.params?.['problem']);
  if (isProblemCode(code)) throw new HoldfastError(code, { resource: definition.name, reason });
  throw misconfigured(definition, String(issue?.path[0] ?? 'parameters'), reason);
}

export function misconfigured(
  { name, type }: Pick<ResourceDefinition, 'name' | 'type'>,
  parameter: string,
  reason: string,
): HoldfastError {
  return new HoldfastError('RESOURCE_MISCONFIGURED', { resource: name, type, parameter, reason });
}
