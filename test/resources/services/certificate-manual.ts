/** The manual's commands for TLS, with the values of a test. */
import { assertDefined } from '../../../src/lib/assert.ts';
import { commandsUnder } from '../../tools/lab/first-hour/manual.ts';

export type Client = 'psql' | 'mariadb' | 'mysql';

const ADDRESS = '10.99.3.101';

/** Prints the version of TLS that a session uses. */
export const askVersion = (client: Client): string =>
  client === 'psql'
    ? "-XAtwc 'select version from pg_stat_ssl where pid = pg_backend_pid()'"
    : `-Ne "show status like 'Ssl_version'"`;

/** Connects as `user` with the password "secret", verifies the server by `certificate`, and runs `askVersion`. */
export function verifyCommand(
  client: Client,
  { address, user, certificate }: Record<'address' | 'user' | 'certificate', string>,
): string {
  const found = commandsUnder('Verify the server').find(({ text }) => text.startsWith(client));
  const command = assertDefined(found, `the command for ${client}`)
    .text.replace(ADDRESS, address)
    .replace('shop.crt', certificate)
    .replace('user=app dbname=shop', `user=${user} dbname=postgres password=secret`)
    .replace('-u app -p', `-u ${user} -psecret`);
  return `${command} ${askVersion(client)}`;
}

/** Makes new files in the working directory, and installs them in `data`. */
export function replaceCommands({
  address,
  owner,
  data,
}: Record<'address' | 'owner' | 'data', string>): string {
  return commandsUnder('Replace the certificate')
    .map(({ text }) => text)
    .join('\n')
    .replace(ADDRESS, address)
    .replace('-o postgres', `-o ${owner}`)
    .replaceAll('/srv/shop/data', data);
}
