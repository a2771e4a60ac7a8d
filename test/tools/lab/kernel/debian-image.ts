/**
 * A fresh Debian for guests that have their own systemd, and the packages that they may install.
 *
 * Both come from the host's apt sources, because a guest has no way to the outside. Both are built once and kept in
 * `node_modules/.cache`. Delete that folder to get newer packages.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { provide, refreshLists } from '../../sandbox/packages.ts';
import { run } from './host.ts';

const CACHE = resolve(import.meta.dirname, '../../../../node_modules/.cache/holdfast-debian');
const BUILD = { timeoutMs: 900_000 };

type Say = (line: string) => void;

/** Answers the path of an ext4 image. Guests must not write to it. */
export async function debianImage(say: Say): Promise<string> {
  const script = join(import.meta.dirname, 'debian-image.sh');
  const recipe = [await readFile(script, 'utf8'), ...readdirSync('/usr/lib/uml/modules')];
  const folder = await cached(recipe, async (into) => {
    provide({ debootstrap: 'debootstrap' }, say);
    refreshLists();
    say('building a Debian image, once: this takes a few minutes');
    // The mounts and processes of debootstrap end with these namespaces.
    const alone = ['--mount-proc', '--pid', '--fork', '--kill-child'];
    await run(['unshare', ...alone, 'sh', script, into], BUILD);
  });
  return join(folder, 'image');
}

/** Answers a flat apt repository with all that the image lacks for `wanted`, each written as in `Depends:`. */
export async function debianRepository(wanted: readonly string[], say: Say): Promise<string> {
  const status = join(await debianImage(say), '../status');
  return await cached([status, ...wanted], async (into) => {
    provide({ 'dpkg-scanpackages': 'dpkg-dev' }, say);
    refreshLists();
    const settings = [
      `Dir::State::status=${status}`,
      `Dir::Cache=${into}`,
      'APT::Install-Recommends=true',
    ].flatMap((setting) => ['-o', setting]);
    mkdirSync(join(into, 'archives/partial'), { recursive: true });
    await run(['apt-get', ...settings, 'satisfy', '--download-only', '-y', ...wanted], BUILD);
    await run(['env', '-C', into, 'sh', '-c', 'dpkg-scanpackages archives > Packages'], BUILD);
  });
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
