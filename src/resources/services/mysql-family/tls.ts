/** The part of MariaDB and MySQL in `services/certificate.ts`. */
import {
  CERTIFICATE,
  createCertificate,
  findKeyFault,
  KEY,
  type KeyFiles,
  moveWithData,
} from '../certificate.ts';
import type { Inspection, Site } from '../port.ts';
import { type Setup, setupFailure } from '../setup.ts';
import type { Dialect } from './dialect.ts';
import { lastValue, type Option } from './options.ts';

/** With `loose-`, a build without TLS starts too. */
const SETTINGS = `loose-ssl-key=${KEY}
loose-ssl-cert=${CERTIFICATE}
# The authority for clients' certificates. Without one, each start reads and trusts all those of the node.
loose-ssl-ca=${CERTIFICATE}
`;

/** Call it last, because the programs that create the data may run in another directory, where the key is missing. */
export async function offerTls(draft: string, site: Site, setup: Setup): Promise<void> {
  await createCertificate(draft, site, setup);
  await setup.run('sh', '-c', 'printf %s "$1" >> "$0"', `${draft}/my.cnf`, SETTINGS);
}

/** A key that the next start could not use either prevents that start, or is worth a warning. */
export function keyChecks(
  dialect: Dialect,
  site: Site,
  setup: Setup,
  options: readonly Option[],
): Pick<Inspection, 'checkRestart' | 'audit'> {
  const files = keyFilesIn(options);
  if (files === null || !moveWithData(files, site)) return {};
  if (dialect.startsWithoutKey) {
    return {
      async audit() {
        const fault = await findKeyFault(site, setup, files);
        if (fault !== null) throw setupFailure(`its next start would offer no TLS: ${fault}`);
      },
    };
  }
  return {
    async checkRestart() {
      const fault = await findKeyFault(site, setup, files);
      return fault === null ? { kind: 'safe' } : { kind: 'unsafe', error: setupFailure(fault) };
    },
  };
}

/** Null: the server may not use a key. */
export function keyFilesIn(options: readonly Option[]): KeyFiles | null {
  const mayBeOff = options.some(({ name, value }) =>
    /^((skip|disable)-ssl=|ssl=(0|off|false)$)/i.test(`${name}=${value}`),
  );
  const [key, certificate] = ['ssl-key', 'ssl-cert'].map((name) => lastValue(options, name));
  return !mayBeOff && key && certificate ? { key, certificate } : null;
}
