/** Asks whether MariaDB answers. The server greets its clients only after its recovery. */
import { OK } from '../../agent.ts';
import { degraded, refuses } from '../../programs/readiness.ts';
import { as } from '../../service/port.ts';
import { probeOf } from '../../service/probe.ts';
import { client } from './client.ts';

const QUERY =
  "show variables like 'skip_networking'; select count(*) from mysql.innodb_table_stats";
const NO_NETWORK = 'no client can connect over TCP; remove skip-networking from my.cnf';
/** The client's own errors have the numbers 2000 to 2999, and from 5000. */
const SERVER_ERROR = /ERROR [134]\d{3}\b.*/s;

export const probe = probeOf({
  async query(site, call) {
    const { status, stdout, stderr } = await call(as('mysql', ...client(site, QUERY)));
    if (status === 0) return stdout.includes('ON') ? degraded(NO_NETWORK) : OK;
    const [message] = SERVER_ERROR.exec(stderr) ?? [];
    return message ? degraded(message) : refuses(stderr || `mariadb ended with status ${status}`);
  },

  // The server would block any other address after `max_connect_errors` greetings without a login.
  greeting: () => ({ fromLoopback: true }),
  judge: () => OK,
  mayWaitFor: 'its thread pool',
});
