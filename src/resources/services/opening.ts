/**
 * Holdfast makes a server listen on the floating addresses. If that server admits clients without a login, and its own
 * settings keep it off those addresses, Holdfast would open it to the network. No start may do that.
 *
 * A server that is open already has clients which rely on that. It keeps serving, also after a failover, and its
 * monitor raises an alert. So a start must know whether the last server was closed. The audit of a closed server leaves
 * an empty file among the data, and only a start that finds this file, or that has new data, is refused.
 */
import { isIP } from 'node:net';
import { HoldfastError } from '../../lib/error.ts';
import { syncCommand } from '../../linux/process/portable-commands.ts';
import { canonicalAddress } from '../values.ts';
import type { Inspection, Opening, Service, Site } from './port.ts';
import type { Setup } from './setup.ts';

const CLOSED = 'holdfast-login.id';
/** Create and remove the file $0 in the directory $1, durably. */
const MARK = `set -C; : > "$0" && ${syncCommand('contents')} "$0" "$1"`;
const UNMARK = `rm -f "$0" && ${syncCommand('contents')} "$1"`;

const WILDCARDS: Readonly<Record<number, readonly string[]>> = {
  4: ['*', '0.0.0.0'],
  6: ['*', '::', '::*'],
};

type Subject = { readonly site: Site; readonly setup: Setup };

/** The first floating address at which a server with only these addresses of its own would not listen. */
export function addedAddress(hosts: readonly string[], ips: readonly string[]): string | undefined {
  const own = hosts.map(canonicalAddress);
  return ips.find(
    (ip) =>
      ![canonicalAddress(ip), ...(WILDCARDS[isIP(ip)] ?? [])].some((host) => own.includes(host)),
  );
}

export const withoutLogin = ({ cause }: Opening) =>
  new HoldfastError('SERVICE_WITHOUT_LOGIN', { detail: cause });

/** For the start of data that have no record. @throws HoldfastError SERVICE_WITHOUT_LOGIN */
export async function refuseOpenData(inspection: Inspection): Promise<void> {
  const opening = (await inspection.openBySettings?.()) ?? (await inspection.openByAccounts?.());
  if (opening) throw withoutLogin(opening);
}

/**
 * For addresses that an edit adds. No client can rely on them yet, so it does not matter whether the server is open at
 * its other addresses.
 *
 * @throws HoldfastError SERVICE_WITHOUT_LOGIN
 */
export async function refuseOpenAt(
  ips: readonly string[],
  { service, site, setup }: Subject & { readonly service: Service },
): Promise<void> {
  if (ips.length > 0) await refuseOpenData(await service.inspect({ ...site, ips }, setup));
}

/**
 * For any later start, and for the audit that asks whether it would succeed. It does not look at the accounts, because
 * a change of those has opened the last server too.
 *
 * @throws HoldfastError SERVICE_WITHOUT_LOGIN
 */
export async function refuseNewOpening(
  inspection: Inspection,
  { site, setup }: Subject,
): Promise<void> {
  const closed = `${site.directory}/${CLOSED}`;
  if (inspection.openBySettings === undefined || (await setup.metadata(closed)) === null) return;
  const opening = await inspection.openBySettings();
  if (opening === null) return;
  if (setup.isOfStart || !(await opening.isInEffect?.())) throw withoutLogin(opening);
  // The operator has opened the running server, and has saved that change.
  await setup.run('sh', '-c', UNMARK, closed, site.directory);
}

/** For a running server. Returns how it is open, or null. */
export async function auditOpening(
  inspection: Inspection,
  { site, setup }: Subject,
): Promise<Opening | null> {
  const bySettings = await inspection.openBySettings?.();
  const closed = `${site.directory}/${CLOSED}`;
  // On a full disk this fails, and the next audit tries again.
  if (bySettings === null && (await setup.metadata(closed)) === null)
    await setup.ask('sh', '-c', MARK, closed, site.directory);
  return bySettings ?? (await inspection.openByAccounts?.()) ?? null;
}
