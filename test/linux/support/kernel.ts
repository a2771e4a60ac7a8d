/** What a test needs of this machine's kernel. A test fails without it, and names what is lacking. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { cgroupBase } from '../../../src/linux/process/cgroup.ts';

const worksApart = (...argv: readonly string[]): boolean =>
  spawnSync('unshare', ['--mount', '--net', ...argv]).status === 0;

function knowsFilesystem(type: string): boolean {
  // This mount fails, but the kernel loads the module first.
  worksApart('mount', '-t', type, 'none', '/tmp');
  return readFileSync('/proc/filesystems', 'utf8').includes(`\t${type}\n`);
}

const PROBES = {
  namespaces: () => worksApart('--pid', '--fork', '--mount-proc', 'true'),
  nf_tables: () => worksApart('nft', 'add', 'table', 'inet', 'probe'),
  'control groups v2': async () => (await cgroupBase()) !== null,
  autogroups: () => existsSync('/proc/self/autogroup'),
  FUSE: () => existsSync('/dev/fuse'),
  XFS: () => knowsFilesystem('xfs'),
  Btrfs: () => knowsFilesystem('btrfs'),
} as const;

export async function requireKernel(...features: readonly (keyof typeof PROBES)[]): Promise<void> {
  for (const feature of features) {
    if (await PROBES[feature]()) continue;
    throw new Error(`KERNEL_LACKS: this test needs root, and a kernel that offers ${feature}`);
  }
}
