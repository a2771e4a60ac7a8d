/**
 * A program's last output inside the detail of a failure. The log stores a detail as one text, also in the entries of
 * earlier releases. So the wording is a format: this file writes it, and reads the program's own words back.
 */

const QUOTED = /, its last output: (.+) \(\/.*?\)/s;

/** Follows a text such as "the process ended with status 1". Empty if the program has printed nothing. */
export function lastOutputText(output: string, logPath: string): string {
  return output === '' ? '' : `, its last output: ${output} (${logPath})`;
}

/** Follows the same texts where the program must not be quoted. Each node keeps only what was printed there. */
export function logsPointer({ group, node }: Readonly<Record<'group' | 'node', string>>): string {
  return ` (see \`holdfast logs ${group} --node ${node}\`)`;
}

/** Null: the detail quotes no program. */
export function lastOutputIn(detail: string): string | null {
  return QUOTED.exec(detail)?.[1] ?? null;
}

/** The signal that has ended the quoted program. Null: it has exited by itself, or the detail quotes none. */
export function fatalSignalIn(detail: string): string | null {
  return /\bSIG[A-Z0-9]+$/.exec(detail.slice(0, Math.max(0, detail.search(QUOTED))))?.[0] ?? null;
}
