/**
 * Reads processes from /proc, and kills a process group. The kernel reuses pids, so a pid always goes with its start
 * time. A child that starts its own session escapes; only `cgroup.ts` catches it.
 *
 * A read of `stat` waits while the process is inside execve(2), where a user's FUSE can hold it on many kernels. A read
 * of `status` does not. So a scan of all processes asks `status` first.
 *
 * Reference: proc(5) `/proc/pid/stat`, setsid(2), kill(2).
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { assert } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import { type Bound, pollUntil } from '../deadline.ts';
import { stat as fileFacts } from '../files.ts';
import { namesIn, textOf } from '../kernel-files.ts';

export type ProcessStat = {
  readonly pid: number;
  /** `Z` is a process that has ended and waits for its parent. */
  readonly state: string;
  readonly group: number;
  readonly session: number;
  readonly startTicks: number;
};

/** A process that was seen once: the pid alone does not name it forever. */
export type ProcessMark = { readonly pid: number; readonly startTicks: number };

/** The fields after the program's name, which stands in brackets and may itself contain brackets. */
const fieldsIn = (line: string) => line.slice(line.lastIndexOf(')') + 2).split(' ');

function statFields(path: string): readonly string[] | null {
  const line = textOf(path);
  return line === '' ? null : fieldsIn(line);
}

/** Null when there is no such process. */
export function processStat(pid: number): ProcessStat | null {
  const fields = statFields(`/proc/${pid}/stat`);
  if (fields === null) return null;
  return {
    pid,
    state: fields[0] ?? '',
    group: Number(fields[2]),
    session: Number(fields[3]),
    startTicks: Number(fields[19]),
  };
}

/** The first number of a line in `/proc/PID/status`; for `Uid`, that is the real one. NaN: no such process. */
export function statusOf(pid: number, field: 'PPid' | 'Uid'): number {
  return numberIn(textOf(`/proc/${pid}/status`), field);
}

/**
 * Whether the process runs a set-uid program. Its uid then says nothing about who controls it: any user can
 * start `sudo`, and stop it at a moment in which even its real uid is 0.
 */
export async function runsSetUidProgram(pid: number): Promise<boolean> {
  const facts = await fileFacts(`/proc/${pid}/exe`).catch(() => null); // It has ended.
  return facts !== null && (facts.mode & SET_UID) !== 0;
}

const SET_UID = 0o4000;

function numberIn(status: string, field: string): number {
  // The kernel escapes only a line feed in the program's name, but `^` would also match after a carriage return.
  return Number(new RegExp(`\\n${field}:\\s*(\\d+)`).exec(status)?.[1]);
}

/**
 * A text that changes each time the main thread runs; null if the thread is not runnable. Two equal texts mean that it
 * got no CPU in between.
 */
export function waitingToRun(pid: number): string | null {
  const fields = statFields(`/proc/${pid}/task/${pid}/stat`);
  if (fields?.[0] !== 'R') return null;
  const switches = textOf(`/proc/${pid}/task/${pid}/status`).match(/^\w+_ctxt_switches:\s*\d+$/gm);
  return [fields[11], fields[12], ...(switches ?? [])].join();
}

const PF_EXITING = 0x4;
const PF_KTHREAD = 0x20_0000;

/** It has begun to exit, but one of its threads has not ended. So its parent is not told yet. */
export function isStuckInExit(pid: number): boolean {
  const fields = statFields(`/proc/${pid}/stat`);
  const hasMainThreadEnded = fields?.[0] === 'Z';
  return hasMainThreadEnded ? Number(fields[17]) > 1 : (Number(fields?.[6]) & PF_EXITING) !== 0;
}

export function isKernelThread(pid: number): boolean {
  if (textOf(`/proc/${pid}/status`).includes('\nVmSize:')) return false;
  return (Number(statFields(`/proc/${pid}/stat`)?.[6]) & PF_KTHREAD) !== 0;
}

/**
 * The id under which /proc shows the files and the memory of a process. That is the pid, unless the main thread has
 * ended before the others. A signal to that id reaches the whole process.
 */
export function livingThreadOf(pid: number): number {
  if (!textOf(`/proc/${pid}/status`).includes('\nState:\tZ')) return pid;
  return (
    namesIn(`/proc/${pid}/task`)
      .map(Number)
      .find((thread) => thread !== pid) ?? pid
  );
}

/** All pids. The kernel gives them out in rising order, and begins again at its limit. */
export function newestProcessesFirst(): readonly number[] {
  const pids = namesIn('/proc').map(Number).filter(Number.isInteger);
  return newestFirst(pids, newestPid());
}

/** Those that its main thread has started, the oldest first. Empty if there is no such process. */
export function childrenOf(pid: number | null): readonly number[] {
  return (textOf(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? []).map(Number);
}

/** The id that the kernel has given out last. */
export function newestPid(): number {
  return Number(textOf('/proc/loadavg').split(' ').at(-1));
}

export function newestFirst(pids: readonly number[], lastPid: number): readonly number[] {
  return pids.toSorted((a, b) => Number(a > lastPid) - Number(b > lastPid) || b - a);
}

/** The mark of a living process, or null. */
export function markOf(pid: number): ProcessMark | null {
  const stat = processStat(pid);
  return stat === null || stat.state === 'Z' ? null : { pid, startTicks: stat.startTicks };
}

/** Whether the process of this mark still runs; one that has ended and waits for its parent does not. */
export function isRunning({ pid, startTicks }: ProcessMark): boolean {
  try {
    const fields = fieldsIn(readFileSync(`/proc/${pid}/stat`, 'utf8'));
    return fields[0] !== 'Z' && Number(fields[19]) === startTicks;
  } catch (error) {
    // This question needs no descriptor.
    return isShortage(error) && existsSync(`/proc/${pid}`);
  }
}

/** A read has failed because this process lacks descriptors or memory. That says nothing about the file. */
export function isShortage(error: unknown): boolean {
  return ['EMFILE', 'ENFILE', 'ENOMEM'].includes(Object(error).code);
}

/**
 * Living members of the process group or session that `leader` founded. Empty when its pid has been
 * given to another process: the kernel does that only after the group has died out.
 */
export function groupMembers(leader: ProcessMark): readonly ProcessStat[] {
  // The kernel writes 0 for groups of another pid namespace, and 1 is init.
  assert(Number.isInteger(leader.pid) && leader.pid > 1, `a group cannot be led by ${leader.pid}`);
  const founder = processStat(leader.pid);
  if (founder !== null && founder.startTicks !== leader.startTicks) return [];
  return readdirSync('/proc').flatMap((name) => {
    const pid = Number(name);
    if (!Number.isInteger(pid) || !mayFollow(pid, leader)) return [];
    const stat = processStat(pid);
    if (stat === null || stat.state === 'Z' || stat.state === 'X') return [];
    return stat.group === leader.pid || stat.session === leader.pid ? [stat] : [];
  });
}

/** A kernel without pid namespaces has neither line in `status`. */
function mayFollow(pid: number, leader: ProcessMark): boolean {
  const status = textOf(`/proc/${pid}/status`);
  const ids = [numberIn(status, 'NSpgid'), numberIn(status, 'NSsid')];
  return ids.some((id) => id === leader.pid || Number.isNaN(id));
}

/** Signals the living members that are not in `except`, and returns their number. */
export function signalGroup(
  leader: ProcessMark,
  signal: NodeJS.Signals,
  except: readonly number[] = [],
): number {
  const members = groupMembers(leader).filter(({ pid }) => !except.includes(pid));
  for (const { pid } of members) sendSignal(pid, signal);
  return members.length;
}

/**
 * SIGKILL to all members until there are none: a member may fork while the list is read. A stopped
 * group dies too. A group that is gone is a success.
 *
 * @throws HoldfastError PROCESS_NOT_KILLED when one is still there at the deadline.
 */
export async function killGroup(leader: ProcessMark, bound: Bound): Promise<void> {
  if (await pollUntil(bound, () => signalGroup(leader, 'SIGKILL') === 0)) return;
  const left = groupMembers(leader);
  if (left.length > 0) {
    throw new HoldfastError('PROCESS_NOT_KILLED', {
      group: leader.pid,
      left: left.map(({ pid, state }) => `${pid} (${state})`),
    });
  }
}

export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It ended between the look and the signal; a refusal shows as a member that stays.
  }
}

/** Never hits another process that has got the same id. */
export function signalIfRunning(mark: ProcessMark, signal: NodeJS.Signals): void {
  if (isRunning(mark)) sendSignal(mark.pid, signal);
}
