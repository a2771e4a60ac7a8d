/**
 * A site that has moved in brings its whole configuration, with its upstreams, maps and hosts. nginx reads that
 * `nginx.conf` where it lies, so relative includes work, and Holdfast adds only what the file leaves open.
 *
 * A directory with `server.conf` keeps the generated configuration, whatever else it holds.
 */
import { readFile } from '../../../linux/files.ts';
import { requireProtected } from '../../../linux/host/trusted-path.ts';
import type { Site } from '../port.ts';
import { type Setup, unsuitable } from '../setup.ts';
import { namesAtTop } from './places.ts';

export const ownFileOf = ({ directory }: Site): string => `${directory}/nginx.conf`;
export const generatedFileOf = ({ run }: Site): string => `${run}/nginx.conf`;

export async function hasOwnConfiguration(site: Site, setup: Setup): Promise<boolean> {
  const [own, server] = await Promise.all(
    [ownFileOf(site), `${site.directory}/server.conf`].map((path) => setup.metadata(path)),
  );
  return own !== null && server === null;
}

/**
 * The arguments with which each run of nginx finds its configuration.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED, SERVICE_DATA_UNSUITABLE
 */
export async function configurationOptions(site: Site, setup: Setup): Promise<readonly string[]> {
  if (!(await hasOwnConfiguration(site, setup))) return ['-c', generatedFileOf(site)];
  const file = ownFileOf(site);
  await setup.wait(requireProtected(file));
  const names = namesAtTop(await setup.wait(readFile(file, 'utf8')));
  if (names.includes('pid'))
    throw unsuitable(
      `remove the line "pid" from ${file}, because each group needs a PID file of its own`,
    );
  const user = names.includes('user') ? '' : ` user ${site.account.name} ${site.account.group};`;
  return ['-c', file, '-g', `pid ${site.run}/pid;${user}`];
}
