/**
 * Reads how this node sorts text for PostgreSQL, without a database.
 *
 * PostgreSQL takes the version of the C library or of ICU for the version of a collation. But a locale can get other
 * rules under the same version, and C.UTF-8 has no version at all. So the node also sorts a sample in each locale.
 *
 * A reading starts several programs, and a failover must not wait for them. So it is kept for as long as the files
 * that it depends on are unchanged. The regular checks of a standby make it, and a start only looks at those files.
 */
import { hash } from 'node:crypto';
import { dirname } from 'node:path';
import type { SortRules } from '../../../cluster/service-data.ts';
import type { Millis } from '../../../lib/ids.ts';
import { stat } from '../../../linux/files.ts';
import { gnuProgram } from '../../../linux/process/portable-commands.ts';
import { type RunOptions, run } from '../../../linux/process/run.ts';
import { normalizedLocale } from '../needs.ts';
import { as, type Site } from '../port.ts';
import { setupFailure } from '../setup.ts';

const LOCALES = '/usr/lib/locale';
/** Each installation of a library rewrites the first of these. */
const OF_MACHINE = ['/etc/ld.so.cache', '/etc/ld.so.preload', LOCALES, `${LOCALES}/locale-archive`];
/** A node with more locales than this sorts the sample only in those that it is asked for. */
const MOST_UNUSED_LOCALES = 24;
const TIMEOUT_MS: Millis = 60_000;

/**
 * Prints the version of the C library, the file from which the server $0 gets ICU's collations, and the locales.
 * Reference: ld.so(8), LD_DEBUG.
 */
const PRINT_LIBRARIES = String.raw`libc=$(getconf GNU_LIBC_VERSION); echo "$libc"
icu=$(LD_BIND_NOW=1 LD_DEBUG=bindings "$0" -V 2>&1 | sed -n '/ucol_getVersion/{s/.* to \(.*\) \[.*/\1/p;q}')
icu=$(realpath -q "$icu"); echo "$icu"
locale -a || :`;

type Libraries = Pick<SortRules, 'libc' | 'icu'> & { readonly locales: readonly string[] };
type Reading<T> = { readonly files: string; readonly value: Promise<T> };

/** By the path of the server. */
const libraries = new Map<string, Reading<Libraries>>();
/** By the name of the locale. */
const orders = new Map<string, Reading<string>>();

/**
 * `orders` has those of `wanted` that are installed. It also has the other UTF-8 locales, because a client may use one
 * of them at any moment.
 *
 * @param wanted normalized names of locales
 * @throws HoldfastError if a program fails
 */
export async function sortRulesHere(site: Site, wanted: readonly string[]): Promise<SortRules> {
  const { path } = site.server;
  const [ofMachine, ofServer] = await Promise.all([
    stateOf(OF_MACHINE),
    stateOf([path, `${dirname(path)}/../lib`]),
  ]);
  const { locales, ...versions } = await whileUnchanged(libraries, path, ofMachine + ofServer, () =>
    readLibraries(site),
  );
  const unicode = locales.filter((name) => normalizedLocale(name).includes('.utf8'));
  const unused = unicode.length <= MOST_UNUSED_LOCALES ? unicode : [];
  const chosen = locales.filter(
    (name) => unused.includes(name) || wanted.includes(normalizedLocale(name)),
  );
  const entries = chosen.map(async (name) => {
    const files = ofMachine + (await stateOf([`${LOCALES}/${name}/LC_COLLATE`]));
    const order = await whileUnchanged(orders, name, files, () => sortSample(site, name));
    return [normalizedLocale(name), order] as const;
  });
  return { ...versions, orders: Object.fromEntries(await Promise.all(entries)) };
}

async function stateOf(paths: readonly string[]): Promise<string> {
  const files = await Promise.all(paths.map((path) => stat(path).catch(() => null)));
  return JSON.stringify(files.map((file) => [file?.ino, file?.size, file?.ctimeMs]));
}

/** A reading that has failed is not kept. */
function whileUnchanged<T>(
  readings: Map<string, Reading<T>>,
  key: string,
  files: string,
  read: () => Promise<T>,
): Promise<T> {
  const last = readings.get(key);
  if (last?.files === files) return last.value;
  const value = read();
  readings.set(key, { files, value });
  value.catch(() => readings.delete(key));
  return value;
}

async function readLibraries(site: Site): Promise<Libraries> {
  const printed = await output(site, ['sh', '-c', PRINT_LIBRARIES, site.server.path]);
  const [libc = '', icu = '', ...locales] = printed.split('\n');
  return { libc: libc.replace(/^glibc /, ''), icu: icu.replace(/.*\//, ''), locales };
}

async function sortSample(site: Site, locale: string): Promise<string> {
  const options = { input: sample(), environment: { LC_ALL: locale } };
  const argv = [await gnuProgram('sort'), '--stable'];
  return hash('sha256', await output(site, argv, options)).slice(0, 12);
}

/** The service's user may own the server's program, so root must not run it. */
async function output({ account }: Site, argv: readonly string[], options?: Partial<RunOptions>) {
  const bound = { ...options, timeoutMs: TIMEOUT_MS, directory: '/' };
  const { status, stdout, stderr } = await run(as(account, ...argv), bound);
  if (status === 0) return stdout;
  throw setupFailure(`cannot tell how this node sorts text: ${stderr.trim()}`);
}

/**
 * Each character of the alphabetic scripts, some of each other block, and each pair of ASCII characters, which shows
 * contractions such as `ch` and the weight of punctuation. Records hold its hash, so the sample must never change.
 */
function sample(): string {
  const characters = (first: number, last: number, step = 1) =>
    Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, at) =>
      String.fromCodePoint(first + at * step),
    );
  const ascii = characters(0x20, 0x7e);
  return [
    ...characters(0x20, 0x30ff),
    ...characters(0x3100, 0xd7ff, 37),
    ...characters(0xe000, 0x2_ffff, 61),
    ...ascii.flatMap((first) => ascii.map((second) => `${first}${second}a`)),
    '',
  ].join('\n');
}
