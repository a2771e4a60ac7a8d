/**
 * Keeps heartbeats and leases from waiting behind other programs.
 *
 * The guardian runs at nice −20, and the daemon at −10. Each lease needs both. A daemon above its guardian can starve
 * it, and then lose its leases. A busy daemon at −20 would leave an application almost no time on its CPU.
 *
 * Only a daemon that mounts a volume on Linux 6.5 or later enters the real-time class SCHED_RR, at its lowest priority.
 * After a thaw, it should suspend the mount before any program reads from it. The guardian is never real-time
 * (`lease/guardian/starved-daemon.ts`).
 *
 * All threads get the same priority, because the main thread waits for those of libuv and V8. Child processes start
 * with the ordinary priority (SCHED_RESET_ON_FORK), or a busy application would starve the machine.
 *
 * It does not use SCHED_FIFO, in which several Node processes block each other. It does not use `mlockall`, after which
 * V8 aborts.
 *
 * Reference: sched(7).
 */
import { readdirSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { cLibrary, lastError } from '../native.ts';
import { processStat } from '../process/process.ts';

const SCHED_OTHER = 0;
const SCHED_RR = 2;
const SCHED_RESET_ON_FORK = 0x4000_0000;
const PRIORITY = 1;
export const GUARDIAN_NICE = -20;
export const DAEMON_NICE = -10;

export type Permission = { readonly allowed: boolean; readonly reason: string };

/**
 * Asks for the class for the calling thread (Node's main one), then for the threads that there are
 * (libuv makes its pool at the first use), and answers whether the first was granted.
 */
export function enterRealTime(): Permission {
  try {
    const allowed = assign(0, SCHED_RR);
    const reason = allowed ? '' : lastError();
    if (allowed) for (const thread of threadsOf(process.pid)) assign(thread, SCHED_RR);
    return { allowed, reason };
  } catch (error) {
    return { allowed: false, reason: String(error) };
  }
}

/**
 * Puts another process with all its threads into the real-time class, or back into the ordinary one.
 * Answers whether it is there now; a process that is gone is nowhere.
 */
export function setRealTime(pid: number, realTime: boolean): boolean {
  try {
    const policy = realTime ? SCHED_RR : SCHED_OTHER;
    const done = threadsOf(pid).map((thread) => assign(thread, policy));
    return done.length > 0 && done.every(Boolean);
  } catch {
    return false;
  }
}

/**
 * Gives all threads of a process this nice value in the ordinary class. A nice value counts only within a session
 * (autogroup), so the leader of a session also raises that. Returns whether the kernel allowed it.
 */
export function comeFirst(nice: number, pid: number = process.pid): Permission {
  try {
    for (const thread of threadsOf(pid)) {
      assign(thread, SCHED_OTHER); // First, so that no child inherits the priority.
      setPriority(thread, nice);
    }
  } catch (error) {
    return { allowed: false, reason: String(error) };
  }
  // Everybody of the session comes first then: whoever only started this process from a shell is not meant.
  if (processStat(pid)?.session !== pid) return { allowed: true, reason: '' };
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(nice));
  } catch {
    // A kernel without autogroups weighs processes, or the cgroups of services.
  }
  return { allowed: true, reason: '' };
}

function assign(thread: number, policy: number): boolean {
  const param = Buffer.alloc(4);
  param.writeInt32LE(policy === SCHED_RR ? PRIORITY : 0);
  return cLibrary().schedSetscheduler(thread, policy | SCHED_RESET_ON_FORK, param) === 0;
}

function threadsOf(pid: number): readonly number[] {
  return readdirSync(`/proc/${pid}/task`).map(Number);
}

/** Whether a process, or the calling thread, is in the class. */
export function isRealTime(pid = 0): boolean {
  return (cLibrary().schedGetscheduler(pid) & ~SCHED_RESET_ON_FORK) === SCHED_RR;
}
