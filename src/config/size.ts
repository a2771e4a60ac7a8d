/** Applies the cluster's limits to a file, so that `config check` refuses what `apply` would refuse. */
import { excessOf, LIMITS, type Limit, limitText } from '../lib/limits.ts';
import { PROBLEMS } from '../lib/problems.ts';
import type { Path } from './fault.ts';
import type { Source } from './source.ts';

export const bytesOf = (definition: object): number =>
  Buffer.byteLength(JSON.stringify(definition));

const SHRINK = 'move large values into a file that the program reads, or split the group';
const SPLIT = 'split it into several files, and apply each';

/** Returns whether the group or volume at `path` is refused. `bytes` may count only its first resources. */
export function isTooLarge(source: Source, path: Path, bytes: number): boolean {
  if (bytes <= LIMITS.definitionBytes.most) return false;
  const detail = `it is too large with its defaults filled in: ${limitText(LIMITS.definitionBytes)}`;
  return source.breaksNewRule('CONFIG_TOO_LARGE', path, detail, SHRINK);
}

/** Returns whether the file is refused. */
export function hasTooManyGroups(source: Source, count: number): boolean {
  const excess = excessOf(LIMITS.groups, count);
  if (excess !== null)
    source.errorAtKey('TOO_MANY_GROUPS', ['groups'], excess, PROBLEMS.TOO_MANY_GROUPS.remedy);
  return excess !== null;
}

/** For the limits of one `apply`. Returns whether the file is refused. */
export function exceedsApply(source: Source, path: Path, limit: Limit, found: number): boolean {
  const excess = excessOf(limit, found);
  const remedy = limit === LIMITS.interconnects ? 'name fewer of them' : SPLIT;
  if (excess !== null) source.error('CONFIG_TOO_LARGE', path, `the file has ${excess}`, remedy);
  return excess !== null;
}
