/** What a machine needs for a mirror. */
import { existsSync } from 'node:fs';
import { release } from 'node:os';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { isInstalled, run } from '../../linux/process/run.ts';

/** With their packages in Debian and in RHEL. */
const PROGRAMS = {
  'qemu-nbd': 'qemu-utils or qemu-img',
  dmsetup: 'dmsetup or device-mapper',
} as const;
export const MODULES = ['dm_mirror', 'dm_era', 'dm_delay', 'dm_zero', 'loop', 'nbd'];
/** From this release on, a network block device can carry a name. */
const OLDEST_KERNEL = { major: 5, minor: 14 } as const;
const MODPROBE_TIMEOUT_MS: Millis = 5_000;

export type ModuleMachine = {
  /** False also for some modules that are built in. */
  isListed(module: string): boolean;
  succeeds(argv: readonly string[]): Promise<boolean>;
};

const THIS_MACHINE: ModuleMachine = {
  isListed: (module) => existsSync(`/sys/module/${module}`),
  async succeeds(argv) {
    try {
      return (await run(argv, { timeoutMs: MODPROBE_TIMEOUT_MS })).status === 0;
    } catch (error) {
      if (error instanceof HoldfastError) return false;
      throw error;
    }
  },
};

/** What is missing. Null: nothing. It loads the kernel's modules, so only a node with a leg ever gets them. */
export async function whatIsMissing(): Promise<string | null> {
  const [major = 0, minor = 0] = release().split('.').map(Number.parseFloat);
  if (major < OLDEST_KERNEL.major || (major === OLDEST_KERNEL.major && minor < OLDEST_KERNEL.minor))
    return `Linux ${OLDEST_KERNEL.major}.${OLDEST_KERNEL.minor} or newer`;
  for (const [program, packageName] of Object.entries(PROGRAMS))
    if (!(await isInstalled(program))) return `the program ${program} (package ${packageName})`;
  const module = await loadModules(THIS_MACHINE);
  return module === null ? null : `the kernel module ${module}; run \`modprobe ${module}\``;
}

/** Returns the first module that cannot be loaded, or null. */
export async function loadModules(machine: ModuleMachine): Promise<string | null> {
  const unlisted = () => MODULES.filter((module) => !machine.isListed(module));
  const wanted = unlisted();
  // modprobe also succeeds for a module that is built in.
  if (wanted.length === 0 || (await machine.succeeds(['modprobe', '-a', ...wanted]))) return null;
  // The daemon's unit may not load modules, but systemd may. These units succeed even if a module does not exist.
  const units = wanted.map((module) => `modprobe@${module}.service`);
  await machine.succeeds(['systemctl', 'start', ...units]);
  for (const module of unlisted())
    if (!(await machine.succeeds(['modprobe', module]))) return module;
  return null;
}
