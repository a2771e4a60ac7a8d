/** Finds the place in the editor's text for the errors that the reader of the file cannot know. */
import type { GroupDefinition } from '../cluster/definition.ts';
import type { Fault, Path } from '../config/fault.ts';
import type { WantedGroups } from '../config/groups-file.ts';
import { listAt, textAt } from '../config/shape.ts';
import type { Source } from '../config/source.ts';
import { isComposite } from '../lib/equal.ts';
import { HoldfastError, hasCode, isProblemCode } from '../lib/error.ts';
import { PROBLEMS } from '../lib/problems.ts';

/** As `failureText` writes it, or a node that lacks something for a resource. */
const FAILURE = /([\w.-]+): ([A-Z_]{4,})\b(.*)/g;

/**
 * Returns the group `name`. The account may have a role for no other.
 * @throws {HoldfastError} BAD_REQUEST with the faults, if the text has anything else
 */
export function refuseOtherSubjects(
  source: Source,
  wanted: WantedGroups,
  name: string,
): GroupDefinition {
  const known = source.faults.length;
  const { groups } = wanted;
  const own = groups.find(({ group }) => group === name);
  const elsewhere = 'remove it here, and use `holdfast apply`';
  for (const key of Object.keys(source.value ?? {})) {
    if (key !== 'groups' && key !== 'revisions')
      source.errorAtKey(
        'BAD_REQUEST',
        [key],
        `this editor changes only the group ${name}, and not \`${key}\``,
        elsewhere,
      );
  }
  for (const [index, { group }] of groups.entries()) {
    if (group === name) continue;
    const detail = `this editor changes only the group ${name}, but this name is ${group}`;
    const remedy = own ? elsewhere : `write \`name: ${name}\`; a group cannot be renamed here`;
    source.error('BAD_REQUEST', ['groups', index, 'name'], detail, remedy);
  }
  if (groups.length === 0)
    source.error(
      'BAD_REQUEST',
      ['groups'],
      `the text does not define ${name}`,
      'to remove the group, use Delete',
    );
  const faults = source.faults.slice(known);
  if (own === undefined || faults.length > 0) throw new HoldfastError('BAD_REQUEST', { faults });
  return own;
}

/** Adds the faults to a refusal of the daemon that is about one resource of the text. */
export function placedRefusal(source: Source, error: unknown): unknown {
  if (!hasCode(error, 'RESTART_UNSAFE')) return error;
  const faults = mistakesOfResource(source, String(error.context['detail']));
  return faults.length === 0 ? error : new HoldfastError(error.code, { ...error.context, faults });
}

/** The first resource that `failure` blames: at the value that it quotes, or else at the resource's first line. */
export function mistakesOfResource(source: Source, failure: string): readonly Fault[] {
  const resources = listAt(listAt(source.value, 'groups')[0], 'resources');
  for (const [, name = '', code = '', rest = ''] of failure.matchAll(FAILURE)) {
    // A resource without a name has that of its type.
    const index = resources.findIndex(
      (resource) => (textAt(resource, 'name') ?? textAt(resource, 'type')) === name,
    );
    if (index < 0 || !isProblemCode(code)) continue;
    const path = ['groups', 0, 'resources', index];
    const words = rest.split(/[\s()=,;]+/).map((word) => word.replace(/:$/, ''));
    const quoted = scalarsIn(resources[index], path).find(
      ({ value, at }) => words.includes(value) && !['name', 'type'].includes(String(at.at(-1))),
    );
    const { cause, remedy } = PROBLEMS[code];
    const detail = `${name}: ${cause}`;
    source.error(code, quoted?.at ?? path, detail, `correct the definition, or ${remedy}`);
    return source.faults.slice(-1);
  }
  return [];
}

function scalarsIn(value: unknown, at: Path): readonly { value: string; at: Path }[] {
  if (!isComposite(value)) return typeof value === 'string' && value !== '' ? [{ value, at }] : [];
  return Object.entries(value).flatMap(([key, inner]) =>
    scalarsIn(inner, [...at, Array.isArray(value) ? Number(key) : key]),
  );
}
