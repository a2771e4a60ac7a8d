/**
 * What the native laboratory needs: Debian packages, and small programs that are built into the run directory.
 */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { COMPILER } from '../../sandbox/needs.ts';
import { provide } from '../../sandbox/packages.ts';
import { run } from '../kernel/host.ts';
import { LabError } from '../kernel/lab-error.ts';

const NEEDS = {
  ...COMPILER,
  tgtd: 'tgt',
  sg_raw: 'sg3-utils',
  '/usr/include/iscsi/iscsi.h': 'libiscsi-dev',
  '/usr/include/fuse3/fuse.h': 'libfuse3-dev fuse3',
  'pkg-config': 'pkg-config',
  nft: 'nftables',
  ip: 'iproute2',
  busybox: 'busybox-static',
  pgrep: 'procps',
  'mkfs.xfs': 'xfsprogs',
};

/** @throws LabError NOT_ROOT, PACKAGES_MISSING */
export function ensureNativePackages(say: (line: string) => void): void {
  if (process.getuid?.() !== 0) throw new LabError('NOT_ROOT', 'the laboratory makes namespaces');
  if (!existsSync('/dev/fuse') || !existsSync('/dev/loop-control')) {
    throw new LabError('PACKAGES_MISSING', 'the kernel has no FUSE or no loop devices');
  }
  provide(NEEDS, say);
}

/** Builds into a new directory `tools` and answers it. @throws LabError COMMAND_FAILED */
export async function buildTools(directory: string): Promise<string> {
  const tools = join(directory, 'tools');
  mkdirSync(tools);
  const here = import.meta.dirname;
  const flags = (await run(['pkg-config', '--cflags', '--libs', 'fuse3', 'libiscsi'])).trim();
  const strict = ['-O2', '-Wall', '-Wextra', '-Werror'] as const;
  const iscsi = flags.split(/\s+/);
  const build = (name: string, source: string, ...more: readonly string[]): Promise<string> =>
    run(['gcc', ...strict, '-o', join(tools, name), join(here, source), ...more]);
  await Promise.all([
    build('nexus', 'nexus.c', ...iscsi, '-lpthread'),
    build('reservations', 'reservations.c', ...iscsi),
    build('sg-shim.so', 'sg-shim.c', '-shared', '-fPIC'),
  ]);
  return tools;
}
