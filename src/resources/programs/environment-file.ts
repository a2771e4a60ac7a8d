/**
 * Reads the file that holds an application's passwords. A definition must not hold them, because the history of the
 * cluster keeps it. The file lies on each node and is read at each start.
 *
 * The syntax is that of systemd's `EnvironmentFile=`, without multi-line values and without backslashes outside single
 * quotes. An error gives the number of the line, never its text.
 *
 * Reference: systemd.exec(5), "EnvironmentFile=".
 */
import { readSecretText } from '../../linux/host/secret-file.ts';
import type { Variables } from '../../linux/process/variables.ts';
import type { Action } from '../base-agent.ts';
import { misconfigured } from '../parameters.ts';

const IGNORED = /^[ \t]*([#;].*)?$/;
const NAMED = /^[ \t]*(?<name>[A-Za-z_]\w*)=[ \t]*(?<value>[^\0]*?)[ \t]*$/;
const QUOTED = /^(?:'(?<single>[^']*)'|"(?<double>[^"\\]*)")$/;
const PLAIN = /^(?!['"])[^\\]*$/;

/**
 * Empty where the resource has no such file.
 *
 * @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE, RESOURCE_MISCONFIGURED
 */
export async function readEnvironmentFile(
  resource: Pick<Action, 'name' | 'type'> & {
    readonly parameters: { readonly 'environment-file'?: string | undefined };
  },
): Promise<Variables> {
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

function entryIn(line: string): readonly [string, string] | null {
  const { name, value } = NAMED.exec(line)?.groups ?? {};
  if (name === undefined || value === undefined) return null;
  const quoted = QUOTED.exec(value)?.groups;
  if (quoted !== undefined) return [name, quoted['single'] ?? quoted['double'] ?? ''];
  return PLAIN.test(value) ? [name, value] : null;
}
