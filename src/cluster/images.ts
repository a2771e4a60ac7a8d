/**
 * Remembers when the image of each container was built. A tag can name a newer image on one node than on another, and
 * the older program must not start on data that the newer one has had.
 *
 * Nodes that build the same image for themselves differ a little in that time. So the record moves on only if the same
 * node has got a later build, or if the builds are far apart. It then rules out those that are nearer to the old build.
 */
import type { Millis } from '../lib/ids.ts';
import { acceptGroup, type GroupRule, refuse } from './apply-result.ts';
import { lookup } from './queries.ts';
import type { GroupState } from './state.ts';
import { isContainer } from './stranded-data.ts';

const SAME_BUILD_WITHIN_MS: Millis = 86_400_000;

/** What is known about the runs of this container under this name of an image. Another name begins anew. */
export function imageRunOf(group: GroupState, resource: string, image: string) {
  const run = lookup(group.images ?? {}, resource);
  return run?.parameters.image === image ? run : undefined;
}

/** The owner launches the container only after this entry. */
export const recordImage: GroupRule<'record-image'> = (state, group, command) => {
  const { node, resource, parameters, builtMs } = command;
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  const last = imageRunOf(group, resource, parameters.image);
  const isNewer =
    last !== undefined && builtMs - last.builtMs > (last.node === node ? 0 : SAME_BUILD_WITHIN_MS);
  const oldestMs = isNewer ? (last.builtMs + builtMs) / 2 : (last?.oldestMs ?? 0);
  const images = Object.entries({
    ...group.images,
    [resource]: { parameters, node, builtMs, oldestMs },
  }).filter(([name]) => isContainer(group, name));
  return acceptGroup(state, { ...group, images: Object.fromEntries(images) });
};
