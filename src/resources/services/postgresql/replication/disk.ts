/** The local disk of a leg. No other resource of the group watches it. */
import { HoldfastError, messageOf } from '../../../../lib/error.ts';
import { statfs } from '../../../../linux/files.ts';
import type { Space } from '../../../../replica/port.ts';
import { writeProbe } from '../../../storage/write-probe.ts';
import type { LegPlace } from '../../legs.ts';

/** A full disk and a shortage of the daemon are no faults of the disk. */
const OF_THE_DISK = ['EIO', 'EROFS', 'EUCLEAN', 'ENODEV', 'ENXIO'];

/** That of the WAL, which may have a file system of its own. */
export function spaceOf({ site, setup }: LegPlace): Promise<Space> {
  return setup.wait(statfs(`${site.directory}/pg_wal`).catch(() => statfs(site.copied)));
}

/** A server whose disk hangs still answers a probe from its cache. @throws HoldfastError MIRROR_LEG_FAILED */
export async function probeDisk(place: LegPlace): Promise<Space> {
  const { copied } = place.site;
  await writeProbe(copied).catch((error: unknown) => {
    if (OF_THE_DISK.includes(Object(error).code))
      throw new HoldfastError('MIRROR_LEG_FAILED', { detail: `${copied}: ${messageOf(error)}` });
  });
  return await spaceOf(place);
}
