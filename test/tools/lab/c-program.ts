/** Small programs that run in the guests. They are static, because a guest opens each library slowly. */
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { COMPILER } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';
import { run } from './kernel/host.ts';
import type { Lab } from './lab.ts';

const FLAGS = ['-O2', '-Wall', '-Wextra', '-Werror', '-static', '-pthread'];

/** Compiles the file `source` into `directory`, and returns the path of the program. */
export async function compile(source: string, directory: string): Promise<string> {
  provide(COMPILER);
  const program = join(directory, basename(source, '.c'));
  await run(['gcc', ...FLAGS, '-o', program, source]);
  return program;
}

/** Compiles `NAME.c`, and gives each node the program as `/lab/NAME`. */
export async function installProgram(lab: Lab, source: string) {
  const onHost = await compile(source, lab.directory);
  for (const { share } of lab.nodes) copyFileSync(onHost, join(share, basename(onHost)));
  return { onHost, onNode: `/lab/${basename(onHost)}` };
}
