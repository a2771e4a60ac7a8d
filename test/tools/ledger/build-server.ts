/** Compiles `server.c`. */
import { join } from 'node:path';
import { compile } from '../lab/c-program.ts';

/** Returns the path of the program, which lies in `directory`. */
export const buildServer = (directory: string): Promise<string> =>
  compile(join(import.meta.dirname, 'server.c'), directory);
