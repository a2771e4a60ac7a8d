/**
 * Lets guests boot on CPUs that have more registers than their kernel knows; why and how stands
 * in `wide-registers.c`. On all other CPUs nothing is built.
 */
import { readFileSync } from 'node:fs';
import { buildPreload } from './preload.ts';

/** Whether this CPU has registers that a user-mode Linux 6.1 has no room for. */
export function hasWideRegisters(cpuinfo: string = readFileSync('/proc/cpuinfo', 'utf8')): boolean {
  return /^flags\s*:.*\bamx_tile\b/m.test(cpuinfo);
}

/** Builds what has to be preloaded into `directory` and answers its path; null where nothing has to be. */
export async function buildWideRegisters(directory: string): Promise<string | null> {
  return hasWideRegisters() ? await buildPreload('wide-registers', directory) : null;
}
