import type { Lab } from './lab.ts';

const LIMIT_MS = 5_000;

/** What the target's machine waits for. `inflight` counts the open requests of its own disks. */
export async function targetState({ storage }: Lab): Promise<string> {
  if (!storage.isOn) return '--- the target is off';
  const { output } = await storage.exec(
    'dmesg | tail -n 30; ps -eo stat,wchan:30,comm | grep ^D; grep . /sys/block/*/inflight',
    LIMIT_MS,
  );
  return `--- the target\n${output}`;
}
