/** How a network witness is started. It is a program of its own, so that it loads nothing of the command line. */
import { fileURLToPath } from 'node:url';
import { isBundled } from '../../../../linux/host/release.ts';
import { NO_DEBUGGER } from '../../../../linux/host/signals.ts';

/** Each option with its meaning and its default. */
export const WITNESS_OPTIONS = {
  listen: ['<[host:]port>', 'where the witness listens', '7401'],
  'data-directory': [
    '<path>',
    'the directory for its key and its records',
    '/var/lib/holdfast-witness',
  ],
  'max-clusters': ['<count>', 'take no new cluster beyond this number; 0: none', '1000'],
} as const;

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
