/**
 * Tells whether a missing path may appear without an operator: it lies on a file server, or below an fstab entry that
 * is not mounted yet. Reads only tables, because a dead file server would not answer.
 *
 * Reference: fstab(5), autofs(5), proc(5) `/proc/pid/mountinfo`.
 */

import { readFile } from '../files.ts';
import { isWithin, type Mount, mountOver, mounts } from '../mounts.ts';

const OF_SERVERS = /^(nfs4?|cifs|smb3|ceph|lustre|afs|9p|gfs2|ocfs2|autofs|fuse(\..+)?)$/;

export type MountTables = {
  readonly mounted: readonly Pick<Mount, 'directory' | 'type'>[];
  /** The text of /etc/fstab. */
  readonly wanted: string;
};

export async function mountTables(): Promise<MountTables> {
  return { mounted: mounts(), wanted: await readFile('/etc/fstab', 'utf8').catch(() => '') };
}

export function mayComeByItself(path: string, { mounted, wanted }: MountTables): boolean {
  const nearest = mountOver(path, mounted);
  // The root of a machine or container is there as long as this program runs, wherever it comes from.
  const isRoot = nearest === null || nearest.directory === '/';
  if (!isRoot && OF_SERVERS.test(nearest.type)) return true;
  return directoriesIn(wanted).some(
    (place) => isWithin(path, place) && !mounted.some(({ directory }) => directory === place),
  );
}

function directoriesIn(fstab: string): readonly string[] {
  return fstab.split('\n').flatMap((line) => {
    const [source = '#', directory = ''] = line.trim().split(/\s+/);
    return source.startsWith('#') || !directory.startsWith('/') ? [] : [directory];
  });
}
