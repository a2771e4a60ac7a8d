/** The problem codes about file systems and the layers below them. */
import type { ProblemTable } from './table.ts';

export const STORAGE = {
  MOUNT_ADOPTED: {
    cause:
      'a resource has failed, and its file system cannot prove that it lost no write before the daemon restarted',
    remedy:
      'run `holdfast restart GROUP`; if the resource keeps no data there, `holdfast restart GROUP RESOURCE` is enough',
  },
  FILESYSTEM_BUSY: {
    cause: 'the device or the directory of a file system is already in use on this node',
    remedy:
      'unmount what the message names; a node cannot take over a disk that it still has in use',
  },
  FILESYSTEM_FILLING: {
    cause: 'a shared file system has used 90 % or more of its blocks or its inodes',
    remedy:
      'enlarge the LUN and run `holdfast disk grow GROUP`, or remove what you can spare on the owner. ' +
      "Never delete a server's own files, such as pg_wal or a binary log, because that destroys its data; " +
      'compare `df -h`, `df -i` and `du -x`',
  },
  FILESYSTEM_FULL: {
    cause:
      'a shared file system is full; a failover would not help, because every node sees the same disk',
    remedy:
      'enlarge the LUN and run `holdfast disk grow GROUP`, or remove what you can spare on the owner. ' +
      "Never delete a server's own files, such as pg_wal or a binary log, because that destroys its data; " +
      'a failed application restarts as soon as there is free space',
  },
  FILESYSTEM_GONE: {
    cause: 'Linux 6.13 removed ReiserFS, so current kernels cannot replay its journal',
    remedy:
      'mount the disk with an older kernel, copy the data off, and reformat the disk with ext4 or XFS',
    lasts: true,
  },
  FILESYSTEM_UNWRITABLE: {
    cause: 'the file system returns I/O errors, or the write probe could not write a small file',
    remedy: 'look for disk errors in the kernel log; this is expected on a fenced node',
  },
  PARTITION_CHANGED: {
    cause: 'the partition table does not have the partition that the group expects',
    remedy:
      'compare `sfdisk --dump DISK` with `number` and `uuid`; restore the table, or correct them',
  },
  VOLUME_GROUP_NOT_FOUND: {
    cause: 'LVM cannot read a volume group of this name on the disks of the definition',
    remedy:
      'compare `name` and `disks` with `pvs`; clear a system ID; for new disks use `holdfast disk prepare`',
  },
  VOLUME_GROUP_INCOMPLETE: {
    cause: 'the volume group has a disk that its definition lacks, or that cannot be read',
    remedy:
      'add the named disk as a `disk` resource and to `disks`, or take it out with `vgreduce`',
  },
  VOLUME_GROUP_ACTIVE: {
    cause: 'a volume group of this name is active on this node, outside of the cluster',
    remedy:
      'unmount its volumes here and run `vgchange -an NAME`; if it is a local one, rename one of the two',
  },
  VOLUME_MISSING: {
    cause: 'a logical volume or mapped device that the group needs is not active',
    remedy:
      'compare `volume` with `lvs`; check `volume_list` in lvm.conf, and the flag that skips activation',
  },
  LUKS_KEY_WRONG: {
    cause: 'the key of this node does not open the encrypted device',
    remedy:
      'install the right key, or add this one with `cryptsetup luksAddKey`; a trailing newline is part of the key',
  },
  LUKS_KEY_MISSING: {
    cause: 'the key command failed, or the keyring lacks the key',
    remedy: 'try the command as root on this node, or load the key: `keyctl padd user NAME @u`',
  },
  LUKS_HEADER_MISSING: {
    cause: 'the device has no readable LUKS header',
    remedy:
      'check `disk` and `volume`; restore a damaged header with `cryptsetup luksHeaderRestore`',
  },
  MAPPING_FAILED: {
    cause: 'a partition, logical volume or encrypted device could not be set up',
    remedy: 'read the message and `dmesg`; the kernel needs the modules dm_mod and dm_crypt',
  },
  KERNEL_MODULE_MISSING: {
    cause:
      'the node cannot load a kernel module that a partition, LUKS or a kind of logical volume needs',
    remedy:
      'try `modprobe MODULE`; reboot if an upgrade has removed the modules of the running kernel',
  },
  MAPPING_BUSY: {
    cause: 'a partition, logical volume or encrypted device is in use after its group stopped',
    remedy:
      'stop the process that the message or `fuser` names, or make it a resource of the group',
  },
  MAPPING_LEFT_OVER: {
    cause: 'this node still maps a partition or encrypted device from an earlier ownership',
    remedy:
      'find the mapping with `lsblk`, stop what uses it, and run `dmsetup remove NAME`; or reboot the node',
  },
  GROW_AMBIGUOUS: {
    cause: 'the definition does not say which resource gets the new space',
    remedy: 'repeat the command with `--resource NAME`',
  },
  GROW_IMPOSSIBLE: {
    cause: 'the request does not fit the storage of the group',
    remedy: 'compare it with the resources that `holdfast status` lists',
  },
  GROW_NOT_RUNNING: {
    cause: 'storage can grow only while it runs on the owner of its group',
    remedy: 'repeat the command when the group runs; it continues where it stopped',
  },
  GROW_INTERRUPTED: {
    cause: 'a daemon has stopped answering, so the storage may have grown only in part',
    remedy:
      'repeat the command when the daemon is back and the group runs; it continues where it stopped',
  },
  GROW_FAILED: {
    cause: 'a layer has not grown; the group keeps running',
    remedy: 'correct what the message names, and repeat the command',
  },
  PREPARE_FAILED: {
    cause: 'a program failed to create a storage layer, so the disks are only partly prepared',
    remedy:
      'correct what the message names, and repeat the command with `--force`, ' +
      'which destroys all data on these disks',
  },
  FILESYSTEM_UUID_MISMATCH: {
    cause: 'the file system on the device has a different UUID from the one in the definition',
    remedy:
      'compare `disk`, `volume` and `uuid` with the output of `blkid`, and correct the wrong one',
    lasts: true,
  },
  FILESYSTEM_UUID_IN_USE: {
    cause:
      'a copy of the file system with the same UUID is mounted on this node, so the kernel refuses the mount',
    remedy:
      'find it with `findmnt -o TARGET,UUID` and unmount it; mount XFS snapshots with `-o nouuid`',
  },
  SEVERAL_DEVICES: {
    cause: 'the file system spans several devices, which cannot be fenced in one step',
    remedy: 'join the disks in a `volume-group` resource, and put the file system on one volume',
    lasts: true,
  },
  FILESYSTEM_HIDDEN: {
    cause:
      'another mount at or above the mount point hides the file system, so its path leads to other files',
    remedy: "the owner's log names the other mount; unmount it, or move its group to another node",
  },
  MOUNT_POINT_HAS_FILES: {
    cause:
      "the node's own disk has files below the mount point; the mount hides them, and they do not move with the group",
    remedy:
      'while the group runs elsewhere, run `chattr -i DIRECTORY && mv DIRECTORY DIRECTORY.local` on that node',
  },
  MOUNT_POINT_UNLOCKED: {
    cause:
      'the node cannot make the mount point immutable, so it accepts writes while nothing is mounted on it',
    remedy:
      "see the node's log; the daemon needs CAP_LINUX_IMMUTABLE, and a local disk on which `chattr +i` works",
  },
  FILESYSTEM_HAS_ERRORS: {
    cause: 'the kernel has found errors in an ext3 or ext4 file system, and fsck has not run since',
    remedy:
      'take a backup, because a repair may discard damaged files; run `holdfast stop GROUP`, ' +
      'then `e2fsck -f DEVICE` on the last owner, whose log names the device',
  },
  FILESYSTEM_HUNG: {
    cause: 'a file system did not respond to its monitor in time',
    remedy: 'check the disk and the paths to it',
  },
  FILESYSTEM_READ_ONLY: {
    cause: 'the kernel has made a file system read-only or has shut it down',
    remedy: 'look for disk errors in the kernel log; this is expected on a fenced node',
  },
  FILESYSTEM_TYPE_MISMATCH: {
    cause: 'the disk has no file system of the configured type',
    remedy: 'check the identity of the disk and the type in the definition',
    lasts: true,
  },
  WRITE_CACHE_HIDDEN: {
    cause: 'the disk keeps writes in a volatile cache, and the kernel was told not to flush it',
    remedy:
      'write `write back` into /sys/block/DISK/queue/write_cache, or switch the cache of the disk off',
  },
  WRITES_LOST: {
    cause: 'the disk refused a write, so the page cache holds data that is not on the disk',
    remedy: 'find the reason in the kernel log; the cluster mounts the file system again',
  },
  MOUNT_FAILED: {
    cause: 'the kernel refused to mount a file system',
    remedy: 'read the reason in the message and in the kernel log',
  },
} as const satisfies ProblemTable;
