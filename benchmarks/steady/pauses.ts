/** Shows and reduces how much the machine itself disturbs a benchmark. */
import { openSync, readFileSync, writeSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { run } from '../../test/tools/lab/kernel/host.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { TICK_MS } from '../clock-tick.ts';

/** Runs `pauses.c` on each CPU. The returned function lists their pauses so far, in milliseconds. */
export async function watchMachine(lab: Lab): Promise<() => readonly number[]> {
  const [program, found] = [join(lab.directory, 'pauses'), join(lab.directory, 'pauses.txt')];
  await run(['gcc', '-O2', '-o', program, join(import.meta.dirname, 'pauses.c')]);
  for (const cpu of cpus().keys()) {
    lab.client.spawn(['taskset', '-c', String(cpu), 'chrt', '-f', '80', program, found]);
  }
  return () => readFileSync(found, 'utf8').split('\n').filter(Boolean).map(Number);
}

/** The CPU time that a hypervisor has withheld from this machine since its boot: `steal` in proc_stat(5). */
export function stolenMs(): number {
  return Number(readFileSync('/proc/stat', 'utf8').split(/\s+/)[8]) * TICK_MS;
}

/**
 * Keeps idle CPUs awake until this process ends, as cyclictest(8) does. A virtual CPU that sleeps must wait
 * for its host at each wake-up.
 *
 * Reference: the kernel's Documentation/power/pm_qos_interface.rst.
 */
export function keepCpusAwake(): void {
  const latencyUs = new Int32Array([0]);
  writeSync(openSync('/dev/cpu_dma_latency', 'w'), latencyUs);
}
