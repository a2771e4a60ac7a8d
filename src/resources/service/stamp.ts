/**
 * Tells the newest state of the data from a backup that was copied over them, or from a disk that was rolled back.
 * Both keep the identity of the data.
 *
 * The owner writes the time into the marker file at each start and stop, and once a minute in between. It proposes this
 * *stamp* to the cluster only after the sync. So the true data are never older than the committed stamp, whenever the
 * power fails, and a backup is. Each stamp exceeds the last one, so a wrong clock causes no refusal.
 *
 * A backup may lack the marker file. So a graceful stop also commits a *seal*: the modification times of the server's
 * control files. The seal counts only until the next stamp, so a failover after a crash never depends on it.
 */
import type { DataStamp } from '../../cluster/service-data.ts';
import type { Millis } from '../../lib/ids.ts';
import { MARKER, TOKEN_BYTES } from './identity.ts';
import type { Site } from './port.ts';
import type { Setup } from './setup.ts';

const STAMP_EVERY_MS: Millis = 60_000;

/** Writes the line $1 at byte $2 of the file $0. In place, the file keeps its birth time and needs no free space. */
const OVERWRITE =
  'echo "$1" | dd of="$0" seek="$2" oflag=seek_bytes conv=nocreat,notrunc,fsync status=none';

export const isStampDue = (last: DataStamp): boolean =>
  Math.abs(Date.now() - last.atMs) >= STAMP_EVERY_MS;

/** Writes the stamp that follows `last`, durably. Returns its time. */
export async function writeStamp(site: Site, setup: Setup, last: DataStamp): Promise<Millis> {
  const atMs = Math.max(Date.now(), last.atMs + 1);
  const marker = `${site.directory}/${MARKER}`;
  await setup.run('sh', '-c', OVERWRITE, marker, `${atMs}`, `${TOKEN_BYTES + 1}`);
  return atMs;
}

/** The modification times of those control files that exist. With `sync`, a power loss cannot change them any more. */
export async function sealOf(
  files: readonly string[],
  setup: Setup,
  { sync = false }: { readonly sync?: boolean } = {},
): Promise<readonly Millis[]> {
  const found = await Promise.all(files.map((path) => setup.metadata(path)));
  const present = files.filter((_, index) => found[index] !== null);
  if (sync && present.length > 0) await setup.run('sync', ...present);
  return found.flatMap((file) => (file === null ? [] : Math.floor(file.mtimeMs)));
}
