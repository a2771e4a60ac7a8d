/**
 * PostgreSQL's part in `services/certificate.ts`.
 *
 * Reference: the PostgreSQL manual, "Secure TCP/IP Connections with SSL".
 */
import { resolve } from 'node:path';
import { createCertificate, findKeyFault, moveWithData } from '../certificate.ts';
import type { Site } from '../port.ts';
import type { RestartVerdict } from '../restart-finding.ts';
import { type Setup, setupFailure } from '../setup.ts';
import { psql } from './psql.ts';
import { NEXT_SETTINGS, NEXT_USES_TLS } from './usage.ts';

const NO_TLS = 'this build of PostgreSQL has no TLS, so its clients connect in clear text';
const KEY_FILES = `with next as (${NEXT_SETTINGS}) select setting from next
  where ${NEXT_USES_TLS} and name in ('ssl_cert_file', 'ssl_key_file') order by name`;

/** A build without TLS would refuse to start with `ssl = on`. */
export async function offerTls(draft: string, site: Site, setup: Setup): Promise<void> {
  await createCertificate(draft, site, setup);
  const { stderr } = await setup.ask(site.server.path, '-C', 'ssl', '--ssl=on', '-D', draft);
  if (stderr.includes('not supported by this build')) await setup.run('echo', NO_TLS);
  else await setup.run('sed', '-i', 's/^#ssl = off/ssl = on/', `${draft}/postgresql.conf`);
}

/** After such a fault, a reload keeps the old key, but a start fails. */
export async function checkKey(site: Site, setup: Setup): Promise<RestartVerdict> {
  const { status, stdout, stderr } = await setup.ask(...psql(site, KEY_FILES));
  if (status !== 0) return { kind: 'unknown', reason: stderr.trim() };
  const [certificate, key] = stdout.split('\n');
  if (!certificate || !key || !moveWithData({ key, certificate }, site)) return { kind: 'safe' };
  const fault =
    (await findKeyFault(site, setup, { key, certificate })) ??
    (await findSharedKey(resolve(site.directory, key), setup));
  return fault === null ? { kind: 'safe' } : { kind: 'unsafe', error: setupFailure(fault) };
}

/** Only a key that root owns may be readable for its group. */
async function findSharedKey(key: string, setup: Setup): Promise<string | null> {
  const isShared = ['-perm', '/037', '-o', '-perm', '/040', '!', '-uid', '0'];
  const found = await setup.output('find', '-L', key, ...isShared);
  return found === '' ? null : `other users have access to ${key}; run chmod 600 on it`;
}
