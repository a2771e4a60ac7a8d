/** Asks whether MariaDB answers. */

import { OK } from '../../agent.ts';
import { degraded, refuses, starting } from '../../programs/readiness.ts';
import type { Service } from '../../service/port.ts';

const QUERY = 'select count(*) from mysql.innodb_table_stats';

export const probe: Service['probe'] = async ({ directory, run }, call) => {
  const { status, stderr } = await call([
    'mariadb',
    '--no-defaults',
    '-uroot',
    `-S${run}/socket`,
    '-e',
    QUERY,
  ]);
  if (status === 0) return OK;
  if (stderr.includes('Too many connections')) {
    // A hung server also runs out of connections, so only a write counts as progress.
    const { stdout } = await call(['stat', '-c%y', `${directory}/ib_logfile0`]);
    return starting(`too many connections, last write at ${stdout}`);
  }
  // A restart frees no space.
  return stderr.includes('No space left') ? degraded(stderr) : refuses(stderr);
};
