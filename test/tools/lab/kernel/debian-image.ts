/**
 * A fresh Debian for guests that have their own systemd, and the packages that they may install.
 *
 * Both come from the host's apt sources, because a guest has no way to the outside. Both are built once and kept in
 * `node_modules/.cache`. Delete that folder to get newer packages.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { provide, refreshLists } from '../../sandbox/packages.ts';
import { run } from './host.ts';

const CACHE = resolve(import.meta.dirname, '../../../../node_modules/.cache/holdfast-debian');
const BUILD = { timeoutMs: 900_000 };
/** The mounts and processes of a build end with these namespaces. The image has no folder at the host's `TMPDIR`. */
const APART = [
  'env',
  '-u',
  'TMPDIR',
  'unshare',
  '--mount-proc',
  '--pid',
  '--fork',
  '--kill-child',
] as const;

type Say = (line: string) => void;

/**
 * Answers the path of an ext4 image. Guests must not write to it.
 *
 * @param packages are installed already, with their services disabled. An emulated CPU would need an hour for many.
 */
export async function debianImage(say: Say, packages: readonly string[] = []): Promise<string> {
  const plain = await plainImage(say);
  if (packages.length === 0) return plain;
  const script = join(import.meta.dirname, 'debian-image-with.sh');
  const repository = await debianRepository(packages, say, { recommends: false });
  const folder = await cached([await readFile(script, 'utf8'), repository], async (into) => {
    say('installing packages into a Debian image, once');
    await run([...APART, 'sh', script, into, dirname(plain), repository, ...packages], BUILD);
  });
  return join(folder, 'image');
}

async function plainImage(say: Say): Promise<string> {
  const script = join(import.meta.dirname, 'debian-image.sh');
  const recipe = [await readFile(script, 'utf8'), ...readdirSync('/usr/lib/uml/modules')];
  const folder = await cached(recipe, async (into) => {
    provide({ debootstrap: 'debootstrap' }, say);
    refreshLists();
    say('building a Debian image, once: this takes a few minutes');
    await run([...APART, 'sh', script, into], BUILD);
  });
  return join(folder, 'image');
}

/** Answers a flat apt repository with all that the image lacks for `wanted`, each written as in `Depends:`. */
export async function debianRepository(
  wanted: readonly string[],
  say: Say,
  { recommends } = { recommends: true },
): Promise<string> {
  const status = join(await plainImage(say), '../status');
  return await cached(
    [status, ...wanted, ...(recommends ? [] : ['without recommends'])],
    async (into) => {
      provide({ 'dpkg-scanpackages': 'dpkg-dev' }, say);
      refreshLists();
      const settings = [
        `Dir::State::status=${status}`,
        `Dir::Cache=${into}`,
        `APT::Install-Recommends=${recommends}`,
      ].flatMap((setting) => ['-o', setting]);
      mkdirSync(join(into, 'archives/partial'), { recursive: true });
      await run(['apt-get', ...settings, 'satisfy', '--download-only', '-y', ...wanted], BUILD);
      await run(['env', '-C', into, 'sh', '-c', 'dpkg-scanpackages archives > Packages'], BUILD);
    },
  );
}

/** A folder gets its name only when it is complete. */
export async function cached(
  recipe: readonly string[],
  build: (into: string) => Promise<void>,
): Promise<string> {
  const name = createHash('sha256').update(recipe.join('\n')).digest('hex').slice(0, 16);
  const folder = join(CACHE, name);
  if (existsSync(folder)) return folder;
  const partial = `${folder}.partial`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { recursive: true });
  await build(partial);
  renameSync(partial, folder);
  return folder;
}
