/** Asks whether MariaDB or MySQL answers. The server greets its clients only after its recovery. */
import { OK, type Outcome } from '../../agent.ts';
import { degraded, refuses } from '../../programs/readiness.ts';
import { as, type Service } from '../port.ts';
import { probeOf } from '../probe.ts';
import { client } from './client.ts';
import type { Dialect } from './dialect.ts';

const QUERY = `show global variables where variable_name in
  ('skip_networking', 'innodb_flush_log_at_trx_commit', 'sync_binlog');
  select count(*) from mysql.innodb_table_stats`.replace(/\s+/g, ' ');
const NO_NETWORK = 'no client can connect over TCP; remove skip-networking from my.cnf';
/** The client's own errors have the numbers 2000 to 2999, and from 5000. */
const SERVER_ERROR = /ERROR [134]\d{3}\b.*/s;
/** SET GLOBAL can change these, and MySQL's SET PERSIST even overrides the next command line. */
const NOT_SYNCING = /^(innodb_flush_log_at_trx_commit(?=\t[02]$)|sync_binlog(?=\t(?!1$)))/m;

export function probeFor(dialect: Dialect): Service['probe'] {
  return probeOf({
    async query(site, call) {
      const { status, stdout, stderr } = await call(
        as(site.account, ...(await client(dialect, site, QUERY))),
      );
      if (status === 0) return judgeVariables(stdout);
      const [message] = SERVER_ERROR.exec(stderr) ?? [];
      if (message) return degraded(message);
      return refuses(stderr || `${dialect.clientName} ended with status ${status}`);
    },

    // The server would block any other address after `max_connect_errors` greetings without a login.
    greeting: () => ({ fromLoopback: true }),
    judge: () => OK,
    mayWaitFor: 'its thread pool',
  });
}

function judgeVariables(variables: string): Outcome {
  if (/^skip_networking\tON/m.test(variables)) return degraded(NO_NETWORK);
  const [name] = NOT_SYNCING.exec(variables) ?? [];
  return name ? degraded(`a failover can lose commits; set ${name} to 1 again`) : OK;
}
