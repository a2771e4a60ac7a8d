/**
 * The file systems and mount options that are safe in a failover. A synced write must survive a power loss. So a mount
 * must have a journal, replay it, and keep write barriers.
 */
import { z } from 'zod';
import type { ProblemCode } from '../../lib/problems.ts';

export const JOURNALED: readonly string[] = ['ext4', 'xfs', 'ext3', 'btrfs'];
/** No kernel of today mounts it any more. */
const GONE: readonly string[] = ['reiserfs', 'reiser4'];
const WITHOUT_JOURNAL: readonly string[] = ['ext2', 'vfat', 'msdos', 'exfat', 'minix', 'udf'];

/** @throws as a fault: NO_JOURNAL, CONFIG_INVALID */
export const filesystemType = z.string().superRefine((type, context) => {
  if (JOURNALED.includes(type)) return;
  if (type === 'gfs2') {
    context.addIssue({
      code: 'custom',
      message: 'gfs2 belongs to no single group; define it under `volumes:`',
    });
    return;
  }
  const message = `a failover cannot use ${JSON.stringify(type)}; use one with a journal: ${JOURNALED.join(', ')}`;
  const problem = WITHOUT_JOURNAL.includes(type) ? 'NO_JOURNAL' : null;
  const params = GONE.includes(type) ? { problem: 'FILESYSTEM_GONE' } : problem ? { problem } : {};
  context.addIssue({ code: 'custom', message, params });
});

/** ext3/ext4: `nobarrier`, `barrier=0`, `barrier=none`; XFS once had `nobarrier` (xfs(5)). */
export const GIVES_UP_BARRIERS = /^(nobarrier|barrier=(0|none|no|off))$/i;
/** ext4: `noload`; XFS: `norecovery`; Btrfs: `nologreplay`, `rescue=…`: without replaying the journal. */
const SKIPS_THE_JOURNAL =
  /^(noload|norecovery|nologreplay|usebackuproot|rescue=.*|recovery|degraded)$/i;
const NO_PLAIN_MOUNT = /^(r?bind|move|remount|loop|offset|sizelimit)(=|$)/;
const SECOND_DEVICE = /^(logdev|rtdev|journal_dev|journal_path|device)=/;

const optionList = z
  .union(
    [z.string(), z.array(z.string())],
    'expected a list of mount options, or a text with commas',
  )
  .transform((value) =>
    (typeof value === 'string' ? value.split(',') : value).map((o) => o.trim()),
  );

/** A list of single options. @throws as a fault: BARRIER_REFUSED, NO_JOURNAL, CONFIG_INVALID */
export const mountOptions = optionList.superRefine((options, context) => {
  options.forEach((option, index) => {
    const fault = mountOptionFault(option);
    if (fault === null) return;
    const message = `${fault.message}; remove this option`;
    const params = fault.problem === null ? {} : { problem: fault.problem };
    context.addIssue({ code: 'custom', path: [index], message, params });
  });
});

/** Options of GFS2 that a volume refuses (gfs2(5)). */
const BREAKS_A_VOLUME = [
  [
    /^(lock_nolock|lockproto|locktable|hostdata|localcaching|ignore_local_fs)(=|$)/,
    "may bypass the cluster's locks, which destroys the file system",
  ],
  [/^localflocks$/, 'lets two nodes hold the same file lock'],
  [/^(spectator|meta)$/, 'does not mount the files for writing'],
  [/^errors=panic$/, 'crashes an expelled node, and `on-expulsion` decides that'],
] as const;

export const volumeOptions = mountOptions.superRefine((options, context) => {
  options.forEach((option, index) => {
    const harm = BREAKS_A_VOLUME.find(([pattern]) => pattern.test(option))?.[1];
    const message = `${JSON.stringify(option)} ${harm}; remove this option`;
    if (harm !== undefined) context.addIssue({ code: 'custom', path: [index], message });
  });
});

/** Why a failover cannot use this option; null if it can. */
export function mountOptionFault(
  option: string,
): { readonly problem: ProblemCode | null; readonly message: string } | null {
  const quoted = JSON.stringify(option);
  if (GIVES_UP_BARRIERS.test(option)) {
    return { problem: 'BARRIER_REFUSED', message: `${quoted} gives up write barriers` };
  }
  if (SKIPS_THE_JOURNAL.test(option)) {
    return { problem: 'NO_JOURNAL', message: `${quoted} mounts without replaying the journal` };
  }
  if (/^ro$/i.test(option)) return { problem: 'NO_JOURNAL', message: `${quoted} mounts read-only` };
  if (NO_PLAIN_MOUNT.test(option)) {
    return { problem: null, message: `${quoted} does not mount the device itself` };
  }
  if (SECOND_DEVICE.test(option)) {
    return { problem: 'SEVERAL_DEVICES', message: `${quoted} adds a device that is not fenced` };
  }
  const wellFormed = /^[^\s,]+$/.test(option);
  return wellFormed ? null : { problem: null, message: `${quoted} is not one mount option` };
}
