/** Whether the floating address would open MariaDB or MySQL to clients without a password (`services/opening.ts`). */
import { addedAddress } from '../opening.ts';
import type { Inspection, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { client } from './client.ts';
import type { Dialect } from './dialect.ts';
import { isOn, type Option, optionValue } from './options.ts';

/** An account's host that no other machine can match. */
const LOOPBACK = /@(localhost(\.localdomain)?|::1|127\.[\d.%_/]*)$/i;
/** ER_OPTION_PREVENTS_STATEMENT */
const WITHOUT_GRANTS = 'ERROR 1290';

export function openings(
  dialect: Dialect,
  site: Site,
  setup: Setup,
  options: readonly Option[],
): Pick<Inspection, 'openBySettings' | 'openByAccounts'> {
  const hosts = (optionValue(options, 'bind-address') || '*').split(',');
  const address = isOn(options, 'skip-networking') ? undefined : addedAddress(hosts, site.ips);
  const causeOf = (setting: string, remedy: string) =>
    `${setting} admits anyone at ${address}; ${remedy}, or consent by adding that address to "bind-address"`;
  const ask = async (sql: string) => setup.ask(...(await client(dialect, site, sql)));
  const { query, beforeStart } = dialect.accountsWithoutPassword;

  return {
    async openBySettings() {
      if (address === undefined || !dialect.listensWithoutGrants) return null;
      if (!isOn(options, 'skip-grant-tables')) return null;
      return {
        cause: causeOf('"skip-grant-tables"', 'remove it and restart the server'),
        isInEffect: async () => (await ask('show grants')).stderr.includes(WITHOUT_GRANTS),
      };
    },
    async openByAccounts() {
      if (address === undefined) return null;
      const accounts = setup.isOfStart ? await beforeStart(site, setup) : (await ask(query)).stdout;
      const account = accounts.match(/.+/g)?.find((name) => !LOOPBACK.test(name));
      if (account === undefined) return null;
      return { cause: causeOf(`the account ${account}`, 'give it a password') };
    },
  };
}
