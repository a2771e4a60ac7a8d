/**
 * PostgreSQL's part in `services/certificate.ts`.
 *
 * Reference: the PostgreSQL manual, "Secure TCP/IP Connections with SSL".
 */
import { CERTIFICATE, createCertificate, findKeyFault, KEY } from '../certificate.ts';
import type { Site } from '../port.ts';
import type { RestartVerdict } from '../restart-finding.ts';
import { type Setup, setupFailure } from '../setup.ts';
import { psql } from './psql.ts';
import { NEXT_SETTINGS, NEXT_USES_TLS } from './usage.ts';

const NO_TLS = 'this build of PostgreSQL has no TLS, so its clients connect in clear text';
const NEEDS_OWN_FILES = `with next as (${NEXT_SETTINGS}) select ${NEXT_USES_TLS} and count(*) = 2 from next
  where (name, setting) in (('ssl_key_file', '${KEY}'), ('ssl_cert_file', '${CERTIFICATE}'))`;

/** A build without TLS would refuse to start with `ssl = on`. */
export async function offerTls(draft: string, site: Site, setup: Setup): Promise<void> {
  await createCertificate(draft, site, setup);
  const { stderr } = await setup.ask(site.server.path, '-C', 'ssl', '--ssl=on', '-D', draft);
  if (stderr.includes('not supported by this build')) await setup.run('echo', NO_TLS);
  else await setup.run('sed', '-i', 's/^#ssl = off/ssl = on/', `${draft}/postgresql.conf`);
}

/** After such a fault, a reload keeps the old key, but a start fails. */
export async function checkKey(site: Site, setup: Setup): Promise<RestartVerdict> {
  const { status, stdout, stderr } = await setup.ask(...psql(site, NEEDS_OWN_FILES));
  if (status !== 0) return { kind: 'unknown', reason: stderr.trim() };
  if (stdout.trim() !== 't') return { kind: 'safe' };
  const fault = (await findKeyFault(site, setup)) ?? (await findSharedKey(site, setup));
  return fault === null ? { kind: 'safe' } : { kind: 'unsafe', error: setupFailure(fault) };
}

/** Only a key that root owns may be readable for its group. */
async function findSharedKey({ directory }: Site, setup: Setup): Promise<string | null> {
  const key = `${directory}/${KEY}`;
  const isShared = ['-perm', '/037', '-o', '-perm', '/040', '!', '-uid', '0'];
  const found = await setup.output('find', '-L', key, ...isShared);
  return found === '' ? null : `other users have access to ${key}; run chmod 600 on it`;
}
