/** Runs `pauses.c` beside a benchmark. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../test/lab/kernel/host.ts';
import type { Lab } from '../../test/lab/lab.ts';

/** The returned function lists the machine's pauses so far, in milliseconds. */
export async function watchMachine(lab: Lab): Promise<() => readonly number[]> {
  const [program, found] = [join(lab.directory, 'pauses'), join(lab.directory, 'pauses.txt')];
  await run(['gcc', '-O2', '-o', program, join(import.meta.dirname, 'pauses.c')]);
  lab.client.spawn(['chrt', '-f', '80', program, found]);
  return () => readFileSync(found, 'utf8').split('\n').filter(Boolean).map(Number);
}
