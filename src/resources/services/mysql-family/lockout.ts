/**
 * Whether MariaDB or MySQL turns away each client of another machine. It asks through the Unix socket, because the
 * server blocks an address after `max_connect_errors` connections without a login.
 */
import { isLoopbackOnly } from '../loopback.ts';
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { client } from './client.ts';
import type { Dialect } from './dialect.ts';

/** A role has no host in MariaDB. An installation may add accounts for the name of its own machine. */
const QUERY = `show global variables where variable_name in
    ('skip_networking', 'skip_name_resolve', 'require_secure_transport', 'have_ssl');
  select 'account', user, host from mysql.user where host not in ('', @@hostname)`;
/** The installation or the distribution creates these, so they say nothing about the clients. */
const OF_SYSTEM = /^(|root|debian-sys-maint|(mariadb|mysql)(\..*)?)$/;
/** With `skip-name-resolve`, a host must be an address, a network or a pattern for them. */
const NUMERIC = /^[\d.%_/]+$|:/;

export async function lockout(dialect: Dialect, site: Site, setup: Setup): Promise<string | null> {
  const { stdout } = await setup.ask(...(await client(dialect, site, QUERY)));
  const rows = stdout.split('\n').map((line) => line.split('\t'));
  const has = (name: string, value: string) => rows.some(([a, b]) => a === name && b === value);
  if (has('skip_networking', 'ON'))
    return 'it has no TCP port; remove skip-networking from my.cnf, and restart it';
  if (has('require_secure_transport', 'ON') && has('have_ssl', 'DISABLED'))
    return 'require_secure_transport is on, but it has no TLS key';

  const accounts = rows.flatMap(([kind, user = '', host = '']) =>
    kind === 'account' ? { user, host } : [],
  );
  // A new database has no account for its clients yet.
  const hasClients = accounts.some(
    ({ user }) => !OF_SYSTEM.test(user) && user !== site.account.name,
  );
  const remote = accounts.filter(({ host }) => !isLoopbackOnly(host, site.ips));
  if (!hasClients) return null;
  if (remote.length === 0)
    return "each account is for localhost; create one for the clients' addresses";
  return has('skip_name_resolve', 'ON') && !remote.some(({ host }) => NUMERIC.test(host))
    ? 'skip-name-resolve is on, but the accounts name their hosts; use addresses'
    : null;
}
