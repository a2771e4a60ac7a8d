/**
 * The programs that use a volume on each node. They belong to no group, so only the suspension of the mount stops them.
 */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { SharedMount } from './shared-mount.ts';

export const COMMON_FILE = 'common';

type Program = {
  /** The suspension between two rounds is at most this long. */
  readonly thinkMs: Millis;
  readonly round: (mount: SharedMount) => Promise<void>;
};

const PROGRAMS: readonly Program[] = [
  // This writer keeps its lock, so it goes on while the lock manager is stopped.
  { thinkMs: 120, round: (mount) => write(mount, mount.machine.name) },
  { thinkMs: 400, round: (mount) => write(mount, COMMON_FILE) },
  { thinkMs: 50, round: read },
  { thinkMs: 500, round: ({ locker }) => locker.round() },
];

export function startPrograms(mount: SharedMount): void {
  const { volume, machine, kernel } = mount;
  // Histories with the default settings last for minutes.
  const pace = machine.cluster.options.defaults ? 10 : 1;
  const progressMs = PROGRAMS.map(() => -Infinity);
  volume.progressMs.set(machine.name, progressMs);
  for (const [index, { thinkMs, round }] of PROGRAMS.entries()) {
    const next = async (): Promise<void> => {
      const beganMs = machine.cluster.clock.now();
      await round(mount);
      progressMs[index] = beganMs;
      kernel.later(1 + volume.random.below(pace * thinkMs), next);
    };
    kernel.later(1, next);
  }
}

async function write(mount: SharedMount, file: string): Promise<void> {
  mount.volume.lines.acknowledged(mount.machine.name, file, await mount.append(file));
  mount.volume.acknowledgements += 1;
}

async function read(mount: SharedMount): Promise<void> {
  const { volume, machine } = mount;
  const line = await mount.read(COMMON_FILE);
  // A program that was stopped during its read shows nothing.
  if (!mount.isSuspended) volume.lines.read(machine, COMMON_FILE, line);
}
