/** The command with which Holdfast asks the running server, as its superuser. */
import type { Site } from '../../service/port.ts';

/**
 * Otherwise a user who may create a function in the schema `public` could have it called with the superuser's rights.
 * Reference: the PostgreSQL manual, "Schemas", "Usage Patterns"; CVE-2018-1058.
 */
const ONLY_BUILT_IN_NAMES = "options='-c search_path=pg_catalog'";

export function psql({ run, port }: Site, sql: string): readonly string[] {
  return [`${run}+bin/psql`, '-XAtw', '-h', run, `-p${port}`, '-d', ONLY_BUILT_IN_NAMES, '-c', sql];
}
