/**
 * Turns the paths that a service's settings name into needs of a standby (`needs.ts`). It judges each path by what
 * the owner has there, and not by the name of its setting:
 *
 * | On the owner | A standby needs |
 * |---|---|
 * | a directory | that directory, with the same rights for the service's user |
 * | a log, a file that the server is writing, or nothing yet | the directory of that file |
 * | any other file | that file |
 * | a local link into the group's storage | that link |
 * | a link from the group's storage to a local path | what that path needs |
 *
 * A value that leads nowhere on the owner is probably no path, so it appears neither in a need nor in an argument.
 */
import { dirname, isAbsolute, resolve } from 'node:path';
import type { Need } from '../../cluster/service-data.ts';
import { isWithin } from '../../linux/mounts.ts';
import type { DataOptions } from './data-directory.ts';
import { type OpenFile, openFilesAt } from './open-files.ts';
import { sharedStorage } from './places.ts';
import type { NamedPath } from './setting-paths.ts';
import { type Setup, setupFailure } from './setup.ts';

const MOST_PATHS = 1_000;
const MOST_LINKS = 4;
/** Every machine has these directories. */
const UNIVERSAL = ['/', '/usr', '/tmp', '/var/tmp', '/run', '/dev/shm'];
/** The kernel or Holdfast provides what lies there. */
const PROVIDED = /^\/(proc|sys|dev(?!\/shm))(\/|$)|^\/(run|var\/cache)\/holdfast\./;
/** A reboot empties these, so another program of the group may fill them as it starts. */
const VOLATILE = ['/run', '/dev/shm'];
export const LOG = /^\/var\/log\/|[._-](log|err)$/;
/** Whoever uses such a file creates it. */
const LOCK = /\.(lock|lck|pid)$/;

/** Prints the fields of `Facts` for each line of its input. It starts a program only for a link or an executable. */
const LOOK = `while IFS= read -r path; do
  case $path in /*) ;; *) path=$(command -v -- "$path"); case $path in /*) ;; *) path=/dev/null ;; esac ;; esac
  if [ -d "$path" ]; then type=directory; elif [ -f "$path" ]; then type=file
  elif [ -e "$path" ]; then type=special; else type=missing; fi
  rights=; [ ! -r "$path" ] || rights=r; [ ! -w "$path" ] || rights=\${rights}w
  [ ! -x "$path" ] || case $type in
    directory) rights=\${rights}x ;;
    file) case $(head -c2 "$path") in '#!' | ?E) rights=\${rights}x ;; esac ;;
  esac
  link= next= target=$path part=$path
  while [ -n "$part" ]; do [ ! -L "$part" ] || link=$part; part=\${part%/*}; done
  [ -z "$link" ] || { next=$(readlink "$link"); target=$(realpath -m "$path"); }
  printf '%s\\0' "$path" "$type" "$rights" "$link" "$next" "$target"
done`;
const FIELDS = 6;

/** What the service's user finds at a path. */
type Facts = {
  readonly path: string;
  readonly type: string;
  /** Some of the letters `rwx`. A file has `x` only if it is a program. */
  readonly rights: string;
  /** The first link on the way, and its content. Empty: there is none. */
  readonly link: string;
  readonly next: string;
  /** Without links. */
  readonly target: string;
};

/** A path that does not move with the group. */
export type LocalPath = NamedPath & Facts & { readonly parent: Facts };

export type LocalPaths = {
  readonly needs: readonly Need[];
  readonly paths: readonly LocalPath[];
  /** The files at these paths that the server holds open for writing. */
  readonly open: readonly OpenFile[];
};

export async function judgePaths(
  options: DataOptions,
  named: readonly NamedPath[],
): Promise<LocalPaths> {
  if (named.length === 0) return { needs: [], paths: [], open: [] };
  const isOfGroup = await storageOf(options);
  const found = await outsideStorage(named, isOfGroup, options.setup);
  const links = found.filter(({ target }) => isOfGroup(target));
  const paths = found.filter(({ target }) => !isOfGroup(target) && !PROVIDED.test(target));
  const inUse = paths.filter(({ isOnlyEntered }) => !isOnlyEntered);
  const writable = inUse.filter((path) => existingPart(path).rights.includes('w'));
  const open = await openFilesAt(
    writable.flatMap(({ target }) => (target === '/' ? [] : target)),
    options,
  );
  const recorded = options.record()?.needs ?? [];
  const isFilledByGroup = ({ target }: Facts) =>
    options.followsPrograms && VOLATILE.some((directory) => isWithin(target, directory));
  const needs = [
    ...links.map(({ link, of }): Need => ({ kind: 'link', name: link, of })),
    ...paths
      .filter((path) => !isFilledByGroup(path) && !isCarried(path, options))
      .flatMap((path) => needOf(path, open, recorded) ?? []),
  ];
  return {
    needs: needs.flatMap((need) =>
      UNIVERSAL.includes(need.name) ? [] : { ...need, isRequired: true },
    ),
    paths: inUse,
    open,
  };
}

/** The standby of a replicated service has its own directory, so that is no storage of the group. */
async function storageOf({ site, mountPoints, setup }: DataOptions) {
  if (site.copied !== undefined) return () => false;
  const { own } = await setup.wait(sharedStorage(mountPoints));
  const homes = [site.directory, ...mountPoints, ...own.map(({ directory }) => directory)];
  return (path: string) => homes.some((home) => isWithin(path, home));
}

/** A replicated service sends these files to its standby. */
function isCarried({ type, target, rights }: Facts, { site: { copied } }: DataOptions): boolean {
  const isData = type === 'file' && !rights.includes('x');
  return copied !== undefined && isData && isWithin(target, copied);
}

/** Follows a path in the storage only to its first local name, because each node may have its own links from there. */
async function outsideStorage(
  named: readonly NamedPath[],
  isOfGroup: (path: string) => boolean,
  setup: Setup,
): Promise<readonly LocalPath[]> {
  const found: LocalPath[] = [];
  let rest = named.filter(({ path }) => !/[\n\0]/.test(path) && !PROVIDED.test(path));
  for (let links = 0; links <= MOST_LINKS && rest.length > 0; links += 1) {
    const seen = await look(rest.slice(0, MOST_PATHS), setup);
    found.push(...seen.filter(({ path }) => !isOfGroup(path)));
    rest = seen
      .filter(({ path, target }) => isOfGroup(path) && !isOfGroup(target))
      .map((seen) => ({ ...seen, path: behindFirstLink(seen) }));
  }
  return found;
}

const behindFirstLink = ({ path, link, next }: Facts) =>
  resolve(dirname(link), `${next}${path.slice(link.length)}`);

async function look(named: readonly NamedPath[], setup: Setup): Promise<readonly LocalPath[]> {
  const lines = named.map(({ path }) => `${path}\n${isAbsolute(path) ? dirname(path) : '/'}\n`);
  const { status, stdout, stderr } = await setup.askWith(lines.join(''), 'sh', '-c', LOOK);
  if (status !== 0) throw setupFailure(`the paths of its settings cannot be checked: ${stderr}`);
  const fields = stdout.split('\0');
  const factsAt = (index: number): Facts => {
    const [path = '', type = '', rights = '', link = '', next = '', target = ''] = fields.slice(
      index * FIELDS,
      (index + 1) * FIELDS,
    );
    return { path, type, rights, link, next, target };
  };
  return named.map((path, at) => ({ ...path, ...factsAt(2 * at), parent: factsAt(2 * at + 1) }));
}

const existingPart = (path: LocalPath): Facts => (path.type === 'missing' ? path.parent : path);

function needOf(local: LocalPath, open: readonly OpenFile[], recorded: readonly Need[]) {
  const { path, of, type, rights, parent, target, isCreated } = local;
  const need = (kind: Need['kind'], name: string, wanted: string): Need => ({
    kind,
    name,
    of,
    rights: wanted,
  });
  const mayCreate = parent.type === 'directory' && parent.rights.includes('w');
  const directory = mayCreate ? need('directory', parent.path, parent.rights) : null;
  if (type === 'special') return null;
  if (type === 'missing') {
    // An earlier owner has had it, so this node lacks it.
    const lacked = [path, ...(mayCreate ? [] : [parent.path])];
    const earlier = recorded.find(({ name }) => lacked.includes(name));
    const isAsRecorded = earlier !== undefined && !(mayCreate && (isCreated || isLog(earlier)));
    return isAsRecorded ? { ...earlier, of } : directory;
  }
  if (isCreated && mayCreate) return directory;
  if (type === 'directory') return need('directory', path, local.isOnlyEntered ? 'x' : rights);
  const isOpen = open.some((file) => file.path === target);
  const isOutput = isCreated || isOpen || LOG.test(path) || LOCK.test(path);
  if (!isOutput || !rights.includes('w')) return need('file', path, rights.replace('w', ''));
  return directory ?? need('file', path, 'w');
}

const isLog = ({ kind, rights }: Need) => kind === 'file' && rights === 'w';
