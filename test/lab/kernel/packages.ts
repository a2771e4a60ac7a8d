/** What the kernel laboratory needs from Debian. */
import { type Needs, provide } from '../../sandbox/packages.ts';
import { LabError } from './lab-error.ts';
import { hasWideRegisters } from './wide-registers.ts';

const PROGRAMS: Needs = {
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

export const COMPILER: Needs = { gcc: 'gcc', '/usr/include/stdio.h': 'libc6-dev' };

/**
 * @param compiler whether the caller builds a program. The guests' kernel may need one anyway: `wide-registers.c`.
 * @throws LabError NOT_ROOT; PackagesMissing
 */
export function ensurePackages(say: (line: string) => void, compiler = false): void {
  if (process.getuid?.() !== 0) {
    throw new LabError(
      'NOT_ROOT',
      'the kernel laboratory makes network namespaces: run it as root',
    );
  }
  provide({ ...PROGRAMS, ...(compiler || hasWideRegisters() ? COMPILER : {}) }, say);
}
