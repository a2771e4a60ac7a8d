/**
 * Reads the catalogs of a stopped database. A server in single-user mode recovers from a crash like any other, but
 * admits no client and starts no background worker. So nothing compares or stores a text.
 *
 * Reference: the PostgreSQL manual, "postgres", "Single-User Mode".
 */
import { outcomeOfError } from '../../outcome.ts';
import type { CollationInUse, Site } from '../port.ts';
import { type Setup, setupFailure } from '../setup.ts';
import { collationOf, defaultCollations, OTHER_COLLATIONS } from './collations.ts';
import { rowsIn, selectJson } from './psql.ts';
import { dataVersion } from './versions.ts';

const FIRST_WITH_COLLATION_VERSIONS = 10;
/** With one of these files, the recovery waits for another server or for an operator. */
const RECOVERY_SIGNALS = ['standby.signal', 'recovery.signal', 'recovery.conf'];
/** The start reads the progress of the recovery, and why it has failed, from the standard error. */
const SETTINGS = [
  '--fsync=on',
  '--full-page-writes=on',
  '--exit-on-error=on',
  '--search-path=pg_catalog',
  '--session-preload-libraries=',
  '--local-preload-libraries=',
  '--statement-timeout=0',
  '--log-destination=stderr',
  '--log-min-messages=warning',
  '--lc-messages=C',
];
/** An interrupted DROP DATABASE leaves the limit -2. */
const DATABASES = `select 'database', datname::text, '' from pg_database
  where datname <> 'template0' and datconnlimit <> -2`;
/** No client can open such a database on this node either. */
const LACKS_LOCALE = 'database locale is incompatible with operating system';
/** Gives the statement $1 to the command after it, which prints into the file $0. */
const FEED = 'statement=$1; shift; printf "%s\\n" "$statement" | "$@" > "$0"';

/** How the command line of such a server begins. */
export const singleUserCommand = ({ run }: Site): readonly string[] => [
  `${run}+bin/postgres`,
  '--single',
];

/**
 * Null if these data cannot be opened in this mode.
 *
 * @param launchOptions those of the server that will follow
 * @throws HoldfastError SERVICE_SETUP_FAILED
 */
export async function collationsOfStopped(
  site: Site,
  setup: Setup,
  launchOptions: readonly string[],
): Promise<readonly CollationInUse[] | null> {
  const { directory, run } = site;
  const version = await dataVersion(site, setup);
  const signals = RECOVERY_SIGNALS.map((name) => setup.metadata(`${directory}/${name}`));
  const waitsInRecovery = (await Promise.all(signals)).some((signal) => signal !== null);
  if (waitsInRecovery || Number(version) < FIRST_WITH_COLLATION_VERSIONS) return null;

  const answer = `${run}/single-user.out`;
  const server = [...singleUserCommand(site), '-D', directory, ...launchOptions, ...SETTINGS];
  const ask = async (database: string, query: string) => {
    // The server prints a value between quotes, without any escapes.
    const statement = `select encode(convert_to((${selectJson(query)})::text, 'UTF8'), 'hex')`;
    await setup.run(
      'sh',
      '-c',
      FEED,
      answer,
      statement.replace(/\s+/g, ' '),
      ...server,
      '--',
      database,
    );
    const hex = /encode = "(\w+)"/.exec(await setup.output('cat', answer))?.[1];
    const rows = hex === undefined ? null : rowsIn(Buffer.from(hex, 'hex').toString());
    if (rows === null) throw setupFailure(`the database ${database} names no collations`);
    return rows;
  };

  const shared = `${DATABASES} union ${defaultCollations(version)}`;
  // An operator may have dropped either database.
  const ofServer = await ask('postgres', shared).catch(() => ask('template1', shared));
  const found: CollationInUse[] = [];
  for (const [kind, value, of] of ofServer) {
    if (kind === 'collation') {
      found.push(collationOf(value, of));
      continue;
    }
    const rows = await ask(value, OTHER_COLLATIONS).catch((error: unknown) => {
      if (outcomeOfError(error).detail.includes(LACKS_LOCALE)) return [];
      throw error;
    });
    found.push(...rows.map(([, json]) => collationOf(json, `the database ${value}`)));
  }
  return found;
}
