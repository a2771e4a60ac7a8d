/**
 * Reads the file that holds an application's passwords. A definition must not hold them, because the history of the
 * cluster keeps it. The file lies on each node and is read at each start.
 *
 * The syntax is that of systemd's `EnvironmentFile=`, without multi-line values and without backslashes outside single
 * quotes. An error gives the number of the line, never its text.
 *
 * Reference: systemd.exec(5), "EnvironmentFile=".
 */
import { HoldfastError } from '../../lib/error.ts';
import { readSecretText } from '../../linux/host/secret-file.ts';
import type { Variables } from '../../linux/process/variables.ts';
import type { Action } from '../base-agent.ts';
import { misconfigured } from '../parameters.ts';

type Resource = Pick<Action, 'name' | 'type'> & {
  readonly parameters: { readonly 'environment-file'?: string | undefined };
};

const IGNORED = /^[ \t]*([#;].*)?$/;
const NAMED = /^[ \t]*(?<name>[A-Za-z_]\w*)=[ \t]*(?<value>[^\0]*?)[ \t]*$/;
const QUOTED = /^(?:'(?<single>[^']*)'|"(?<double>[^"\\]*)")$/;
const PLAIN = /^(?!['"])[^\\]*$/;

/**
 * Empty where the resource has no such file.
 *
 * @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE, RESOURCE_MISCONFIGURED
 */
export async function readEnvironmentFile(resource: Resource): Promise<Variables> {
  const path = resource.parameters['environment-file'];
  if (path === undefined) return {};
  const lines = (await readSecretText(path)).split(/\r?\n/);
  const entries = lines.flatMap((line, at): (readonly [string, string])[] => {
    if (IGNORED.test(line)) return [];
    const entry = entryIn(line);
    if (entry !== null) return [entry];
    const why = `line ${at + 1} of ${path} is not NAME=VALUE (a backslash needs single quotes)`;
    throw misconfigured(resource, 'environment-file', why);
  });
  return Object.fromEntries(entries);
}

/**
 * For an adoption. A running program has its variables, so a path that is no longer trusted must not end it. Its other
 * commands then run without the file. The standbys and the next start report the path.
 */
export async function withoutRefusedFile<R extends Resource>(resource: R): Promise<R> {
  try {
    await readEnvironmentFile(resource);
    return resource;
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'PATH_NOT_TRUSTED') throw error;
    return { ...resource, parameters: { ...resource.parameters, 'environment-file': undefined } };
  }
}

function entryIn(line: string): readonly [string, string] | null {
  const { name, value } = NAMED.exec(line)?.groups ?? {};
  if (name === undefined || value === undefined) return null;
  const quoted = QUOTED.exec(value)?.groups;
  if (quoted !== undefined) return [name, quoted['single'] ?? quoted['double'] ?? ''];
  return PLAIN.test(value) ? [name, value] : null;
}
