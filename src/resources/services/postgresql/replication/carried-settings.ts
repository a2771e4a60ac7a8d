/**
 * Carries the owner's settings to the standby, because they are not in the WAL. A file counts as a setting if it lies
 * at the top of the data directory, if its name ends in `.conf`, or if a setting names it. It must lie in the directory
 * of the `replicated` resource, so a node's own keys and includes belong outside.
 *
 * The server's user reads each file. It also writes it, unless only root controls the file's directory.
 */
import { hash } from 'node:crypto';
import { dirname, relative, resolve } from 'node:path';
import { isEqual } from '../../../../lib/equal.ts';
import { readdir, stat } from '../../../../linux/files.ts';
import { exposedPart } from '../../../../linux/host/trusted-path.ts';
import { isWithin } from '../../../../linux/mounts.ts';
import { MOST_SETTINGS_BYTES, type Settings } from '../../../../replica/exchange.ts';
import type { LegPlace } from '../../legs.ts';
import { DRAFT, type Setup, WRITE_WHOLE } from '../../setup.ts';
import { MEMO } from '../settings.ts';
import { allIncludes, readSettingsFiles } from '../settings-files.ts';
import { programOf } from './control-file.ts';
import { COPYING, causeIn, GENERATION, LABEL, stepFailure, UNARCHIVED } from './names.ts';

/** These describe one leg or one server, or are its output. */
const OF_ONE_LEG = [
  'PG_VERSION',
  'postmaster.*',
  'backup_label*',
  'backup_manifest',
  'tablespace_map*',
  'current_logfiles*',
  'promote',
  'logrotate',
  '*.signal',
  '*.tmp',
  '*.log',
  '*.interrupted',
  '.*',
  `*${DRAFT}`,
  LABEL,
  COPYING,
  GENERATION,
  UNARCHIVED,
  MEMO,
];
/** A larger file is a dump or a log. */
const LARGEST_FILE = '-512k';
const IS_SHARED = OF_ONE_LEG.map((name) => `! -name '${name}'`).join(' ');
export const IS_SETTING = `-xtype f -readable ${IS_SHARED} -size ${LARGEST_FILE}`;
/** In the data directory $0. The arguments are the paths that settings name. */
const LIST = `find "$0/" -mindepth 1 -maxdepth 1 ${IS_SETTING} -print0 &&
find "$0/" -mindepth 1 -maxdepth 3 -type d \\
  '(' -name base -o -name global -o -name 'pg_*' ! -name '*.d' -o ! -readable ')' \\
  -prune -o -name '*.conf' ${IS_SETTING} -print0 || exit
for path; do [ ! -f "$path" ] || find "$path" ${IS_SETTING} -print0; done`;
/** The copy belongs to the server's user, and PostgreSQL refuses a key of its own that others may read. */
const PRINT = `for path; do
  { [ ! -O "$path" ] && echo 600 || stat -Lc%a "$path"; } && base64 -w0 "$path" && echo . || exit
done`;
/** Writes the file $0 with the mode $1 and the owner $2. */
const WRITE = `${WRITE_WHOLE}; umask 022; mkdir -p "$(dirname "$0")" && umask 077 && base64 -d > "$0.tmp" &&
write_whole "$0" "$1" < "$0.tmp" && chown -h "$2" "$0"
status=$?; rm -f "$0.tmp"; exit $status`;

type Reading = {
  readonly settings: Settings;
  /** If none of these has changed, the settings have not. */
  readonly watched: readonly string[];
  readonly fingerprint: string;
};

export class CarriedSettings {
  #read: (Reading & { readonly fault: string | null }) | null = null;
  #applied: (Reading & { readonly digest: string }) | null = null;

  /** On the owner. `fault`: a server would not start with these settings, so the standby should keep its own. */
  async read(place: LegPlace): Promise<{ settings: Settings; fault: string | null }> {
    if (this.#read !== null && (await isUnchanged(this.#read))) return this.#read;
    const reading = await readFiles(place);
    const parse = [programOf(place, 'postgres'), '-C', 'port', '-D', place.site.directory];
    const { status, stderr } = await place.setup.ask(...parse);
    this.#read = { ...reading, fault: status === 0 ? null : causeIn(stderr) };
    return this.#read;
  }

  /** On the standby: the digest of the owner's settings that it has. Null: it has others, or does not know. */
  async digest(place: LegPlace): Promise<string | null> {
    const applied = this.#applied;
    if (applied === null || (await isUnchanged(applied))) return applied?.digest ?? null;
    const now = await readFiles(place);
    this.#applied = now.settings.digest === applied.settings.digest ? { ...applied, ...now } : null;
    return this.#applied?.digest ?? null;
  }

  /** On the standby. `finish` may change the files once more. */
  async apply(place: LegPlace, wanted: Settings, finish: () => Promise<void>): Promise<void> {
    const { site } = place;
    this.#applied = null;
    const { files: own } = (await readFiles(place)).settings;
    for (const file of wanted.files) {
      const path = resolve(site.copied, file.path);
      if (!isWithin(path, site.copied)) throw stepFailure(`${path} lies outside ${site.copied}`);
      if (own.some((each) => isEqual(textOf(each), textOf(file)))) continue;
      const content = file.content.toBase64();
      const mode = (file.mode & 0o777).toString(8);
      const write = ['sh', '-c', WRITE, path, mode, `+${site.account.uid}`];
      const { status, stderr } = await (await writerOf(path, place)).askWith(content, ...write);
      if (status !== 0) throw stepFailure(`${path} cannot be written: ${causeIn(stderr)}`);
    }
    const removed = own.filter(({ path }) => !wanted.files.some((file) => file.path === path));
    for (const path of removed.map((file) => resolve(site.copied, file.path)))
      await (await writerOf(path, place)).run('rm', '-f', path);
    await finish();
    this.#applied = { ...(await readFiles(place)), digest: wanted.digest };
  }
}

async function writerOf(path: string, { setup }: LegPlace): Promise<Setup> {
  return (await setup.wait(exposedPart(dirname(path)))) === null ? setup.asRoot : setup;
}

const textOf = ({ path, mode, content }: Settings['files'][number]) => [
  path,
  mode,
  content.toBase64(),
];

async function readFiles(place: LegPlace): Promise<Reading> {
  const { site, setup } = place;
  const parsed = await readSettingsFiles(site, setup);
  const values = parsed.lines.flatMap(({ text }) => /^[^#']*'([^']+)'/.exec(text)?.[1] ?? []);
  const inside = (paths: readonly string[]) =>
    [...new Set(paths.map((path) => resolve(site.directory, path)))]
      .filter((path) => isWithin(path, site.copied))
      .toSorted();
  const named = inside([...parsed.lines.map(({ file }) => file), ...values]);
  const paths = inside(await setup.list('sh', '-c', LIST, site.directory, ...named));
  const includes = allIncludes(parsed).map(({ path }) => path);
  const watched = inside([site.directory, ...paths, ...paths.map(dirname), ...includes]);
  // It comes before the contents, so a change in between is noticed next time.
  const fingerprint = await fingerprintOf(watched);
  const lines = (await setup.output('sh', '-c', PRINT, 'sh', ...paths)).split('\n');
  const files = paths.map((path, at) => ({
    path: relative(site.copied, path),
    mode: Number.parseInt(lines[2 * at] ?? '', 8),
    content: Uint8Array.fromBase64(lines[2 * at + 1]?.slice(0, -1) ?? ''),
  }));
  if (files.reduce((sum, { content }) => sum + content.length, 0) > MOST_SETTINGS_BYTES)
    throw stepFailure(
      `the small files in ${site.directory} exceed 2 MiB; move those that are no settings`,
    );
  const digest = hash('sha256', JSON.stringify(files.map(textOf)));
  return { settings: { digest, files }, watched, fingerprint };
}

async function isUnchanged({ watched, fingerprint }: Reading): Promise<boolean> {
  return fingerprint === (await fingerprintOf(watched));
}

async function fingerprintOf(paths: readonly string[]): Promise<string> {
  return JSON.stringify(await Promise.all(paths.map((path) => stateOf(path).catch(() => null))));
}

/** A stop removes the lock file. That must not count as a change, because clients wait for the update that follows. */
async function stateOf(path: string): Promise<readonly (string | number)[]> {
  const file = await stat(path);
  if (!file.isDirectory()) return [file.ino, file.size, file.ctimeMs];
  const names = (await readdir(path)).filter((name) => name !== 'postmaster.pid');
  return [file.mode, file.uid, ...names.toSorted()];
}
