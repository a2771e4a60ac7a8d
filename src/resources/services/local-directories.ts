/**
 * A service's directories on the node, `site.run` and `site.cache`, are named after the resource. So they outlive a
 * change of its type. The former type's user must not keep them, because root may read the new settings from there.
 */
import type { Site } from './port.ts';
import { randomPassword, type Setup } from './setup.ts';

/** A process of the former user can keep the removal from succeeding, but not the rename. */
const DISCARD = 'mv -T "$0" "$1" && { timeout 2 rm -rf --one-file-system "$1" || true; }';

/** Removes each of them that belongs neither to root nor to the service. Call it while no server runs. */
export async function discardForeignDirectories(
  { run, cache }: Site,
  isOfService: (uid: number) => boolean,
  setup: Setup,
): Promise<void> {
  const found = await Promise.all(
    [run, cache].map(async (path) => ({ path, facts: await setup.metadata(path) })),
  );
  for (const { path, facts } of found) {
    // A link is the operator's, who wants the temporary files on a larger disk.
    if (facts === null || !facts.isDirectory() || facts.uid === 0 || isOfService(facts.uid))
      continue;
    // No name of a resource has a plus.
    await setup.asRoot.run('sh', '-c', DISCARD, path, `${path}+${randomPassword()}`);
  }
}
