/** The directories in which a group's containers write. A container's root makes links that look like root's own. */
import { realpath } from '../linux/files.ts';
import type { WalkOptions } from '../linux/host/path-walk.ts';
import type { ActionContext } from './agent.ts';

/** The options of `pin` for a path of this group. */
export async function besideContainers({
  resources,
}: Pick<ActionContext, 'resources'>): Promise<WalkOptions> {
  const volumes = resources
    .filter(({ type }) => type === 'container')
    .flatMap(({ parameters }) => [parameters['volumes'] ?? []].flat());
  const written = volumes.flatMap((volume) => {
    const [source = '', , modes = ''] = String(volume).split(':');
    return modes.split(',').includes('ro') ? [] : [source];
  });
  const resolved = written.map((source) => realpath(source).catch(() => source));
  return { containerVolumes: await Promise.all(resolved) };
}
