/** The processes of the demo. In a package, each is one file of the bundle (`config/package/bundle.ts`). */
import { join } from 'node:path';
import { isBundled } from '../linux/host/release.ts';
import { NO_DEBUGGER } from '../linux/host/signals.ts';

/** By its name in the bundle, the source of each, relative to this folder. */
export const DEMO_PROGRAMS = {
  demo: 'main.ts',
  'demo-san': 'cluster/san.ts',
  'demo-sweeper': 'cluster/sweeper.ts',
  'demo-server': 'ledger/embedded-ledger.ts',
  'demo-client': 'ledger/client.ts',
  'demo-control': 'playground/control.ts',
} as const;

/** The command line and the daemon. */
export const HOLDFAST: string = join(import.meta.dirname, isBundled ? '.' : '..', 'holdfast.js');

export function argvOf(name: keyof typeof DEMO_PROGRAMS): readonly [string, ...string[]] {
  const file = isBundled ? `${name}.js` : DEMO_PROGRAMS[name];
  return [process.execPath, NO_DEBUGGER, join(import.meta.dirname, file)];
}
