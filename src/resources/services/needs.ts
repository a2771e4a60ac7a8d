/**
 * Tracks what the data of a service use on their node: locales, the libraries of extensions, and files such as TLS
 * keys. The owner asks its server and commits the list. Each standby compares that list with what it has.
 *
 * A lack is only a warning, because the server may serve the rest without it, and the list may be out of date. Such a
 * node gets the group in a failover if no better one is left, but never in a planned move (`planner/placement.ts`).
 *
 * An owner records only what it has itself, or what an earlier owner had. So an extension that was removed years ago
 * counts against no node.
 */
import { dirname, isAbsolute, resolve } from 'node:path';
import type { Need } from '../../cluster/service-data.ts';
import { isWithin } from '../../linux/mounts.ts';
import { searchPath } from '../../linux/process/run.ts';
import { OK, type Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import type { Service, Site, Usage } from './port.ts';
import type { Setup } from './setup.ts';

/** Keeps the record and a command line small. */
const MOST_NEEDS = 200;
const LONGEST_NAME = 255;
const VOLATILE = ['/run', '/dev/shm'];
/** Prints each of its arguments that exists. */
const EXISTING = 'for path; do if [ -e "$path" ]; then printf "%s\\0" "$path"; fi; done';

type Node = { readonly service: Service; readonly site: Site; readonly setup: Setup };

const keyOf = ({ kind, name }: Need) => `${kind} ${name}`;

/** The needs for the record. Each appears once. `usage` is null if the server has told nothing. */
export async function needsToRecord(
  node: Node & { readonly mountPoints: readonly string[] },
  usage: Usage | null,
  recorded: readonly Need[],
): Promise<readonly Need[]> {
  const { needs = [], unread = [] } = usage ?? {};
  const unconfirmed = recorded.filter(({ of }) => usage === null || unread.includes(of));
  const all = [...needs, ...unconfirmed].filter(({ name }) => name.length <= LONGEST_NAME);
  const distinct = [...Map.groupBy(all, keyOf).values()]
    .flatMap((uses) => uses.find(({ isRequired }) => isRequired) ?? uses[0] ?? [])
    .slice(0, MOST_NEEDS);
  const local = await withoutFilesOfGroup(node, distinct);
  const missing = await missingHere(node, local);
  const known = new Set(recorded.map(keyOf));
  return local.flatMap((need): Need | readonly [] => {
    const { isMissing: _, ...present } = need;
    if (!missing.includes(need)) return present;
    // The server may have stopped using an unconfirmed need, and the operator may have removed it everywhere.
    return known.has(keyOf(need)) && needs.includes(need) ? { ...present, isMissing: true } : [];
  });
}

/**
 * No standby has a file on the shared disk, or one that the group writes as it starts. A path with a link may pass
 * through either, so it does not count.
 */
async function withoutFilesOfGroup(
  { setup, mountPoints }: Pick<Node, 'setup'> & { readonly mountPoints: readonly string[] },
  needs: readonly Need[],
): Promise<readonly Need[]> {
  const files = needs.filter(({ kind }) => kind === 'file');
  if (files.length === 0) return needs;
  const targets = await setup.list(
    'realpath',
    '-mz',
    '--',
    ...files.map(({ name }) => name),
    ...mountPoints,
  );
  const ofGroup = [...targets.slice(files.length), ...VOLATILE];
  const moving = files.filter(
    ({ name }, at) => name !== targets[at] || ofGroup.some((point) => isWithin(name, point)),
  );
  return needs.filter((need) => !moving.includes(need));
}

/** Looks with the rights of `setup`, because the service's user chooses these names. */
export async function missingHere(node: Node, needs: readonly Need[]): Promise<readonly Need[]> {
  const paths = needs.flatMap((need) => pathsOf(node, need));
  const [locales, existing] = await Promise.all([
    needs.some(({ kind }) => kind === 'locale') ? node.setup.output('locale', '-a') : '',
    paths.length === 0 ? [] : node.setup.list('sh', '-c', EXISTING, 'sh', ...paths),
  ]);
  const installed = locales.split('\n').map(normalizedLocale);
  const present = new Set(existing);
  return needs.filter((need) =>
    need.kind === 'locale'
      ? !installed.includes(normalizedLocale(need.name))
      : !pathsOf(node, need).some((path) => present.has(path)),
  );
}

function pathsOf({ service, site: { server } }: Node, { kind, name }: Need): readonly string[] {
  if (kind !== 'library') return kind === 'file' ? [name] : [];
  const homes = isAbsolute(server.path) ? [dirname(server.path)] : searchPath();
  const places = service.libraryPlaces ?? [];
  return [...new Set(homes.flatMap((home) => places.map((place) => resolve(home, place, name))))];
}

/** The C library takes `de_DE.UTF-8` for `de_DE.utf8`. */
export const normalizedLocale = (name: string) =>
  name.replace(/(?<=\.)[^@]+/, (codeset) => codeset.toLowerCase().replace(/[^a-z\d]/g, ''));

/** The warning of a standby that lacks these. A move makes nothing worse if the owner serves without them too. */
export function judgeStandby(missing: readonly Need[]): Outcome {
  const harmful = missing.filter(({ isRequired, isMissing }) => isRequired || !isMissing);
  if (harmful.length > 0 || missing.length === 0) return judgeMissing(harmful);
  return { ...judgeMissing(missing), code: 'SERVICE_NEED_MISSING_TOO' };
}

/** A failure that names the first of these, or OK if there is none. */
export function judgeMissing([need]: readonly Need[]): Outcome {
  if (need === undefined) return OK;
  const detail = `${need.of} needs the ${keyOf(need)}, which this node lacks`;
  return { ...failed('SERVICE_NEED_MISSING', detail), missing: keyOf(need) };
}

/** The local files among these values of settings. A relative path lies in the service's directory. */
export function filesNeeded(settings: Iterable<readonly [name: string, path: string]>): Need[] {
  return [...settings].flatMap(([name, path]) =>
    isAbsolute(path) ? neededBySetting(name, { kind: 'file', name: path }) : [],
  );
}

export function neededBySetting(setting: string, need: Pick<Need, 'kind' | 'name'>): Need {
  return { ...need, of: `the setting ${setting}`, isRequired: true };
}

/** A library as a server names it, with or without its suffix. */
export function library(file: string): Pick<Need, 'kind' | 'name'> {
  const name = file.endsWith('.so') ? file : `${file}.so`;
  return { kind: isAbsolute(name) ? 'file' : 'library', name };
}
