/**
 * MariaDB's accounts that need neither a password nor a certificate.
 *
 * Reference: its manual, "mysql.global_priv Table".
 */
import type { Dialect } from '../mysql-family/dialect.ts';

const field = (name: string) => `ifnull(json_value(priv, '$.${name}'), '')`;

const QUERY = `select concat(user, '@', host) from mysql.global_priv
  where ${field('plugin')} in ('', 'mysql_native_password', 'mysql_old_password')
    and ${field('authentication_string')} = '' and ${field('ssl_type')} in ('', '0', '1')
    and ${field('is_role')} not in ('1', 'true') and ${field('account_locked')} not in ('1', 'true')`;

/** The server $0 answers the query $3 from a copy of the table in $1. It works in $2, and admits no client. */
const ASK_A_COPY = `rm -rf "$2"; mkdir -p "$2/mysql"; trap 'rm -rf "$2"' EXIT
cp "$1"/mysql/global_priv.* "$2/mysql"
echo "$3 into outfile '$2/accounts';" |
  "$0" --no-defaults --bootstrap --skip-innodb --default-storage-engine=aria --datadir="$2" --tmpdir="$2" >&2
cat "$2/accounts"`;

export const accountsWithoutPassword: Dialect['accountsWithoutPassword'] = {
  query: QUERY,
  // If the copy is unreadable, as with encrypted system tables, the monitor asks the running server.
  async beforeStart({ server, directory, cache }, setup) {
    const argv = [server.path, directory, `${cache}/accounts`, QUERY.replace(/\s+/g, ' ')];
    return (await setup.ask('sh', '-ec', ASK_A_COPY, ...argv)).stdout;
  },
};
