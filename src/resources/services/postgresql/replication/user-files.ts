/**
 * Keeps the user's files in the data directory, such as dumps and logs, through a copy. pg_rewind removes whatever the
 * owner lacks, and pg_basebackup needs an empty directory. So those files wait in a directory beside the data.
 *
 * If the copy brings a file of the same name, the leg's own file replaces it, because the other one is still on the
 * owner. So repeated failovers pile up no versions. Each step may be interrupted and repeated, and runs as the
 * server's user.
 *
 * Reference: the PostgreSQL manual, "Database File Layout" and pg_rewind.
 */
import { relative } from 'node:path';
import { isWithin, mounts } from '../../../../linux/mounts.ts';
import type { LegPlace } from '../../legs.ts';
import { DRAFT } from '../../setup.ts';
import { MEMO } from '../settings.ts';
import { KEPT } from '../shutdown.ts';
import { IS_SETTING } from './carried-settings.ts';
import { GENERATION, stepFailure, UNARCHIVED } from './names.ts';

/** A copy may replace these entries of the data directory, and the settings. */
const OF_SERVER =
  `base global pg_commit_ts pg_dynshmem pg_logical pg_multixact pg_notify pg_replslot pg_serial
  pg_snapshots pg_stat pg_stat_tmp pg_subtrans pg_tblspc pg_twophase pg_wal pg_xact
  PG_VERSION postmaster.pid postmaster.opts backup_label backup_label.old backup_manifest tablespace_map
  tablespace_map.old current_logfiles current_logfiles.tmp postgresql.auto.conf.tmp promote logrotate
  recovery.signal standby.signal ${GENERATION} ${UNARCHIVED} ${MEMO} *${KEPT} *${DRAFT}`.split(
    /\s+/,
  );

/** Runs find(1) with the arguments on the entries of $0 that are no settings. */
const FIND = `[ ! -d "$0" ] || exec find "$0/" -mindepth 1 -maxdepth 1 ! '(' ${IS_SETTING} ')' "$@"`;

/**
 * `merge FROM TO` moves a tree into another one. Of two files with one name, one goes if the other begins with all its
 * bytes, as after an interrupted copy. Otherwise FROM gets another name, unless $replaces is set.
 *
 * If the data directory is a mount point, no rename leads out of it. The original then stays until its copy is durable.
 */
const MERGE = `exists() { [ -e "$1" ] || [ -L "$1" ]; }
is() { [ "$1" "$2" ] && [ ! -L "$2" ]; }
covers() {
  if [ -L "$1" ] && [ -L "$2" ]; then [ "$(readlink "$1")" = "$(readlink "$2")" ]; return; fi
  is -f "$1" && is -f "$2" && size=$(stat -c%s "$2") && cmp -s -n "$size" "$1" "$2" &&
    { [ "$(stat -c%s "$1")" -gt "$size" ] || [ ! "$1" -nt "$2" ]; }
}
move() {
  if [ "$(stat -Lc'%d %m' "\${1%/*}/.")" = "$(stat -Lc'%d %m' "\${2%/*}/.")" ]; then mv -T "$1" "$2"; return; fi
  draft=\${2%/*}/${DRAFT}
  rm -rf "$draft" && cp -aT "$1" "$draft" && sync -f "\${2%/*}" || { rm -rf "$draft"; return 1; }
  mv -T "$draft" "$2" && sync -d "\${2%/*}" && rm -rf "$1"
}
each() {
  for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    if [ "$entry" = "$1/${DRAFT}" ]; then rm -rf "$entry"
    elif exists "$entry"; then ("$3" "$entry" "$2/\${entry##*/}"); fi || return
  done
}
merge() {
  if ! exists "$2"; then move "$1" "$2"
  elif is -d "$1" && is -d "$2"; then each "$1" "$2" merge && rmdir "$1"
  elif covers "$2" "$1"; then rm -f "$1"
  elif [ -n "$replaces" ] || covers "$1" "$2"; then rm -rf "$2" && move "$1" "$2"
  else merge "$1" "$2.kept"; fi
}`;
/** Moves the arguments into $0. A file from an interrupted copy may replace one there, so it is synced first. */
const SET_ASIDE = `${MERGE}; replaces=; sync -f "\${1%/*}" || exit
for path; do (merge "$path" "$0/\${path##*/}") || exit; done; sync -f "$0"`;
/** From $0 into $1. An extension may keep data in a directory `pg_*`, so the owner's files keep their names there. */
const PUT_BACK = `${MERGE}; restore() {
  replaces=yes; case \${1##*/} in pg_log) ;; pg_*) ! is -d "$1" || replaces= ;; esac; merge "$1" "$2"
}
[ -z "$(ls -A "$0" 2> /dev/null)" ] || { each "$0" "$1" restore && sync -f "$0" "$1"; }`;

/** An entry that vanishes during the search is not readable either. */
const FIRST_UNREADABLE = `find "$0/" "$0"/pg_tblspc/*/PG_* \\
  '(' -type f ! -readable -o -type d ! '(' -readable -executable ')' ')' -exec test -e {} ';' -print -quit`;

/** On the owner. A copy fails on such an entry, but only after it has destroyed the other leg. Empty: there is none. */
export async function firstUnreadable({ site, setup }: LegPlace): Promise<string> {
  return (await setup.ask('sh', '-c', FIRST_UNREADABLE, site.directory)).stdout.trim();
}

export const shelterOf = ({ site }: LegPlace): string => `${site.directory}.holdfast-kept`;

/** The command that ends a copy. It also brings back what an earlier copy has left in the shelter. */
export const putBackCommand = (place: LegPlace): readonly string[] => [
  'sh',
  '-c',
  PUT_BACK,
  shelterOf(place),
  place.site.directory,
];

/**
 * The command that moves the user's files into the shelter, which must exist by then. Null: there are none.
 *
 * @param linked the tablespaces and the directory of the WAL, which may lie in the data directory
 * @throws HoldfastError REPLICA_STEP_FAILED if the server's user cannot move the files
 */
export async function setAsideCommand(
  place: LegPlace,
  linked: readonly string[],
): Promise<readonly string[] | null> {
  const { directory, account } = place.site;
  const isBelow = (path: string) => path !== directory && isWithin(path, directory);
  const topOf = (path: string) => relative(directory, path).split('/')[0] ?? '';
  const ofServer = [...OF_SERVER, ...linked.filter(isBelow).map(topOf)];
  const find = ['sh', '-c', FIND, directory, ...ofServer.flatMap((name) => ['!', '-name', name])];
  const mounted = mounts().find(
    (mount) => isBelow(mount.directory) && !ofServer.includes(topOf(mount.directory)),
  );
  if (mounted !== undefined)
    throw stepFailure(`a copy would empty the mount ${mounted.directory}; mount it elsewhere`);
  // A directory can only be renamed by a user who may write to it.
  const isStuck = `find "$@" -type d ! '(' -readable -writable -executable ')' -print0 -quit`;
  const [stuck] = await place.setup.list(...find, '-exec', 'sh', '-c', isStuck, 'sh', '{}', '+');
  if (stuck !== undefined)
    throw stepFailure(
      `${account.name} cannot move ${stuck} out of the way of a copy; let that user write to it, or move it elsewhere`,
    );
  if ((await place.setup.output(...find, '-printf', 'found', '-quit')) === '') return null;
  return [...find, '-exec', 'sh', '-c', SET_ASIDE, shelterOf(place), '{}', '+'];
}
