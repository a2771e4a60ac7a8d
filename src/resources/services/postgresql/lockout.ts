/**
 * Whether pg_hba.conf turns away each client of another machine. It reads the rules, because the server logs each
 * connection that it refuses, and because a refusal of one address or user says nothing about the others.
 */
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { admittingRules } from './login-rules.ts';
import { allRules } from './opening.ts';
import { ROLE } from './replication/names.ts';
import { settingOf } from './settings.ts';

export async function lockout(site: Site, setup: Setup): Promise<string | null> {
  const rules = await allRules(await settingOf('hba_file', site, setup), setup);
  // The check of the next start reports a file that cannot be read.
  if (rules.every((rule) => rule.length === 0)) return null;
  const admitting = admittingRules(rules, site.ips).filter(([, , user]) => user !== ROLE);
  if (admitting.length === 0)
    return 'pg_hba.conf admits no other machine; add a "host" line, and reload it';
  const needsTls = admitting.every(([type]) => type === 'hostssl');
  return needsTls && (await settingOf('ssl', site, setup)) === 'off'
    ? 'pg_hba.conf admits other machines only with TLS, but "ssl" is off'
    : null;
}
