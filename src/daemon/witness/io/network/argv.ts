/** How a network witness is started. It is a program of its own, so that it loads nothing of the command line. */
import { fileURLToPath } from 'node:url';
import { isBundled } from '../../../../linux/host/release.ts';
import { NO_DEBUGGER } from '../../../../linux/host/signals.ts';

/** The witness computes little. A checkout cannot use these, because Node strips types with WebAssembly. */
export const SMALL_NODE = [
  '--jitless',
  '--optimize-for-size',
  '--expose-gc',
  '--single-threaded',
  '--v8-pool-size=1',
];

export function witnessArgv(): readonly string[] {
  const main = fileURLToPath(new URL(isBundled ? 'witness.js' : 'main.ts', import.meta.url));
  return [process.execPath, NO_DEBUGGER, ...(isBundled ? SMALL_NODE : []), main];
}
