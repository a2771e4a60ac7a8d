/** The problem codes about volumes. */
import type { ProblemTable } from './table.ts';

export const VOLUME = {
  UNKNOWN_VOLUME: {
    cause: 'no volume has this name',
    remedy: '`holdfast volumes` lists the volumes',
  },
  VOLUME_IN_USE: {
    cause: 'a node has mounted the volume, or a group uses it',
    remedy:
      '`holdfast standby --volume VOLUME` unmounts it; delete its groups before you delete it',
  },
  VOLUME_NEEDS_INTERCONNECT: {
    cause: 'the interconnect carries the locks of a volume',
    remedy:
      'put a node in standby before you change its address; before a removal, give the volume another one',
  },
  VOLUME_RECOVERY_STUCK: {
    cause:
      'the members did not rebuild their locks in time, so the leader has begun the recovery again',
    remedy:
      'open TCP port 21064 between the nodes, and read `dmesg` there; after three retries the leader expels a member',
  },
  VOLUME_STANDBY: {
    cause: 'an operator has put the volume or the cluster in standby',
    remedy: 'run `holdfast online --volume VOLUME`, or `holdfast online --cluster`',
  },
  VOLUME_NOT_MOUNTED: {
    cause: 'the node is not a member of the volume, or is about to leave it',
    remedy: '`holdfast why VOLUME` says what keeps the node out',
  },
  VOLUME_CHANGING: {
    cause: 'the members of the volume are changing, and nodes join or leave one at a time',
    remedy: 'wait; the leader restarts a recovery that does not end',
  },
  VOLUME_NOT_FENCED: {
    cause: 'the disk of the volume may still accept writes of a former member or owner',
    remedy: 'wait for a member to fence it; if the volume has no member left, reboot one node',
  },
  VOLUME_EXPELLED: {
    cause:
      'the other members have expelled this node from the volume, and its kernel still holds the old mount',
    remedy: 'wait or reboot the node; with `on-expulsion: reset` it resets itself',
  },
  VOLUME_LEFT_OVER: {
    cause: 'the node still holds a mount from a membership that has ended',
    remedy:
      'wait for the unmount, or reboot the node; `holdfast doctor` there says what its kernel needs',
  },
  VOLUME_NEEDS_RESET: {
    cause: 'Linux 6.11 to 6.17 cannot unmount a volume after an expulsion',
    remedy:
      'put the node in standby, run `systemctl reboot -ff` there, which kills its programs without a stop, ' +
      'and put it online; or set `on-expulsion: reset`',
  },
  VOLUME_MODULES_MISSING: {
    cause: 'a volume needs the kernel modules gfs2, dlm and configfs',
    remedy: 'install a kernel that has them (cloud kernels do not), and try `modprobe gfs2`',
  },
  VOLUME_NOT_FORMATTED: {
    cause: 'the disk of the volume holds no GFS2',
    remedy:
      'check the identity of the disk; format a new one with `holdfast disk format --type gfs2`',
  },
  VOLUME_LOCK_TABLE_WRONG: {
    cause: 'the GFS2 was made for another cluster, for another volume, or for a single machine',
    remedy: 'if no machine mounts it, run `tunegfs2 -o lockproto=lock_dlm,locktable=WANTED DEVICE`',
  },
  VOLUME_JOURNALS_MISSING: {
    cause: 'each node that mounts the volume needs a journal, and the GFS2 has too few',
    remedy: 'run `gfs2_jadd -j 1 DIRECTORY` on a member, once for each missing journal',
  },
  VOLUME_MOUNT_BROKEN: {
    cause: 'the mount of the volume has failed or is gone',
    remedy: 'check the kernel log; unmount a volume only with `holdfast standby`',
  },
  LOCK_MANAGER_REFUSED: {
    cause: "the kernel's distributed lock manager (DLM) has rejected a setting",
    remedy: 'remove dlm_controld; reboot the node if its address, number or cluster has changed',
  },
  VOLUME_BUSY: {
    cause: 'the volume is still in use after its users were killed, so the node keeps it mounted',
    remedy:
      'end the holder of a flock that a process waits for; stop services that restart, or have a socket on it',
  },
  VOLUME_TIMEOUT: {
    cause: 'the disk of the volume or the kernel did not answer in time',
    remedy: 'check the paths to the disk, and the kernel log',
  },
  VOLUME_PARTLY_SUSPENDED: {
    cause:
      'the node could not start `grep` in time, so a process that maps a file of the volume may read stale data',
    remedy:
      'check whether this node is overloaded, or has run out of processes or memory; the node keeps trying',
  },
  VOLUME_LOCKS_BLOCKED: {
    cause: 'a member answers heartbeats but no lock requests, so programs on the volume may hang',
    remedy:
      "open TCP port 21064 and the daemons' UDP port between the nodes on all interconnects, and compare their MTUs",
  },
  VOLUME_LOCKS_UNREACHABLE: {
    cause: 'the node has no direct link to a member of the volume, so they cannot exchange locks',
    remedy:
      'repair an interconnect between the two nodes; `holdfast status` on this node shows its links',
  },
} as const satisfies ProblemTable;
