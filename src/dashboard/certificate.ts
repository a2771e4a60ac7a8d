/**
 * Provides the key and the certificate for TLS: the operator's own, or else the node's.
 *
 * Browsers accept no Ed25519 certificate. So HKDF (RFC 5869) derives a P-256 key from the node's key. Only this node
 * can compute that key, and it reveals nothing about the node's key. `openssl` signs the certificate once. The
 * certificate stays in the data directory, so that its fingerprint survives a restart.
 */
import {
  createECDH,
  createPrivateKey,
  hkdfSync,
  type KeyObject,
  X509Certificate,
} from 'node:crypto';
import { mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { hostname, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { HoldfastError, messageOf } from '../lib/error.ts';
import { run } from '../linux/process/run.ts';
import { type Identity, loadIdentity } from '../mesh/identity.ts';
import type { Settings } from './settings.ts';

/** `key` and `cert` are PEM. `fingerprint` is the SHA-256 of the certificate, which browsers show. */
export type Certificate = Readonly<{ key: string; cert: string; fingerprint: string }>;
type Node = Readonly<{ node: string; dataDirectory: string }>;

/** Apple's systems refuse a longer life. */
const LIFE_DAYS = 825;

/** @throws {HoldfastError} DASHBOARD_CERTIFICATE */
export async function certificateFor(node: Node, own: Settings['tls']): Promise<Certificate> {
  try {
    const pair = own
      ? { key: await readFile(own.key, 'utf8'), cert: await readFile(own.certificate, 'utf8') }
      : await ofNode(node);
    // This throws if the key does not belong to the certificate.
    createSecureContext(pair);
    return { ...pair, fingerprint: new X509Certificate(pair.cert).fingerprint256 };
  } catch (cause) {
    throw new HoldfastError('DASHBOARD_CERTIFICATE', { detail: messageOf(cause) }, { cause });
  }
}

async function ofNode({ node, dataDirectory }: Node) {
  const identity = await loadIdentity(dataDirectory);
  const derived = deriveKey(identity);
  const key = derived.export({ type: 'pkcs8', format: 'pem' }).toString();
  const path = join(dataDirectory, 'dashboard.crt');
  const kept = await readFile(path)
    .then((pem) => new X509Certificate(pem))
    .catch(() => null);
  if (kept?.checkPrivateKey(derived) && kept.validToDate > new Date())
    return { key, cert: kept.toString() };
  const directory = await mkdtemp(`${path}.`);
  try {
    await writeFile(join(directory, 'key'), key, { mode: 0o600 });
    await writeFile(join(directory, 'request'), requestFor(node, identity.peerId));
    const command = `openssl req -x509 -new -sha256 -key key -config request -days ${LIFE_DAYS} -out cert`;
    const { status, stderr } = await run(command.split(' '), { directory, timeoutMs: 30_000 });
    if (status !== 0) throw new Error(`openssl: ${stderr.trim()}`);
    await rename(join(directory, 'cert'), path);
    return { key, cert: await readFile(path, 'utf8') };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

function deriveKey({ privateKey }: Identity): KeyObject {
  const secret = Buffer.from(hkdfSync('sha256', privateKey.raw, '', 'holdfast dashboard tls', 32));
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(secret);
  const point = curve.getPublicKey();
  const [x, y] = [point.toString('base64url', 1, 33), point.toString('base64url', 33)];
  const key = { kty: 'EC', crv: 'P-256', d: secret.toString('base64url'), x, y };
  return createPrivateKey({ format: 'jwk', key });
}

/** The certificate is no authority: a browser that trusts it trusts no other site because of it. */
function requestFor(node: string, peerId: string): string {
  const addresses = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.map(({ address }) => `IP:${address}`),
  );
  return `[req]
prompt = no
distinguished_name = subject
x509_extensions = extensions
[subject]
O = Holdfast
OU = ${peerId}
CN = ${node}
[extensions]
basicConstraints = critical, CA:FALSE
extendedKeyUsage = serverAuth
subjectAltName = ${[`DNS:${node}`, `DNS:${hostname()}`, ...addresses].join(', ')}
`;
}
