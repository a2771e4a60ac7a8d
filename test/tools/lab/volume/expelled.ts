/** Watches the kernel of an expelled member. A power cycle right after the expulsion would hide a crash. */
import { crashesAtWithdrawal } from '../../../../src/volume/gfs2/preflight.ts';
import type { Machine } from '../lab.ts';
import { VOLUME } from '../lab-config.ts';
import { crashesOf, LIMIT_MS, type VolumeLab } from './volume-lab.ts';

/** GFS2's last messages before it waits for the answer to its withdrawal. */
const AWAITS_ANSWER = 'dmesg | grep -q "Glock dequeues delayed"';
/** GFS2 releases locks when its caches shrink. The pauses give udev and the kernel's workers their time. */
const PROVOKE = 'for i in 1 2 3; do echo 3 >/proc/sys/vm/drop_caches; sleep 1; done; sync';

/** A server runs udev, whose rule from gfs2-utils can cause the crash too. */
export async function startUdev(room: VolumeLab, guest: Machine): Promise<void> {
  if (crashesAtWithdrawal(room.kernel))
    await guest.ok('/usr/lib/systemd/systemd-udevd --daemon >/dev/null 2>&1');
}

/** Resolves when the mount is detached, or dead for good, or when the kernel has crashed. */
export async function awaitEndOfMount(room: VolumeLab, guest: Machine): Promise<void> {
  if (!crashesAtWithdrawal(room.kernel)) return await room.detached(guest);
  const { lab, all, report } = room;
  const hasCrashed = () => crashesOf(lab, guest).length > 0;
  const succeeds = async (command: string, limitMs = 5_000) =>
    !hasCrashed() && (await guest.exec(command, limitMs)).status === 0;
  const asksForReset = async () =>
    (await all.status(1 + (guest.id % lab.nodes.length)))?.volumes?.[0]?.nodes.some(
      ({ node, code }) => node === guest.name && code === 'VOLUME_NEEDS_RESET',
    );
  await room.until(
    async () => hasCrashed() || ((await asksForReset()) && (await succeeds(AWAITS_ANSWER))),
    `${guest.name} has withdrawn, and asks for a reset`,
    { limitMs: LIMIT_MS, intervalMs: 500 },
  );
  report.check(
    `the dead mount of ${guest.name} fails a read`,
    await succeeds(`cat /srv/${VOLUME}/digit 2>&1 | grep 'Input/output error'`),
  );
  report.check(`${guest.name} can still drop its caches and sync`, await succeeds(PROVOKE, 30_000));
}
