/**
 * The names of a disk. A SCSI disk may have several designators. A definition from feature level 3 or below may
 * name another one than Linux chooses. So a disk answers to exactly two names, and never to any further designator.
 * `linux/disk/identity.ts` derives them.
 */
import { isSameIdentity } from './identity-spelling.ts';

export type DiskIdentity = {
  /** As Linux writes it, without blanks at its end. It is `former` if Linux has none that a definition can hold. */
  readonly wwid: string;
  /** As a definition from feature level 3 or below has it. For most disks, it is `wwid`. */
  readonly former: string;
};

export function answersTo(disk: DiskIdentity, name: string): boolean {
  return isSameIdentity(name, disk.wwid) || isSameIdentity(name, disk.former);
}

/**
 * Whether two paths lead to one disk. One common name is no proof, because a locally assigned designator repeats on
 * another target. Only NAA 6 is enough: it is unique worldwide, and the name string above it may name the target.
 */
export function isSameDisk(a: DiskIdentity, b: DiskIdentity): boolean {
  return a.former === b.former && (a.wwid === b.wwid || /^naa\.6\w{31}$/.test(a.former));
}
