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
import { failure, type Result, success } from '../../lib/result.ts';
import { readSecretText } from '../../linux/host/secret-file.ts';
import type { Variables } from '../../linux/process/variables.ts';

const IGNORED = /^[ \t]*([#;].*)?$/;
const NAMED = /^[ \t]*(?<name>[A-Za-z_]\w*)=[ \t]*(?<value>[^\0]*?)[ \t]*$/;
const QUOTED = /^(?:'(?<single>[^']*)'|"(?<double>[^"\\]*)")$/;
const PLAIN = /^(?!['"])[^\\]*$/;

/**
 * Empty where the resource has no such file.
 *
 * @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE, ENVIRONMENT_FILE_INVALID
 */
export async function readEnvironmentFile(resource: {
  readonly parameters: { readonly 'environment-file'?: string | undefined };
}): Promise<Variables> {
  const path = resource.parameters['environment-file'];
  if (path === undefined) return {};
  const read = variablesInText(await readSecretText(path));
  if (read.ok) return read.value;
  const detail = `line ${read.error.line} of ${path} ${read.error.cause}`;
  throw new HoldfastError('ENVIRONMENT_FILE_INVALID', { detail });
}

type BadLine = { readonly code: 'BAD_LINE'; readonly line: number; readonly cause: string };

export function variablesInText(text: string): Result<Variables, BadLine> {
  const entries: (readonly [string, string])[] = [];
  for (const [at, line] of text
    .replace(/^\uFEFF/, '')
    .split(/\r?\n/)
    .entries()) {
    if (IGNORED.test(line)) continue;
    const entry = entryIn(line);
    if (entry === null) return failure({ code: 'BAD_LINE', line: at + 1, cause: faultOf(line) });
    entries.push(entry);
  }
  return success(Object.fromEntries(entries));
}

function faultOf(line: string): string {
  if (/^\s*export\s/.test(line)) return 'begins with `export`, which only a shell knows';
  if (!NAMED.test(line)) return 'is not NAME=VALUE';
  return line.includes('\\')
    ? 'has a backslash outside single quotes'
    : 'has a quote that does not end with the value';
}

function entryIn(line: string): readonly [string, string] | null {
  const { name, value } = NAMED.exec(line)?.groups ?? {};
  if (name === undefined || value === undefined) return null;
  const quoted = QUOTED.exec(value)?.groups;
  if (quoted !== undefined) return [name, quoted['single'] ?? quoted['double'] ?? ''];
  return PLAIN.test(value) ? [name, value] : null;
}
