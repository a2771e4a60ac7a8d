/** The command with which Holdfast asks the running server. */
import type { Site } from '../../service/port.ts';

/** mariadb-install-db creates the account mysql@localhost, which the system user of that name may use. */
const CLIENT = ['mariadb', '--no-defaults', '--local-infile=0', '-N', '-umysql'];

export function client({ run }: Site, sql: string): readonly string[] {
  return [...CLIENT, `-S${run}/socket`, '-e', sql];
}
