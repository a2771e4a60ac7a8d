/** What a machine needs for a mirror. */
import { existsSync } from 'node:fs';
import { release } from 'node:os';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { isInstalled, run } from '../../linux/process/run.ts';

const PROGRAMS = { 'qemu-nbd': 'qemu-utils', dmsetup: 'dmsetup' } as const;
const MODULES = ['dm_mirror', 'dm_era', 'dm_delay', 'dm_zero', 'loop', 'nbd'];
/** From this release on, a network block device can carry a name. */
const OLDEST_KERNEL = { major: 5, minor: 14 } as const;
const MODPROBE_TIMEOUT_MS: Millis = 5_000;

/** What is missing. Null: nothing. It loads the kernel's modules if this process may do that. */
export async function whatIsMissing(): Promise<string | null> {
  const [major = 0, minor = 0] = release().split('.').map(Number.parseFloat);
  if (major < OLDEST_KERNEL.major || (major === OLDEST_KERNEL.major && minor < OLDEST_KERNEL.minor))
    return `Linux ${OLDEST_KERNEL.major}.${OLDEST_KERNEL.minor} or newer`;
  for (const [program, packageName] of Object.entries(PROGRAMS))
    if (!(await isInstalled(program))) return `the program ${program} (package ${packageName})`;
  for (const module of MODULES) {
    if (existsSync(`/sys/module/${module}`)) continue;
    if (!(await isLoadable(module)))
      return `the kernel module ${module}; run \`modprobe ${module}\``;
  }
  return null;
}

/** modprobe also succeeds for a module that is built in. */
async function isLoadable(module: string): Promise<boolean> {
  try {
    return (await run(['modprobe', module], { timeoutMs: MODPROBE_TIMEOUT_MS })).status === 0;
  } catch (error) {
    if (error instanceof HoldfastError) return false;
    throw error;
  }
}
