/** The problem codes about mirrors. */
import type { ProblemTable } from './table.ts';

export const MIRROR = {
  MIRROR_NOT_CREATED: {
    cause: 'the legs of this resource have no labels that the cluster knows',
    remedy:
      'run `holdfast mirror create GROUP`; for former legs, ' +
      'name the newest with `holdfast mirror trust GROUP NODE`, which overwrites the other one',
  },
  MIRROR_EXISTS: {
    cause: 'this mirror is created already, and nothing was changed',
    remedy:
      '`holdfast mirror replace GROUP NODE` replaces one disk; only if both are new, ' +
      'run `holdfast mirror delete GROUP`, which discards the record of which leg is current',
  },
  MIRROR_DISK_HAS_DATA: {
    cause: 'the disk holds data, so it gets no label, and nothing was changed',
    remedy:
      'check the path; if no mirror uses the disk, run `dd if=/dev/zero of=DEVICE bs=1M count=4 conv=fsync`, ' +
      'which destroys its data',
  },
  MIRROR_DISK_IS_LEG: {
    cause:
      'this cluster uses the disk or directory as a leg, so it gets no new label, and nothing was changed',
    remedy:
      'check the path; if disks were exchanged, put each one back, or correct its path in the definition',
  },
  MIRROR_DISK_UNFIT: {
    cause:
      'a disk is too small for the mirror, or the two disks differ in their logical block size',
    remedy:
      'compare them with `lsblk -b -o NAME,SIZE,LOG-SEC`, and choose other disks or partitions',
  },
  MIRROR_NO_LEG: {
    cause: 'the node has no leg of this mirror',
    remedy: 'only the two nodes in `legs` or `nodes` can run the group',
  },
  MIRROR_LEG_STALE: {
    cause: 'the leg of this node may lack acknowledged writes, so it must not serve',
    remedy:
      'wait for the copy, or bring the current leg back; if that disk is lost, see `holdfast mirror trust --help`, ' +
      'which discards the writes that only it had',
  },
  MIRROR_LEG_INCOMPLETE: {
    cause: 'a copy to this leg has not ended, so it holds a mixture of old and new data',
    remedy:
      'bring back the other leg; if it is lost, restore a backup, or add `--incomplete` and check the data',
  },
  MIRROR_TRUST_NEEDLESS: {
    cause: 'the other leg is current and readable, so no write has to be given up',
    remedy:
      'let the group run on that node, or detach its disk if that is beyond repair; after a rename, name that node',
  },
  MIRROR_NOT_PAIRED: {
    cause: 'the legs can be compared only while the group runs and writes to both',
    remedy: 'start the group, wait until `holdfast status` shows no copy, and repeat the command',
  },
  MIRROR_LEGS_DIFFER: {
    cause: 'a disk has lost or changed a write, or the disk of the standby cannot read a sector',
    remedy:
      'check both disks and the data; `holdfast mirror verify GROUP --repair` keeps the leg of the owner, ' +
      'and overwrites the other one',
  },
  MIRROR_BAD_SECTOR: {
    cause: 'the disk of the owner cannot read a sector of its leg, so the comparison has ended',
    remedy:
      'check the kernel log; move the group, and replace this disk only if a second comparison can read the other one',
  },
  MIRROR_CHANGED: {
    cause: 'the state of the mirror has changed since this step was planned',
    remedy: 'nothing to do; the node plans again',
  },
  MIRROR_WRONG_DISK: {
    cause: 'the disk does not have the label of this leg, so Holdfast does not write to it',
    remedy:
      '`holdfast doctor` on that node says whose disk it is; a new disk needs `holdfast mirror replace GROUP NODE`',
  },
  MIRROR_LEG_ROLLED_BACK: {
    cause: 'this leg is older than it has been, as after the restore of a snapshot',
    remedy:
      'let the other leg serve, which overwrites this one; if both are old, ' +
      'run `holdfast mirror trust GROUP NODE`, which discards the writes that only the other leg has',
  },
  MIRROR_LEG_FAILED: {
    cause: 'the disk of this node has failed a request of the mirror',
    remedy:
      'check the kernel log and the disk; replace it with `holdfast mirror replace GROUP NODE`. ' +
      'If it has the only current leg, keep it, and copy it by hand as docs/install/mirror.md describes',
  },
  MIRROR_LEG_HANGS: {
    cause:
      'the disk of this leg does not finish a request, so the node cannot go on, not even with a new disk',
    remedy:
      'check the kernel log; if that disk stays silent, detach it from the machine, or reboot the node',
  },
  MIRROR_LEG_SLOW: {
    cause: 'the disk of this leg is very slow, so the node lets the other one start the group',
    remedy:
      'check the kernel log, and the load on that disk; a new disk needs `holdfast mirror replace GROUP NODE`',
  },
  MIRROR_LEG_UNREADABLE: {
    cause: 'the disk of this leg is missing, or cannot be read, written or flushed',
    remedy:
      'check the path in `legs`, and the kernel log; a new disk needs `holdfast mirror replace GROUP NODE`',
  },
  MIRROR_METADATA_DAMAGED: {
    cause: 'the record of changed chunks cannot be read',
    remedy: 'nothing to do; the next copy is a full one',
  },
  MIRROR_UNSUPPORTED: {
    cause: 'this machine lacks a program or a kernel module that a mirror needs',
    remedy: 'install qemu-utils and dmsetup; `holdfast doctor` names what is missing',
  },
  MIRROR_LINK_FAILED: {
    cause: 'the two legs of the mirror could not be connected',
    remedy:
      "open TCP ports 7900 to 7999 and the daemons' UDP port between the two nodes, and run `holdfast doctor`",
  },
  ENCRYPTION_UNAVAILABLE: {
    cause: 'a node cannot encrypt the data of a mirror or the locks of a volume',
    remedy:
      'let its kernel load xfrm_user, esp4 or esp6, seqiv and gcm; or set `encrypt: false` on a private link',
  },
  ENCRYPTION_BLOCKED: {
    cause: 'the encrypted data of a mirror or a volume do not get from one node to the other',
    remedy:
      "open the daemons' port, usually 7400, for UDP between the nodes, and give them the same MTU",
  },
  MAP_REFUSED: {
    cause: 'the device mapper has refused a change of a map of the mirror',
    remedy: 'check the kernel log; Holdfast repeats the step',
  },
  MIRROR_SUSPENDED: {
    cause: 'a disarmed cluster writes to one leg only, because dropping a leg needs a majority',
    remedy: 'run `holdfast cluster arm`; the other leg then gets a copy of the changes',
  },
  MIRROR_ONLY_LEG: {
    cause: 'this is the only current leg, so a new disk in its place could get no copy',
    remedy:
      'wait for the copy to the other leg; if this disk is damaged or lost, docs/install/mirror.md says how to go on',
  },
  MIRROR_LAST_LEG: {
    cause: 'the member has the only current leg of a mirror, so its removal would lose data',
    remedy:
      'wait for the copy; for a lost system, use `holdfast invite --replace`; for a lost disk, ' +
      '`holdfast mirror trust`, which discards the writes that only that disk had',
  },
  MIRROR_NO_DISK: {
    cause: 'the mirror has only one leg, because no disk or directory of this node has its label',
    remedy:
      'check that the right disk is attached and mounted; for a new leg, empty the disk or the data directory, ' +
      'which destroys what it holds, and run `holdfast mirror replace GROUP NODE`',
  },
  MIRROR_DEVICE_OPEN: {
    cause:
      'something still has the device of the mirror open on the former owner, so its leg gets no copy',
    remedy:
      'end the process, or remove the mount or map, that the message names; the copy then begins by itself',
  },
  MIRROR_BEFORE_COPY_FAILED: {
    cause: 'the command `before-copy` has failed, so the stale leg is not overwritten',
    remedy:
      'correct the command, or remove it with `holdfast apply`; Holdfast runs it again every 10 s',
  },
  MIRROR_COPY_DELAYED: {
    cause: 'both nodes are up, but no copy has begun for 20 s',
    remedy:
      'the message names what the copy waits for; see also `journalctl -u holdfast` on the other node',
  },
  MIRROR_BUSY: {
    cause: 'the other node is not ready to pair yet',
    remedy: 'nothing to do; Holdfast asks again',
  },
} as const satisfies ProblemTable;
