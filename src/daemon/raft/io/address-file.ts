/**
 * Holds the last addresses of the host names of members and of the witness, so that a daemon can start without a name
 * server. `linux/network/name-lookup.ts` says when they are used.
 *
 * The file never stops a daemon. A missing or damaged one counts as empty, and a failed write is tried again.
 */
import { isIP } from 'node:net';
import { join } from 'node:path';
import { z } from 'zod';
import { isEqual } from '../../../lib/equal.ts';
import { parseJson } from '../../../lib/json.ts';
import { readFile } from '../../../linux/files.ts';
import { replaceFile } from '../../../linux/host/trusted-path.ts';
import type { AddressStore, KnownAddresses } from '../../../linux/network/name-lookup.ts';

export const ADDRESS_FILE = 'known-addresses.json';

const addresses = z.array(z.string().refine((address) => isIP(address) !== 0)).min(1);
const fileSchema = z.record(z.string(), addresses).catch({});

export class AddressFile implements AddressStore {
  readonly found: KnownAddresses;
  readonly #path: string;
  #known: KnownAddresses;
  #hasFailed = false;
  #writing: Promise<void> = Promise.resolve();

  private constructor(path: string, found: KnownAddresses) {
    this.#path = path;
    this.found = found;
    this.#known = found;
  }

  /** Changes nothing. */
  static async open(dataDirectory: string): Promise<AddressFile> {
    const path = join(dataDirectory, ADDRESS_FILE);
    const text = await readFile(path, 'utf8').catch(() => '');
    return new AddressFile(path, fileSchema.parse(parseJson(text)));
  }

  save(known: KnownAddresses): void {
    if (!this.#hasFailed && isEqual(known, this.#known)) return;
    this.#known = known;
    void this.write();
  }

  /** Never rejects. A daemon also calls it before it ends, because the file may have been damaged meanwhile. */
  write(): Promise<void> {
    if (Object.keys(this.#known).length === 0) return this.#writing;
    this.#hasFailed = false;
    this.#writing = this.#writing
      .then(() => replaceFile(this.#path, `${JSON.stringify(this.#known)}\n`, 0o600))
      .catch(() => {
        this.#hasFailed = true;
      });
    return this.#writing;
  }
}
