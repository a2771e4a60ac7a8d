/** A server's own check ends before it opens its files. So this asks whether its user could open them on this node. */
import type { Site } from './port.ts';
import type { Setup } from './setup.ts';

export type PathUse = {
  /** Of the setting. */
  readonly name: string;
  /** Absolute. */
  readonly path: string;
  /**
   * - `read`: it must exist.
   * - `write`: it must exist, and be writable.
   * - `create`: it must exist, or its directory must be writable.
   * - `create-writable`: the same, but it must be writable if it exists.
   */
  readonly use: 'read' | 'write' | 'create' | 'create-writable';
};

/** Prints a state for each path. */
const STATES = `for path; do
  if [ -w "$path" ]; then state=writable
  elif [ -r "$path" ]; then state=readable
  elif [ -e "$path" ]; then state=closed
  elif [ -w "$(dirname "$path")" ]; then state=creatable; else state=missing; fi
  printf '%s\\0' $state
done`;

const SUFFICIENT: Readonly<Record<PathUse['use'], readonly string[]>> = {
  read: ['writable', 'readable'],
  write: ['writable'],
  create: ['writable', 'readable', 'creatable'],
  'create-writable': ['writable', 'creatable'],
};

/** One complaint for each path that the next start could not use. */
export async function unusablePaths(
  wanted: readonly PathUse[],
  { account }: Site,
  setup: Setup,
): Promise<readonly string[]> {
  if (wanted.length === 0) return [];
  const states = await setup.list('sh', '-c', STATES, 'sh', ...wanted.map(({ path }) => path));
  return wanted.flatMap(({ name, path, use }, at) => {
    const state = states[at] ?? 'missing';
    if (SUFFICIENT[use].includes(state)) return [];
    if (state === 'readable') return `${name}: ${account.name} cannot write to ${path}`;
    return `${name}: ${path} is missing, or ${account.name} cannot reach it`;
  });
}
