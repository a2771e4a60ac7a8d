/**
 * Machines have CPUs of their own; guests share the host's, and what else runs there must not
 * look like a fault of theirs. A guest's kernel follows each of its processes by ptrace, so at each
 * system call it waits for its turn twice: beside twenty busy processes a heartbeat took seconds.
 *
 * So the laboratory and its clients run under the lowest real-time priority, and each guest gets a large fair share.
 * Guests must not be real-time: one that computes would hold its CPU for 100 ms at each system call of another.
 *
 * Reference: sched(7), chrt(1).
 */
import { writeFile } from 'node:fs/promises';
import { run } from './host.ts';

const ALL_THREADS = '--all-tasks';
const GUEST_NICE = '-15';

/** A command after these words leaves the real-time class. */
export const AS_A_GUEST = ['chrt', '--other', '0', 'nice', '-n', GUEST_NICE];

/** Where the scheduler groups by session, a nice value counts only within one. A guest has its own session. */
export async function favourSessionOf(pid: number): Promise<void> {
  // A kernel without such groups lacks the file.
  await writeFile(`/proc/${pid}/autogroup`, GUEST_NICE).catch(() => {});
}

export async function goFirst(): Promise<void> {
  await schedule('--rr', '1');
}

export async function goBack(): Promise<void> {
  await schedule('--other', '0');
}

async function schedule(policy: string, priority: string): Promise<void> {
  // Without the right to it (a container) the laboratory is only slower.
  await run(['chrt', ALL_THREADS, policy, '--pid', priority, String(process.pid)]).catch(() => {});
}
