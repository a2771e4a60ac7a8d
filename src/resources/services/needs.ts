/**
 * Tracks what the data of a service use on their node: locales, the libraries of extensions, and the local paths
 * of its settings (`local-paths.ts`). The owner asks its server and commits the list.
 * Each standby compares that list with what it has.
 *
 * A lack is only a warning, because the server may serve the rest without it, and the list may be out of date. Such a
 * node gets the group in a failover if no better one is left, but never in a planned move (`planner/placement.ts`).
 *
 * An owner records only what it has itself, or what an earlier owner had. So an extension that was removed years ago
 * counts against no node.
 */
import { dirname, isAbsolute, resolve } from 'node:path';
import type { Need } from '../../cluster/service-data.ts';
import { searchPath } from '../../linux/process/run.ts';
import { OK, type Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import type { Service, Site, Usage } from './port.ts';
import type { Setup } from './setup.ts';

/** Keeps the record and a command line small. */
const MOST_NEEDS = 200;
const LONGEST_NAME = 255;
/** Reads pairs of a test and a path. Prints `ok`, `denied` or `missing` for each. */
const CHECK = `while [ $# -gt 0 ]; do
  answer=ok; for test in $1; do [ "-$test" "$2" ] || answer=denied; done
  [ $answer = ok ] || [ -e "$2" ] || answer=missing
  printf '%s\\0' $answer; shift 2
done`;
/** As tests of test(1). A link leads to the group's storage, so it dangles on a standby. */
const TEST_OF_KIND = { file: 'e', library: 'e', directory: 'd', link: 'L', locale: '' };

/** `isDenied`: the path exists, but the service's user cannot use it as on the owner. */
export type Lack = Need & { readonly isDenied?: true };

type Node = { readonly service: Service; readonly site: Site; readonly setup: Setup };

const keyOf = ({ kind, name }: Need) => `${kind} ${name}`;

/** The needs for the record. Each appears once. `usage` is null if the server has told nothing. */
export async function needsToRecord(
  node: Node,
  usage: Pick<Usage, 'needs' | 'unread'> | null,
  recorded: readonly Need[],
): Promise<readonly Need[]> {
  const { needs = [], unread = [] } = usage ?? {};
  const unconfirmed = recorded.filter(({ of }) => usage === null || unread.includes(of));
  const all = [...needs, ...unconfirmed].filter(({ name }) => name.length <= LONGEST_NAME);
  const distinct = [...Map.groupBy(all, keyOf).values()]
    .flatMap((uses) => uses.find(({ isRequired }) => isRequired) ?? uses[0] ?? [])
    .slice(0, MOST_NEEDS);
  const missing = new Set((await missingHere(node, distinct)).map(keyOf));
  const known = new Set(recorded.map(keyOf));
  return distinct.flatMap((need): Need | readonly [] => {
    const { isMissing: _, ...present } = need;
    if (!missing.has(keyOf(need))) return present;
    // The server may have stopped using an unconfirmed need, and the operator may have removed it everywhere.
    return known.has(keyOf(need)) && needs.includes(need) ? { ...present, isMissing: true } : [];
  });
}

/** Looks with the rights of `setup`, because the service's user chooses these names. */
export async function missingHere(node: Node, needs: readonly Need[]): Promise<readonly Lack[]> {
  const checks = needs.flatMap((need) => pathsOf(node, need).map((path) => ({ need, path })));
  const argv = checks.flatMap(({ need: { kind, rights = '' }, path }) => [
    [TEST_OF_KIND[kind], ...rights].join(' '),
    path,
  ]);
  const [locales, answers] = await Promise.all([
    needs.some(({ kind }) => kind === 'locale') ? node.setup.output('locale', '-a') : '',
    checks.length === 0 ? [] : node.setup.list('sh', '-c', CHECK, 'sh', ...argv),
  ]);
  const installed = locales.split('\n').map(normalizedLocale);
  return needs.flatMap((need): Lack | readonly [] => {
    if (need.kind === 'locale') return installed.includes(normalizedLocale(need.name)) ? [] : need;
    const own = answers.filter((_, at) => checks[at]?.need === need);
    if (own.includes('ok')) return [];
    return own.includes('denied') && need.kind !== 'link' ? { ...need, isDenied: true } : need;
  });
}

function pathsOf({ service, site: { server } }: Node, { kind, name }: Need): readonly string[] {
  if (kind !== 'library') return kind === 'locale' ? [] : [name];
  const homes = isAbsolute(server.path) ? [dirname(server.path)] : searchPath();
  const places = service.libraryPlaces ?? [];
  return [...new Set(homes.flatMap((home) => places.map((place) => resolve(home, place, name))))];
}

/** The C library takes `de_DE.UTF-8` for `de_DE.utf8`. */
export const normalizedLocale = (name: string) =>
  name.replace(/(?<=\.)[^@]+/, (codeset) => codeset.toLowerCase().replace(/[^a-z\d]/g, ''));

/** The warning of a standby that lacks these. A move makes nothing worse if the owner serves without them too. */
export function judgeStandby(missing: readonly Lack[]): Outcome {
  const harmful = missing.filter(({ isRequired, isMissing }) => isRequired || !isMissing);
  if (harmful.length > 0 || missing.length === 0) return judgeMissing(harmful);
  return { ...judgeMissing(missing), code: 'SERVICE_NEED_MISSING_TOO' };
}

/** A failure that explains the first of these, and lists all of them in `missing`. OK if there is none. */
export function judgeMissing(lacks: readonly Lack[]): Outcome {
  const [first] = lacks;
  if (first === undefined) return OK;
  const lack = first.isDenied
    ? `the service's user may not ${verbOf(first)} on this node`
    : 'this node lacks';
  const detail = `${first.of} needs the ${keyOf(first)}, which ${lack}`;
  return { ...failed('SERVICE_NEED_MISSING', detail), missing: lacks.map(nameOf).join('; ') };
}

const verbOf = ({ rights }: Need) => (rights?.includes('w') ? 'write to' : 'use');

/** A locale or a library says by itself what to install. A path does not, so it comes with its setting. */
function nameOf(lack: Lack): string {
  if (lack.kind === 'locale' || lack.kind === 'library') return keyOf(lack);
  const right = lack.isDenied ? `the right to ${verbOf(lack)} ` : '';
  return `${right}${keyOf(lack)} of ${lack.of}`;
}

export function neededBySetting(setting: string, need: Pick<Need, 'kind' | 'name'>): Need {
  return { ...need, of: `the setting ${setting}`, isRequired: true };
}

/** A library as a server names it, with or without its suffix. */
export function library(file: string): Pick<Need, 'kind' | 'name'> {
  const name = file.endsWith('.so') ? file : `${file}.so`;
  return { kind: isAbsolute(name) ? 'file' : 'library', name };
}
