/**
 * How much memory this process and its children may use, including their share of the page cache.
 *
 * Reference: Linux Documentation/admin-guide/cgroup-v2.rst, memory.high and memory.max.
 */
import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { textOf } from '../kernel-files.ts';
import { mountedHierarchy, ownCgroup } from '../process/cgroup.ts';

const LIMIT_FILES = ['memory.high', 'memory.max'];

export function usableMemoryBytes(): number {
  const hierarchy = mountedHierarchy();
  // Node also knows cgroups of version 1, but it overlooks the limit of a slice above the process.
  const ownLimit = process.constrainedMemory() || Infinity;
  const limitAbove = hierarchy === null ? Infinity : lowestLimitBytes(hierarchy, ownCgroup());
  return Math.min(totalmem(), ownLimit, limitAbove);
}

/** Of a group and of all groups above it. Infinity: none has a limit. */
export function lowestLimitBytes(hierarchy: string, group: string): number {
  const limits = LIMIT_FILES.map((name) => textOf(join(hierarchy, group, name)))
    .filter((text) => /^\d+$/.test(text))
    .map(Number);
  const above = group === '/' ? Infinity : lowestLimitBytes(hierarchy, dirname(group));
  return Math.min(above, ...limits);
}
