/** The files and settings of Redis. It cannot print them without a start, so this module reads them as Redis does. */

import { resolve } from 'node:path';
import { type Entry, expandIncludes } from '../includes.ts';
import type { Place, Site } from '../port.ts';
import type { Setting } from '../setting-paths.ts';
import { MALFORMED } from '../setting-paths.ts';
import type { Setup } from '../setup.ts';

/** The names are relative to the service's directory. */
export type RedisFiles = {
  readonly snapshot: string;
  /** The append-only file of Redis 6. Redis 7 moves it into `logDirectory` at its first start. */
  readonly singleLog: string;
  readonly logDirectory: string;
  /** Lists the parts of the append-only file since Redis 7. */
  readonly manifest: string;
  /** The setting `dir`, which Holdfast's command line overrides. */
  readonly configuredDirectory: string;
  /** Whether Redis keeps its append-only file up to date even without Holdfast's command line. */
  readonly isLogEnabled: boolean;
  /** The last value of each setting, by its name in lower case. */
  readonly settings: ReadonlyMap<string, string>;
  /** All settings in their order. Some may appear several times. */
  readonly lines: readonly Setting[];
  /** The patterns of all `include` lines. */
  readonly includes: readonly string[];
};

const SETTING = /^[ \t]*["']?([\w.-]+)["']?[ \t]+(["']?)(.*?)\2[ \t]*$/;
const NO_COMMENT = /^[ \t]*[^#\s].*/gm;
/** Prints the files that match the pattern $1, which may be relative to the directory $0. */
const PRINT = 'cd "$0" && IFS= && sed -s -e "" -- $1';

export async function filesOf({ directory }: Site, setup: Setup): Promise<RedisFiles> {
  const lines = await expandIncludes('redis.conf', async (pattern) =>
    entriesIn(await setup.read('sh', '-c', PRINT, directory, pattern)),
  );
  const settings = new Map(lines);
  const singleLog = settings.get('appendfilename') ?? 'appendonly.aof';
  const logDirectory = settings.get('appenddirname') ?? 'appendonlydir';
  return {
    snapshot: settings.get('dbfilename') ?? 'dump.rdb',
    singleLog,
    logDirectory,
    manifest: `${logDirectory}/${singleLog}.manifest`,
    configuredDirectory: settings.get('dir') ?? '.',
    isLogEnabled: settings.get('appendonly')?.toLowerCase() === 'yes',
    settings,
    lines,
    includes: lines.filter(([name]) => name === 'include').map(([, pattern]) => pattern),
  };
}

function entriesIn(text: string): readonly Entry<Setting>[] {
  return (text.match(NO_COMMENT) ?? []).flatMap((line): Entry<Setting>[] => {
    const [, spelling = MALFORMED, , value = line] = SETTING.exec(line) ?? [];
    const name = spelling.toLowerCase().replace(/^slaveof$/, 'replicaof');
    const setting = { kind: 'content', content: [name, value] } as const;
    return name === 'include' ? [setting, { kind: 'include', path: value }] : [setting];
  });
}

/** The files that a start reads besides `redis.conf`. TLS files are left out, because each node may have its own. */
export function settingsPlaces({ directory }: Site, { settings, includes }: RedisFiles): Place[] {
  const place = (origin: string, path: string): Place => ({
    path: resolve(directory, path),
    origin,
    use: 'read',
  });
  const users = settings.get('aclfile');
  return [
    ...includes.map((pattern) => place('include', pattern)),
    ...(users ? [place('aclfile', users)] : []),
  ];
}

/** The file from which Redis would load its data. Null: it would start empty, whatever its snapshot holds. */
export async function existingLog({ directory }: Site, files: RedisFiles, setup: Setup) {
  for (const name of [files.manifest, files.singleLog]) {
    if (await setup.exists(`${directory}/${name}`)) return name;
  }
  return null;
}

/** The path of the file to which Redis appends. It may not exist. Before Redis 7, there is no manifest. */
export async function currentLog({ directory }: Site, files: RedisFiles, setup: Setup) {
  const { singleLog, logDirectory, manifest } = files;
  const parts = await setup.read('cat', `${directory}/${manifest}`);
  const newest = [...parts.matchAll(/^file (\S+) .*\btype i\b/gm)].at(-1)?.[1];
  return `${directory}/${newest === undefined ? singleLog : `${logDirectory}/${newest}`}`;
}

/** The addresses and wildcards of `bind`. A minus marks an address that the machine may lack. */
export function boundHosts({ settings }: RedisFiles): readonly string[] {
  return (settings.get('bind') ?? '* ::*')
    .split(/\s+/)
    .map((host) => host.replace(/^["']?-|["']/g, ''));
}

/** The port for TLS if Redis must open no other one, or else null. */
export function tlsOnlyPort({ port }: Site, { settings }: RedisFiles): number | null {
  const tlsPort = Number(settings.get('tls-port') ?? 0);
  return tlsPort === port || (tlsPort > 0 && settings.get('port') === '0') ? tlsPort : null;
}
