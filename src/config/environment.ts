/** The environment variables that override the file. A flag overrides both. Invalid values are refused. */
import { z } from 'zod';
import { HoldfastError } from '../lib/error.ts';
import { defined } from '../lib/map.ts';
import { absolutePath, name } from '../resources/values.ts';
import type { ConfigOverrides } from './load.ts';
import { LOG_LEVELS } from './types.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** `flags` win where they have a value. @throws {HoldfastError} CONFIG_INVALID with the variable's name */
export function overridesOf(env: Environment, flags: ConfigOverrides = {}): ConfigOverrides {
  return {
    node: read(env, 'HOLDFAST_NODE', name),
    dataDirectory: read(env, 'HOLDFAST_DATA_DIRECTORY', absolutePath),
    socketPath: read(env, 'HOLDFAST_SOCKET', absolutePath),
    logLevel: read(env, 'HOLDFAST_LOG_LEVEL', z.enum(LOG_LEVELS)),
    ...defined(flags),
  };
}

function read<T>(env: Environment, variable: string, schema: z.ZodType<T>): T | undefined {
  const value = env[variable];
  if (value === undefined || value === '') return undefined;
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const detail = result.error.issues.map(({ message }) => message).join('; ');
  throw new HoldfastError('CONFIG_INVALID', { place: 'the environment', variable, detail });
}
