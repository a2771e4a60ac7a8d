/** Shows how much the machine itself disturbs a benchmark. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../test/lab/kernel/host.ts';
import type { Lab } from '../../test/lab/lab.ts';

/** Runs `pauses.c`. The returned function lists the machine's pauses so far, in milliseconds. */
export async function watchMachine(lab: Lab): Promise<() => readonly number[]> {
  const [program, found] = [join(lab.directory, 'pauses'), join(lab.directory, 'pauses.txt')];
  await run(['gcc', '-O2', '-o', program, join(import.meta.dirname, 'pauses.c')]);
  lab.client.spawn(['chrt', '-f', '80', program, found]);
  return () => readFileSync(found, 'utf8').split('\n').filter(Boolean).map(Number);
}

/** The processor time that a hypervisor has withheld from this machine since its boot: `steal` in proc_stat(5). */
export function stolenMs(): number {
  const TICK_MS = 10;
  return Number(readFileSync('/proc/stat', 'utf8').split(/\s+/)[8]) * TICK_MS;
}
