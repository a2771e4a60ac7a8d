/** The problem codes about disks, reservations and power fencing. */
import type { ProblemTable } from './table.ts';

export const FENCING = {
  FOREIGN_RESERVATION: {
    cause: 'the disk has a reservation key that does not belong to this cluster',
    remedy:
      "if another cluster uses the disk, correct the disk's `identity`; only if it is unused, " +
      'run `holdfast disk release`, which lets every machine write to it. ' +
      'Only if all nodes were rolled back to snapshots, run `holdfast cluster recover`, ' +
      'which discards all other members',
  },
  STATE_ROLLED_BACK: {
    cause: 'the disk has a newer epoch than the cluster has ever committed',
    remedy:
      'if a restored or recovered cluster runs, join it; only if none does and this log is an old copy, ' +
      'run `holdfast cluster recover`. That gives up all other members, ' +
      'and takes the disks from any cluster that still runs',
  },
  TAKEOVER_SUPERSEDED: {
    cause: 'the disk has the key of a newer owner, so this node must not take it',
    remedy: 'nothing to do: the group has a newer owner; `holdfast status` names it',
  },
  KEY_SURVIVES_PREEMPT: {
    cause: 'the storage keeps the key of a fenced node, although this node has preempted it',
    remedy: 'moving a group removes the key; test the storage with `holdfast disk verify`',
  },
  FENCED_NODE_CAN_WRITE: {
    cause:
      'a fenced node can still write, because the storage kept its preempted key; `holdfast doctor` shows the key',
    remedy:
      'power that node off; moving a group removes the key; test the storage with `holdfast disk verify`',
  },
  TAKEOVER_ROUNDS_EXHAUSTED: {
    cause: 'the reservation of the disk kept changing while this node tried to take it',
    remedy: 'check `holdfast history` for two competing nodes; the leader reassigns the group',
  },
  TAKEOVER_TIMED_OUT: {
    cause: 'the storage did not complete the reservation commands of the takeover in time',
    remedy: 'check the storage network; raise the start timeout of the disk for slow storage',
  },
  RESERVATIONS_UNSUPPORTED: {
    cause: 'the disk rejects a persistent reservation command, or its list of keys is cut short',
    remedy: 'enable persistent reservations on the storage, or choose another disk',
  },
  RESERVATION_KEYS_FULL: {
    cause:
      'the storage cannot register any more reservation keys (INSUFFICIENT REGISTRATION RESOURCES)',
    remedy:
      'remove unused keys or raise the limit; a takeover needs one key per path of the old and the new owner',
  },
  RESERVATION_TYPE_UNSAFE: {
    cause: 'with reservation type 5 or 6, a fenced node could write to an NVMe disk again',
    remedy: 'remove `reservation-type`; on NVMe, the default covers all paths of the owner',
  },
  RESERVATION_TYPE_UNSUPPORTED: {
    cause: 'the reservation type does not suit the paths, or the disk is shared, as a volume is',
    remedy:
      'use type 1 for one path and 5 for several; once no machine mounts a former volume, ' +
      'free it with `holdfast disk release`, which lets every machine write to it',
  },
  VOLUME_DISK_UNSUITABLE: {
    cause: 'a volume needs reservation type 7 and LOGICAL UNIT RESET, and this disk lacks one',
    remedy: 'use a SCSI disk that passes `holdfast disk verify`; NVMe has no reset',
  },
  VOLUME_DISK_RESERVED: {
    cause: 'the disk of the volume is reserved for a single owner',
    remedy:
      'only if no group or other machine uses the disk, run `holdfast disk release`, ' +
      'which lets every machine write to it',
  },
  VOLUME_KEY_NEWER: {
    cause: 'the disk of the volume has a key of an epoch that this node does not know yet',
    remedy: 'if this lasts, the state was rolled back: see STATE_ROLLED_BACK',
  },
  DISK_USED_AT_BOOT: {
    cause:
      'fstab, crypttab, a unit, a udev rule or LVM would touch a shared disk when this node boots',
    remedy:
      'run `holdfast doctor` on that node and fix what it reports; the node becomes eligible 30 s later',
  },
  INITIATOR_CLASH: {
    cause:
      'a member shares an initiator name, NQN or host identifier with a present or former one, and cannot fence it',
    remedy:
      'change /etc/iscsi/initiatorname.iscsi or /etc/nvme/host* on one and log in again; or, ' +
      'if the other is removed and off for good, or is this same machine, run `holdfast member inherit NODE`. ' +
      'If the other runs again, no fence stops its writes',
  },
  LATE_WRITES_POSSIBLE: {
    cause:
      'a write of an earlier owner may still be in flight, and the disk supports no reset that would abort it',
    remedy:
      'let another node take the group; if none can, reboot or switch off its earlier owners, wait two minutes, ' +
      'and run `holdfast cleanup GROUP --accept-late-writes`. Holdfast cannot check those steps, ' +
      'and a late write can corrupt the data',
  },
  NO_LATE_WRITES: {
    cause: 'the last start of the group has not failed with LATE_WRITES_POSSIBLE',
    remedy: 'see `holdfast status`; if a start is under way, wait for its result',
  },
  VOLATILE_RESERVATIONS: {
    cause: 'the storage forgets reservations at a power loss, so a fenced node could write again',
    remedy: 'enable APTPL on the storage, or accept the risk with `volatile-reservations: true`',
  },
  DISK_FENCED: {
    cause:
      "this node was fenced: another node has taken over the disk, which now rejects this node's writes",
    remedy: 'nothing to do; the new owner serves the group',
  },
  DISK_REGISTRATION_LOST: {
    cause: 'a path of the disk lost its registration while it was in use',
    remedy: 'look for a new login on the storage network; the group restarts in a new epoch',
  },
  DISK_PATHS_LOST: {
    cause: 'every path to the disk has failed',
    remedy: 'check the storage network and the storage; `lsscsi` and the kernel log name the path',
  },
  DISK_PATH_LOST: {
    cause:
      'one of several paths to the disk is not responding, or cannot be reinstated in its multipath map',
    remedy: 'check the storage network; `dmsetup status` or `nvme list-subsys` shows the path',
  },
  DISK_SLOW: {
    cause: 'the disk is responding too slowly, although no path has definitely failed',
    remedy:
      'check the storage and its network; the group fails over only if another node can reach the disk',
  },
  DISK_NOT_FOUND: {
    cause: 'the node has no disk with this identity',
    remedy:
      "check the node's iSCSI, FC or NVMe login to the storage; `holdfast disk list` shows what each node sees",
  },
  DISK_IDENTITY_MISMATCH: {
    cause: 'the device is not the disk that the group names, or different disks have that identity',
    remedy: 'compare `identity` in the configuration with `holdfast disk list`',
  },
  DISK_SECOND_IDENTITY: {
    cause: 'the disk has two identities, and the cluster already uses the other one',
    remedy:
      'use the identity that `holdfast disk list` prints, and give the disk to only one group',
  },
  DISK_IDENTITY_UNKNOWN: {
    cause: 'the device reports no identity',
    remedy:
      'use a SCSI disk with a designator in VPD page 83h, or an NVMe disk with an identifier or a serial number',
  },
  DISK_DEVICE_INVALID: {
    cause: 'the device is not a disk that this program can fence',
    remedy: 'write /dev/sdX, /dev/disk/by-id/NAME or emulated:SOCKET#LUN',
  },
  DISK_PARAMETER_INVALID: {
    cause: 'a parameter of the disk resource is missing or invalid',
    remedy: 'correct it; docs/reference/resource-types.md lists the parameters of a disk',
    lasts: true,
  },
  DISK_MOUNTED: {
    cause: 'a file system of this disk is mounted on a node that does not own it',
    remedy: 'unmount the file system; while it is mounted, this node cannot take over the group',
  },
  DISK_IN_USE: {
    cause:
      'the disk is in use on this node: it is open for writing, open exclusively, or used as swap',
    remedy:
      'find the process with `lsof DEVICE` and stop it; until then this node cannot take over the group',
  },
  DISK_AWAITS_MAJORITY: {
    cause: 'a process of an earlier epoch waits for a write that a mirror holds',
    remedy:
      'the write ends once this node has a majority; if that takes long, check the witness and the interconnects',
  },
  DISK_HAS_HOLDERS: {
    cause: 'LVM, LUKS, multipath, RAID or a loop device uses the disk on this node',
    remedy:
      'find the layer with `lsblk`, unmount it, and remove it (`vgchange -an`, `cryptsetup close`)',
  },
  RELEASE_NOT_FORCED: {
    cause: 'the disk has reservation keys, and nothing was changed',
    remedy:
      'make sure that no former owner can come back and write, then add `--force`, ' +
      'which lets every machine write to the disk',
  },
  RELEASE_OWNED: {
    cause: 'a group or a volume of this cluster uses the disk',
    remedy: 'stop it first: `holdfast stop GROUP`, or `holdfast standby --volume VOLUME`',
  },
  RELEASE_INCOMPLETE: {
    cause: 'reservation keys reappeared during the release, so a machine is still using the disk',
    remedy: 'stop the daemons that use this disk, then release it again',
  },
  DISK_NOT_EMPTY: {
    cause: 'the disk contains data that formatting would destroy',
    remedy:
      'check the output of `wipefs DEVICE`; if you do not need the data, add `--force`, which destroys them',
  },
  DISK_RESERVED: {
    cause: 'the disk has reservation keys, so a cluster is using it or has used it',
    remedy:
      'only if no cluster uses the disk any more, run `holdfast disk release DEVICE`, ' +
      'which lets every machine write to it',
  },
  FORMAT_FAILED: {
    cause: 'the program that makes the file system failed',
    remedy: 'read its output; the disk has no usable file system now',
  },
  DISK_NOT_RESTORED: {
    cause:
      'the verification overwrote blocks of the disk and could not restore their original data',
    remedy: 'treat the disk as damaged, and restore its data from a backup',
  },
  VERIFICATION_ENDED: {
    cause: 'the verification was interrupted; the disk is unchanged',
    remedy: 'run `holdfast disk verify` again',
  },
  VERIFICATION_PEER_FAILED: {
    cause: 'the command for the second initiator did not start or did not answer',
    remedy:
      'try it by hand: it must print one line of JSON and wait (default: `ssh NODE holdfast disk attend`)',
  },
  DISK_FRAME_GARBLED: {
    cause: 'this version cannot read a message to or from an emulated disk',
    remedy: 'start all processes of the demo from the same release',
  },
  POWER_FENCE_FAILED: {
    cause:
      'power fencing (STONITH) failed: no fence device confirms that the former owner is powered off',
    remedy:
      'start that node again; or power it off yourself, then run `holdfast member confirm-off NODE`. ' +
      'If it still runs, two nodes may then write to the same data',
  },
} as const satisfies ProblemTable;
