/** The command with which Holdfast asks the running server. */
import { toolOf } from '../installation.ts';
import type { Site } from '../port.ts';
import type { Dialect } from './dialect.ts';

/** A first start creates an account with the name of the service's user, who may use it without a password. */
export async function client(
  { clientName, clientWithoutTls }: Dialect,
  { server, account, run }: Site,
  sql: string,
): Promise<readonly string[]> {
  const options = [
    '--no-defaults',
    '--local-infile=0',
    ...clientWithoutTls,
    '-N',
    `-u${account.name}`,
    `-S${run}/socket`,
  ];
  return [await toolOf(server.path, clientName), ...options, '-e', sql];
}
