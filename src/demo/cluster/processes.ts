/**
 * A "machine" of the demo is a daemon and everything it started. Its power is that
 * tree: all of it is stopped first and then killed, so that no part sees another part die.
 *
 * What a cluster started is also known by a mark in its environment, since a guardian that outlives
 * its daemon belongs to no tree any more.
 */
import { globSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { cgroupBase, isPopulated } from '../../linux/process/cgroup.ts';
import { until } from '../until.ts';

/** The variable that carries the mark; its value is chosen by whoever starts the processes. */
export const MARK = 'MARK_OF_HOLDFAST_STAGE';

const FIRST_PARENT = process.ppid;
const PARENT_CHECK_MS = 500;

export type Running = { readonly pid: number; readonly argv: readonly string[] };

/** The process and all of its descendants, whatever sessions they have made for themselves. */
export function treeOf(pid: number): readonly number[] {
  const children = new Map<number, number[]>();
  for (const [child = 0, parent = 0] of parentage()) {
    children.set(parent, [...(children.get(parent) ?? []), child]);
  }
  const all = [pid];
  for (const parent of all) all.push(...(children.get(parent) ?? []));
  return all;
}

/** Everything alive that was started with this mark. */
export function marked(mark: string): readonly Running[] {
  const wanted = `${MARK}=${mark}`;
  return entriesOfProc().flatMap((pid) => {
    try {
      const environment = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
      if (!environment.includes(wanted)) return [];
      const argv = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
      // A process that ended and waits for its parent has no command line any more.
      return argv.length === 0 ? [] : [{ pid, argv }];
    } catch {
      // It ended between the two looks, or belongs to somebody else.
      return [];
    }
  });
}

export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // It has ended already: nothing of it is left to be signalled.
    }
  }
}

/** All at once, as when the plug is pulled. */
export function cutPower(pid: number): void {
  const frozen = treeOf(pid);
  signalAll(frozen, 'SIGSTOP');
  // What was started between the look and the stop is stopped and killed as well.
  signalAll([...new Set([...frozen, ...treeOf(pid)])], 'SIGKILL');
}

/** A daemon that lost its power cannot remove its cgroups. Call this after the cluster's end. */
export async function removeControlGroups(clusterId: string): Promise<void> {
  const base = await cgroupBase();
  if (base === null) return;
  const nodes = globSync(`holdfast/*@${clusterId}`, { cwd: base }).map((path) => join(base, path));
  for (const node of nodes) {
    await until(() => isPopulated(node) !== true, { what: `the end of the processes in ${node}` });
    const below = readdirSync(node, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    for (const { name } of below) rmdirSync(join(node, name));
    rmdirSync(node);
  }
  try {
    if (nodes.length > 0) rmdirSync(join(base, 'holdfast'));
  } catch {
    // Another cluster on this machine still uses it.
  }
}

/** Each process with its parent. This needs no `ps`, which a small system lacks. */
function parentage(): readonly (readonly number[])[] {
  return entriesOfProc().flatMap((pid) => {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
      return [[pid, Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1])]];
    } catch {
      // It has ended since the list was read.
      return [];
    }
  });
}

function entriesOfProc(): readonly number[] {
  return readdirSync('/proc').map(Number).filter(Number.isSafeInteger);
}

/**
 * Resolves on Ctrl-C, SIGTERM, a closed terminal or the end of the parent process. From now on, none of these signals
 * ends this process. The parent may be npm, which cannot pass on a SIGKILL.
 */
export function onInterrupt(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => resolve());
    setInterval(() => process.ppid !== FIRST_PARENT && resolve(), PARENT_CHECK_MS).unref();
  });
}
