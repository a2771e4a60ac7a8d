/** Asks whether PostgreSQL answers. */

import { OK } from '../../agent.ts';
import { degraded, refuses, starting } from '../../programs/readiness.ts';
import { as, type Service } from '../../service/port.ts';

const QUERY = 'select count(*) from pg_database';

export const probe: Service['probe'] = async (site, call) => {
  const psql = [
    ...as('postgres', `${site.run}+bin/psql`),
    '-Xw',
    '-h',
    site.run,
    `-p${site.port}`,
    '-c',
    QUERY,
  ];
  const { status, stderr } = await call(psql);
  if (status === 0) return OK;
  const said = stderr.replace(/^.*FATAL: +/s, '').trim();
  if (said.includes('too many clients')) {
    // Clients cannot take the slots of replication. A query there proves that the server works.
    const works = (await call([...psql, 'replication=database'])).status === 0;
    return works ? degraded(said) : starting(said);
  }
  if (said.includes('the database system is')) return starting(said);
  // A restart frees no space.
  return /No space left|could not write init file/.test(said) ? degraded(said) : refuses(said);
};
