/** What the kernel laboratory needs from Debian. */
import { COMPILER } from '../../sandbox/needs.ts';
import { type Needs, provide } from '../../sandbox/packages.ts';
import { LabError } from './lab-error.ts';

const PROGRAMS: Needs = {
  ...COMPILER,
  'linux.uml': 'user-mode-linux',
  iscsiadm: 'open-iscsi',
  modprobe: 'kmod',
  sg_persist: 'sg3-utils',
  busybox: 'busybox-static',
  arping: 'iputils-arping',
  'mkfs.ext4': 'e2fsprogs',
  'mkfs.xfs': 'xfsprogs',
  ip: 'iproute2',
  nft: 'nftables',
  pidof: 'sysvinit-utils',
  pgrep: 'procps',
  curl: 'curl',
};

/** @throws LabError NOT_ROOT; PackagesMissing */
export function ensurePackages(say: (line: string) => void): void {
  if (process.getuid?.() !== 0) {
    throw new LabError(
      'NOT_ROOT',
      'the kernel laboratory makes network namespaces: run it as root',
    );
  }
  provide(PROGRAMS, say);
}
