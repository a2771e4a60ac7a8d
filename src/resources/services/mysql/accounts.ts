/**
 * MySQL's accounts that need neither a password nor a certificate.
 *
 * They are in InnoDB, so only a server can read them. Before a start, one runs for a moment on the data themselves,
 * without the network and without changing them.
 */
import type { Dialect } from '../mysql-family/dialect.ts';

const QUERY = `select concat(user, '@', host) from mysql.user
  where plugin in ('caching_sha2_password', 'sha256_password', 'mysql_native_password')
    and ifnull(authentication_string, '') = '' and account_locked = 'N' and ssl_type in ('', 'ANY')`;

/** The server in the further arguments answers the query $1. It works in $0. */
const ASK_A_SERVER = `rm -rf "$0"; mkdir -p "$0/sessions"; trap 'rm -rf "$0"' EXIT
printf "%s into outfile '%s/accounts';\\nshutdown;\\n" "$1" "$0" > "$0/query.sql"; shift
timeout --foreground --signal=KILL 60 "$@" --init-file="$0/query.sql" \\
  --tmpdir="$0" --secure-file-priv="$0" --pid-file="$0/pid" \\
  --innodb-temp-tablespaces-dir="$0/sessions" --innodb-temp-data-file-path="$0/ibtmp1:12M:autoextend" >&2
cat "$0/accounts"`;

const READ_ONLY = [
  '--innodb-read-only',
  '--upgrade=NONE',
  '--skip-networking',
  '--loose-mysqlx=off',
  '--skip-log-bin',
  '--skip-log-error',
  '--general-log=off',
  '--slow-query-log=off',
  '--event-scheduler=disabled',
  '--loose-skip-replica-start',
  '--innodb-buffer-pool-size=32M',
  '--innodb-buffer-pool-load-at-startup=off',
  '--innodb-buffer-pool-dump-at-shutdown=off',
];

export const accountsWithoutPassword: Dialect['accountsWithoutPassword'] = {
  query: QUERY,
  // If the data need a crash recovery or an upgrade first, the monitor asks the running server.
  async beforeStart({ server, directory, run, cache }, setup) {
    const places = [
      `--defaults-file=${directory}/my.cnf`,
      `--datadir=${directory}`,
      `--socket=${run}/query`,
    ];
    const argv = [`${cache}/accounts`, QUERY, server.path, ...places, ...READ_ONLY];
    return (await setup.ask('sh', '-ec', ASK_A_SERVER, ...argv)).stdout;
  },
};
