/**
 * The node's Ed25519 key. Its public half is the peer id by which the members admit the node. The key lies
 * in the data directory, and only its owner may read it.
 *
 * A key is never overwritten, not even a broken one: with a new key the node would be an unknown peer to its
 * cluster. For the same reason the daemon only loads its key. The command line creates it.
 */
import { randomUUID } from 'node:crypto';
import { link, mkdir, open, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys';
import type { Ed25519PrivateKey } from '@libp2p/interface';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { HoldfastError, messageOf } from '../lib/error.ts';

export const IDENTITY_FILE = 'identity.key';

export type Identity = {
  readonly peerId: string;
  readonly privateKey: Ed25519PrivateKey;
};

/**
 * @throws {HoldfastError} IDENTITY_UNREADABLE when the file is there and is no Ed25519 key, or can be
 *   neither read nor made; IDENTITY_EXPOSED when others may read it
 */
export async function loadOrCreateIdentity(dataDirectory: string): Promise<Identity> {
  const path = join(dataDirectory, IDENTITY_FILE);
  return await explained(path, async () => (await load(path)) ?? create(dataDirectory, path));
}

/** @throws {HoldfastError} as `loadOrCreateIdentity`; IDENTITY_MISSING when there is no key. */
export async function loadIdentity(dataDirectory: string): Promise<Identity> {
  const path = join(dataDirectory, IDENTITY_FILE);
  const found = await explained(path, () => load(path));
  if (found === null) throw new HoldfastError('IDENTITY_MISSING', { path });
  return found;
}

async function explained<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof HoldfastError) throw error;
    const context = { path, reason: messageOf(error) };
    throw new HoldfastError('IDENTITY_UNREADABLE', context, { cause: error });
  }
}

async function load(path: string): Promise<Identity | null> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
  if (found === null) return null;
  if (!found.isFile()) {
    throw new HoldfastError('IDENTITY_UNREADABLE', { path, reason: 'it is not a file' });
  }
  if ((found.mode & 0o077) !== 0) {
    throw new HoldfastError('IDENTITY_EXPOSED', { path, mode: (found.mode & 0o777).toString(8) });
  }
  const key = privateKeyFromProtobuf(await readFile(path));
  if (key.type !== 'Ed25519') {
    throw new HoldfastError('IDENTITY_UNREADABLE', { path, reason: `it is a ${key.type} key` });
  }
  return identityOf(key);
}

/** Writes a draft and links it into place, so that a crash leaves a whole key or none. */
async function create(dataDirectory: string, path: string): Promise<Identity> {
  await mkdir(dataDirectory, { recursive: true, mode: 0o700 });
  const key = await generateKeyPair('Ed25519');
  const draft = `${path}.${randomUUID()}.new`;
  try {
    await writeFile(draft, privateKeyToProtobuf(key), { flag: 'wx', mode: 0o600, flush: true });
    await link(draft, path);
  } catch (error) {
    // Another start was faster: its key counts.
    const winner = Object(error).code === 'EEXIST' ? await load(path) : null;
    if (winner === null) throw error;
    return winner;
  } finally {
    await rm(draft, { force: true });
  }
  const directory = await open(dataDirectory, 'r');
  await directory.sync().finally(() => directory.close());
  return identityOf(key);
}

export function identityOf(privateKey: Ed25519PrivateKey): Identity {
  return { peerId: peerIdFromPrivateKey(privateKey).toString(), privateKey };
}
