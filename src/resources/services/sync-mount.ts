/**
 * Some programs acknowledge changes that they have not synced, so they need the mount option `sync`. `holdfast apply`
 * adds it to the file system of the service's directory. A mount can still lack the option: an older Holdfast has
 * written the definition, or the program's settings put data on a second disk.
 *
 * nginx needs the option only with certain settings, which `apply` cannot read. So the owner looks at them before each
 * start and reload, and in each audit. `service-mounts.ts` prepares the mount for that.
 *
 * A service is never stopped for this. Holdfast adds the option where the kernel allows it, and otherwise warns.
 */
import { HoldfastError } from '../../lib/error.ts';
import { type Mount, mountAt } from '../../linux/mounts.ts';
import { syncArgv } from '../../linux/process/portable-commands.ts';
import type { UnsyncedSetting } from './port.ts';
import { type Setup, unsuitable } from './setup.ts';

/** A volume is left to its own definition, because its options must be the same on all nodes. */
const REMOUNTABLE = ['ext3', 'ext4', 'xfs'];

export type SyncNeed = {
  /** The file systems that need the option. */
  readonly syncMounts: readonly Mount[];
  /** The setting that needs it. Without one, the type of the service always does. */
  readonly unsyncedSetting?: UnsyncedSetting | null;
};

const nameOf = ({ kind, name }: UnsyncedSetting) =>
  kind === 'module' ? `the module ${name}` : name;

/** Why each remount has failed, by directory. */
type Refusals = ReadonlyMap<string, string>;

/** Works while the server runs. A failed remount must not prevent a start, so `requireSyncOption` reports it. */
export async function addSyncOption(
  { syncMounts, unsyncedSetting }: SyncNeed,
  { setup, log }: { readonly setup: Setup; readonly log: (line: string) => void },
): Promise<Refusals> {
  const refusals = new Map<string, string>();
  for (const { type, superOptions, directory } of syncMounts) {
    if (!REMOUNTABLE.includes(type) || superOptions.includes('sync')) continue;
    try {
      await setup.asRoot.run('mount', '--options-source=mtab', '-o', 'remount,sync', directory);
      // The option affects all users of the file system, so it is logged. Only a start has an output.
      const cause = unsyncedSetting ? nameOf(unsyncedSetting) : 'this service';
      const notice = `remounted ${directory} with the option sync, which ${cause} needs`;
      log(notice);
      if (setup.isOfStart) await setup.asRoot.run('echo', `holdfast: ${notice}`);
      // A remount does not write what the running server has acknowledged before.
      else await setup.asRoot.run(...syncArgv('file-system', directory));
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      refusals.set(directory, String(error.context['detail'] ?? error.message));
    }
  }
  return refusals;
}

/**
 * For a start that an operator orders. On XFS that was mounted without `wsync`, only a new mount protects the uploads.
 *
 * @throws HoldfastError SERVICE_NEEDS_SYNC
 */
export function refuseUnsyncedXfs({ syncMounts, unsyncedSetting }: SyncNeed): void {
  const unsynced = syncMounts.find(
    ({ type, superOptions }) => type === 'xfs' && !superOptions.includes('wsync'),
  );
  // That a module stores something is only a guess, so it gets the monitor's warning.
  if (unsyncedSetting?.kind !== 'directive' || unsynced === undefined) return;
  const detail = `${unsyncedSetting.name} needs the mount option sync on ${unsynced.directory}`;
  throw new HoldfastError('SERVICE_NEEDS_SYNC', { detail });
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE */
export function requireSyncOption(
  { syncMounts, unsyncedSetting }: SyncNeed,
  refusals: Refusals,
): void {
  refuseBtrfs(syncMounts);
  for (const { type, directory } of syncMounts) {
    // `apply` has added the option to such a mount, or has warned.
    if (!REMOUNTABLE.includes(type) && !unsyncedSetting) continue;
    // After a remount, XFS syncs only the content of files. It shows `wsync` if it syncs their names too.
    const proofs = type === 'xfs' ? ['sync', 'wsync'] : ['sync'];
    const options = mountAt(directory)?.superOptions ?? [];
    if (proofs.every((proof) => options.includes(proof))) continue;
    const refusal = refusals.get(directory);
    throw unsuitable(
      `add the mount option sync to ${directory}, and apply the group's file; ` +
        'until then, a power loss can undo acknowledged changes' +
        (unsyncedSetting ? `, which ${nameOf(unsyncedSetting)} allows` : '') +
        (refusal === undefined ? '' : `; the remount has failed: ${refusal}`),
    );
  }
}

/**
 * Btrfs accepts the option, but a rename stays in memory until its next commit.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE
 */
export function refuseBtrfs(filesystems: readonly Mount[]): void {
  const btrfs = filesystems.find(({ type }) => type === 'btrfs');
  if (btrfs === undefined) return;
  throw unsuitable(
    `put ${btrfs.directory} on ext4 or XFS; Btrfs ignores the mount option sync in a rename, ` +
      'so a power loss can undo acknowledged changes',
  );
}
