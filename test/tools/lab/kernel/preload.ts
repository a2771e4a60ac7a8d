/** Builds the libraries that a guest's kernel process preloads. Each `.c` file says what it is for. */
import { join } from 'node:path';
import { run } from './host.ts';

/** Builds `NAME.c` into `directory`, and returns the path of the library. */
export async function buildPreload(name: string, directory: string): Promise<string> {
  const [source, library] = [join(import.meta.dirname, `${name}.c`), join(directory, `${name}.so`)];
  await run(['gcc', '-O2', '-Wall', '-Werror', '-shared', '-fPIC', '-o', library, source]);
  return library;
}
