/** What the SCSI target of a laboratory with guests waits for. A hang leaves no other trace there. */
import type { Lab } from './lab.ts';

const LIMIT_MS = 5_000;
/** The kernel's last messages, the stack of each waiting thread, and the open requests of the target's own disks. */
const TARGET_STATE = `dmesg | tail -n 30
  for pid in $(pgrep -r D); do cat /proc/$pid/comm; head -n 16 /proc/$pid/stack; done
  grep . /sys/block/ubd*/inflight`;

export async function targetState({ storage }: Lab): Promise<string> {
  return storage.isOn ? (await storage.exec(TARGET_STATE, LIMIT_MS)).output : 'It is off.';
}
