/**
 * Takes the digests of a group's local files. A file is read again only when its inode, its size or its times change.
 *
 * A digest lets anyone test a guess of a password. So it stays in this daemon's memory, and `blinding.ts` compares it.
 */
import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { join } from 'node:path';
import { constants, open, readdir, stat } from '../../linux/files.ts';
import { type Pinned, pin, readPinnedBytes, trustedPath } from '../../linux/host/trusted-path.ts';
import { isWithin } from '../../linux/mounts.ts';
import { parseEnvironment } from '../programs/environment-syntax.ts';
import { type Listing, OF_PACKAGES } from './listing.ts';

export type Fingerprint = {
  /** As the definition names it, also if that leads through links. */
  readonly path: string;
  readonly digest: string;
  /** Only for a file in the directories of the packages: its time of modification, which is that of the build. */
  readonly builtMs?: number;
};

/** The README of this folder names these limits. */
const MOST_FILES = 1_000;
/** A link may lead back to its own directory. */
const MOST_DEPTH = 16;
/** Of a larger file, only the size counts. */
const MOST_BYTES = 1 << 30;
const MOST_TEXT_BYTES = 65_536;
const CHUNK_BYTES = 1 << 18;
/** A reboot empties these, and a resource may fill them as it starts. */
const VOLATILE = ['/run', '/dev', '/proc', '/sys'];

/** Each node may have its own key and certificate, or an empty file until a resource creates them (RFC 7468). */
const TLS_FILE = /^$|(^|\n)-----BEGIN /;
const NOT_COMPARED = '';

export type Reading = {
  /** Sorted by path. What is missing, unreadable or no regular file is left out. */
  readonly files: readonly Fingerprint[];
  /** The first path that was left out because there are too many. */
  readonly unread: string | null;
};

type Use = 'environment' | 'service' | 'other';
type Known = { readonly stamp: string; readonly digest: string };
type Walk = {
  readonly listing: Listing;
  /** Both as written and without links. */
  readonly except: readonly string[];
  readonly found: Map<string, Fingerprint & Known>;
  visits: number;
  unread: string | null;
};

/** The files of one group. */
export class Fingerprints {
  #known: ReadonlyMap<string, Known> = new Map();

  /** It has no deadline, so a dead file server delays it. */
  async read(listing: Listing): Promise<Reading> {
    const real = await Promise.all(listing.except.map(withoutLinks));
    const except = [...VOLATILE, ...listing.except.map((path) => join(path, '.')), ...real];
    const walk: Walk = { listing, except, found: new Map(), visits: 0, unread: null };
    for (const path of listing.paths) await this.#visit(walk, path, 0).catch(() => undefined);
    this.#known = walk.found;
    const files = [...walk.found.values()]
      .filter(({ digest }) => digest !== NOT_COMPARED)
      .map(({ stamp: _, ...fingerprint }) => fingerprint)
      .sort((a, b) => (a.path < b.path ? -1 : 1));
    return { files, unread: walk.unread };
  }

  async #visit(walk: Walk, path: string, depth: number): Promise<void> {
    const isExcepted = (place: string) => walk.except.some((other) => isWithin(place, other));
    if (isExcepted(path)) return;
    walk.visits += 1;
    if (walk.visits > MOST_FILES || depth > MOST_DEPTH) walk.unread ??= path;
    if (walk.unread !== null) return;
    const real = await withoutLinks(path);
    if (isExcepted(real)) return;
    const facts = await stat(real);
    if (facts.isDirectory()) {
      for (const name of (await readdir(real)).sort().slice(0, MOST_FILES))
        await this.#visit(walk, join(path, name), depth + 1).catch(() => undefined);
    }
    if (!facts.isFile()) return;
    const use = useOf(walk.listing, path);
    const stamp = `${stampOf(facts)} ${use}`;
    const known = this.#known.get(path);
    const digest = known?.stamp === stamp ? known.digest : await digestOf(path, use);
    const built = OF_PACKAGES.test(real) && { builtMs: Math.floor(facts.mtimeMs) };
    walk.found.set(path, { path, digest, stamp, ...built });
  }
}

/** A link of another user stays as it is written. `digestOf` follows it only to that user's own files. */
const withoutLinks = (path: string): Promise<string> => trustedPath(path).catch(() => path);

const stampOf = ({ dev, ino, size, mtimeMs, ctimeMs }: Stats): string =>
  [dev, ino, size, mtimeMs, ctimeMs].join(' ');

function useOf({ environments, ofServices }: Listing, path: string): Use {
  if (environments.includes(path)) return 'environment';
  return ofServices.includes(path) ? 'service' : 'other';
}

async function digestOf(path: string, use: Use): Promise<string> {
  await using file = await pin(path, { followsUsersLinks: true });
  const bytes = use === 'other' ? Buffer.of() : await readPinnedBytes(file, MOST_TEXT_BYTES);
  if (use === 'service' && TLS_FILE.test(bytes.toString())) return NOT_COMPARED;
  const hash = createHash('sha256');
  const parsed = use === 'environment' ? parseEnvironment(bytes) : null;
  if (parsed?.fault === null) hash.update(JSON.stringify(Object.entries(parsed.variables).sort()));
  else if (file.facts.size > MOST_BYTES) hash.update(String(file.facts.size));
  else for await (const chunk of chunksOf(file)) hash.update(chunk);
  return hash.digest('hex');
}

/** It ends at the size that the file had, even if the file grows. */
async function* chunksOf({ handle, facts }: Pinned): AsyncGenerator<Uint8Array> {
  if (!facts.isFile()) return;
  await using file = await open(handle, constants.O_RDONLY | constants.O_NONBLOCK);
  const buffer = Buffer.alloc(Math.min(facts.size, CHUNK_BYTES));
  for (let at = 0; at < facts.size; at += CHUNK_BYTES) {
    const { bytesRead } = await file.read(buffer, 0, buffer.length, at);
    yield buffer.subarray(0, bytesRead);
  }
}
