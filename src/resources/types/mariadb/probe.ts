/** Asks whether MariaDB answers. The server greets its clients only after its recovery. */
import { OK } from '../../agent.ts';
import { degraded, refuses } from '../../programs/readiness.ts';
import { as } from '../../service/port.ts';
import { probeOf } from '../../service/probe.ts';

/** mariadb-install-db creates the account mysql@localhost, which the system user of that name may use. */
const CLIENT = ['mariadb', '--no-defaults', '--local-infile=0', '-umysql'];
const QUERY = 'select count(*) from mysql.innodb_table_stats';
/** The client's own errors have the numbers 2000 to 2999, and from 5000. */
const SERVER_ERROR = /ERROR [134]\d{3}\b.*/s;

export const probe = probeOf({
  async query({ run }, call) {
    const { status, stderr } = await call(as('mysql', ...CLIENT, `-S${run}/socket`, '-e', QUERY));
    if (status === 0) return OK;
    const [message] = SERVER_ERROR.exec(stderr) ?? [];
    return message ? degraded(message) : refuses(stderr || `mariadb ended with status ${status}`);
  },

  // The server would block any other address after `max_connect_errors` greetings without a login.
  greeting: () => ({ fromLoopback: true }),
  judge: () => OK,
  mayWaitFor: 'its thread pool',
});
