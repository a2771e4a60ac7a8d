/**
 * Reads the file that holds an application's passwords. A definition must not hold them, because the history of the
 * cluster keeps it. The file lies on each node and is read at each start. `environment-syntax.ts` has its syntax.
 */
import { HoldfastError } from '../../lib/error.ts';
import { readSecretBytes } from '../../linux/host/secret-file.ts';
import type { Variables } from '../../linux/process/variables.ts';
import { parseEnvironment } from './environment-syntax.ts';

/** A bad line refuses a `start`. It is skipped for a program that is `running` already, which must not stop for it. */
export type Occasion = 'start' | 'running';

/**
 * Empty where the resource has no such file.
 *
 * @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE, ENVIRONMENT_FILE_INVALID
 */
export async function readEnvironmentFile(
  resource: { readonly parameters: { readonly 'environment-file'?: string | undefined } },
  occasion: Occasion = 'start',
): Promise<Variables> {
  const path = resource.parameters['environment-file'];
  if (path === undefined) return {};
  const { variables, fault } = parseEnvironment(await readSecretBytes(path));
  if (fault === null || occasion === 'running') return variables;
  const detail = `line ${fault.line} of ${path} ${fault.cause}`;
  throw new HoldfastError('ENVIRONMENT_FILE_INVALID', { detail });
}
