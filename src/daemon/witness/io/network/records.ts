/**
 * The directory of a network witness: its key, its secret, and one file for each cluster. A file holds the record and
 * the public keys of the members. Only the secret creates a file. From then on only those members may ask, and only
 * they can name new members.
 */
import { createPrivateKey, generateKeyPairSync, type KeyObject, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { open, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { HoldfastError } from '../../../../lib/error.ts';
import { KeyedMutex } from '../../../../linux/keyed-mutex.ts';
import {
  isMembers,
  isText,
  keyInSecret,
  keyText,
  type Members,
  type Reply,
  type Request,
  SECRET_PREFIX,
} from './wire.ts';

type Stored = { readonly members: Members; readonly text: string };

/** The index of the members that an admission has named. Each list from the cluster's log is newer. */
const ADMITTED = 0;

export class Records {
  readonly secretPath: string;
  readonly #directory: string;
  readonly #maxClusters: number;
  readonly #mutex = new KeyedMutex();
  /** The public key of the secret. */
  #admitter: string | undefined;

  constructor(directory: string, maxClusters: number) {
    this.secretPath = join(directory, 'secret');
    this.#directory = directory;
    this.#maxClusters = maxClusters;
  }

  /** Creates the directory, the key and the secret if they are missing. Returns the private key. */
  async open(): Promise<KeyObject> {
    const created = mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    // An earlier process may have ended between a rename and its sync.
    await sync(created === undefined ? this.#directory : dirname(created));
    const path = join(this.#directory, 'witness.key');
    if (!existsSync(path)) {
      const { privateKey } = generateKeyPairSync('ed25519');
      await replace(path, String(privateKey.export({ format: 'pem', type: 'pkcs8' })));
    }
    if (!existsSync(this.secretPath))
      await replace(this.secretPath, `${SECRET_PREFIX}${randomBytes(32).toString('base64url')}\n`);
    const admitter = keyInSecret(readFileSync(this.secretPath, 'utf8'));
    if (admitter === null) {
      const detail = `${this.secretPath} holds no secret; delete it to get a new one`;
      throw new HoldfastError('WITNESS_NOT_STARTED', { detail });
    }
    this.#admitter = keyText(admitter);
    return createPrivateKey(readFileSync(path));
  }

  /** The caller has checked the signature. A change is on the disk before this resolves. */
  answer(request: Request): Promise<Reply> {
    const path = join(this.#directory, `${request.cluster}.json`);
    const admits = request.key === this.#admitter;
    return this.#mutex.run(path, async (): Promise<Reply> => {
      if (!existsSync(path)) {
        if (admits) return await this.#mutex.run('new cluster', () => this.#admit(path, request));
        return { refused: `its secret is in ${this.secretPath} there`, isUnknown: true };
      }
      const stored: Stored = JSON.parse(readFileSync(path, 'utf8'));
      if (!isMembers(stored.members) || !isText(stored.text))
        return { refused: `${path} is damaged` };
      const { keys } = stored.members;
      // The secret opens no record. It may only repeat an admission.
      if (admits && String(keys) === String(request.members.keys)) return admitted(keys);
      if (keys.includes(request.key)) return await answer(path, stored, request);
      return {
        refused: `other nodes have a cluster of this name; if they are gone, delete ${path} there`,
      };
    });
  }

  async #admit(path: string, { members: { keys } }: Request): Promise<Reply> {
    const count = readdirSync(this.#directory).filter((name) => name.endsWith('.json')).length;
    if (count >= this.#maxClusters)
      return { refused: 'it accepts no more clusters (--max-clusters)' };
    await store(path, { members: { index: ADMITTED, keys }, text: '' });
    return admitted(keys);
  }
}

function admitted(members: Members['keys']): Reply {
  return { text: '', swapped: false, members };
}

async function answer(path: string, stored: Stored, { members, swap }: Request): Promise<Reply> {
  const { index, keys } = members;
  const differ = stored.members.index === ADMITTED || String(keys) !== String(stored.members.keys);
  const areNew = index > stored.members.index && differ;
  const swapped = swap?.expected === stored.text;
  const next: Stored = {
    members: areNew ? { index, keys } : stored.members,
    text: swapped ? swap.next : stored.text,
  };
  if (areNew || swapped) await store(path, next);
  return { text: next.text, swapped, members: next.members.keys };
}

function store(path: string, stored: Stored): Promise<void> {
  return replace(path, `${JSON.stringify(stored)}\n`);
}

/** A crash leaves the old content or the new one. */
async function replace(path: string, content: string): Promise<void> {
  await writeFile(`${path}.new`, content, { mode: 0o600, flush: true });
  await rename(`${path}.new`, path);
  await sync(dirname(path));
}

async function sync(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  await handle.sync().finally(() => handle.close());
}
