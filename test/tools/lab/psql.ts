/** PostgreSQL's client, for the scenarios that run a database. */
import { POSTGRESQL_BIN } from '../sandbox/needs.ts';

export const PSQL = `${POSTGRESQL_BIN}/psql`;

/** The shell command with which a group's owner reaches its resource `postgresql`, without a password. */
export const localPsql = (group: string): string =>
  `setpriv --reuid=postgres ${PSQL} -XAt -U postgres -h /run/holdfast.${group}/postgresql`;
