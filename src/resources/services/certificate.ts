/**
 * Gives a new database a TLS key and a certificate among its data, so that both move with the group.
 *
 * The certificate signs itself, and is no authority: a client that trusts it trusts no other server because of it.
 * MariaDB's clients verify such a certificate by the password, without a copy of it.
 *
 * `openssl` runs as the service's user, so the key never passes through the daemon. Holdfast renews nothing, because
 * clients keep copies of the certificate.
 */
import { randomUUID } from 'node:crypto';
import { isAbsolute, resolve } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { isWithin } from '../../linux/mounts.ts';
import { isInstalled } from '../../linux/process/run.ts';
import type { Site } from './port.ts';
import type { Setup } from './setup.ts';

/** PostgreSQL's default names. They are relative to the service's directory. */
export const CERTIFICATE = 'server.crt';
export const KEY = 'server.key';

const LOOPBACK = ['127.0.0.1', '::1'];

/**
 * Works in a subdirectory of $0, with the settings $1. P-256 is allowed by FIPS and by each of Red Hat's crypto
 * policies, and signs much faster than an RSA key of that strength. Before OpenSSL 3.4, only `ca` takes a start date.
 */
const CREATE = `umask 077; mkdir "$0/new-key"; cd "$0/new-key"; printf %s "$1" > settings; : > index
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ../${KEY}
openssl req -new -config settings -key ../${KEY} -out request
openssl ca -batch -notext -config settings -selfsign -keyfile ../${KEY} -in request -out ../${CERTIFICATE}
cd ..; rm -r new-key`;

/** Prints why the server cannot use the key $0 and the certificate $1, or nothing. No part of the key is printed. */
const FIND_FAULT = `for file in "$0" "$1"; do
  [ -f "$file" ] && [ -r "$file" ] || { echo "$file is missing, or $(id -un) cannot read it"; exit; }
done
public=$(openssl pkey -in "$0" -passin pass: -pubout) &&
  certified=$(openssl x509 -in "$1" -noout -pubkey) &&
  [ "$public" != "$certified" ] && echo "$0 is not the key of $(basename "$1")"
exit 0`;

/** As the settings name them. A relative path begins in the service's directory. */
export type KeyFiles = { readonly key: string; readonly certificate: string };

/** Both lie in the service's directory, so the next start uses them on any node. */
export function moveWithData({ key, certificate }: KeyFiles, { directory }: Site): boolean {
  return [key, certificate].every((file) => !isAbsolute(file) || isWithin(file, directory));
}

/**
 * Writes both files into the draft of new data, which `data-directory.ts` syncs and renames as a whole.
 *
 * @throws HoldfastError COMMAND_NOT_FOUND, SERVICE_SETUP_FAILED
 */
export async function createCertificate(draft: string, site: Site, setup: Setup): Promise<void> {
  if (!(await isInstalled('openssl')))
    throw new HoldfastError('COMMAND_NOT_FOUND', { program: 'openssl' });
  await setup.run('sh', '-ec', CREATE, draft, settingsFor(site));
}

/**
 * Why the next start could not use the two files, or null. A running server keeps its old key, so a mistake in
 * replacing them would only show in the next failover. What `openssl` cannot read, such as a key with a passphrase,
 * counts as right.
 */
export async function findKeyFault(
  { directory }: Site,
  setup: Setup,
  { key, certificate }: KeyFiles = { key: KEY, certificate: CERTIFICATE },
): Promise<string | null> {
  const paths = [key, certificate].map((file) => resolve(directory, file));
  return (await setup.output('sh', '-c', FIND_FAULT, ...paths)) || null;
}

/**
 * No wrong clock on a node or a client makes the certificate invalid: it begins in the past, and its end is the value
 * for "no expiration" (RFC 5280 §4.1.2.5). The subject is unique, because a client looks its trusted
 * certificates up by it.
 */
function settingsFor({ ips }: Site): string {
  // Before version 15, libpq compares an address only with the DNS names.
  const floating = ips.flatMap((ip) => [`IP:${ip}`, `DNS:${ip}`]);
  const names = [...floating, ...LOOPBACK.map((ip) => `IP:${ip}`), 'DNS:localhost'];
  return `[req]
prompt = no
distinguished_name = subject
[subject]
CN = Holdfast ${randomUUID()}
[ca]
default_ca = signer
[signer]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
default_startdate = 20000101000000Z
default_enddate = 99991231235959Z
policy = policy
x509_extensions = extensions
[policy]
commonName = supplied
[extensions]
basicConstraints = critical, CA:FALSE
extendedKeyUsage = serverAuth
subjectKeyIdentifier = hash
subjectAltName = ${names.join(', ')}
`;
}
