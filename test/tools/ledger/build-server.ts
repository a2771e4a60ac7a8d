/** Compiles `server.c`. The program is static, because a guest opens each library slowly. */
import { join } from 'node:path';
import { run } from '../lab/kernel/host.ts';
import { COMPILER } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';

const FLAGS = ['-O2', '-Wall', '-Wextra', '-Werror', '-static', '-pthread'];

/** Returns the path of the program, which lies in `directory`. */
export async function buildServer(directory: string): Promise<string> {
  provide(COMPILER);
  const program = join(directory, 'ledger-server');
  await run(['gcc', ...FLAGS, '-o', program, join(import.meta.dirname, 'server.c')]);
  return program;
}
