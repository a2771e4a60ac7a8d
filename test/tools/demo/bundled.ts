/**
 * `node bundled.ts [OPTION…]`: `holdfast demo` from a bundle of this checkout, as a package runs it. From the sources,
 * Node would need most of each takeover just to load the ledger's modules.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { bundle, packageVersion } from '../../../config/package/bundle.ts';
import { ownDirectory, removeCluster } from '../../../src/demo/cluster/leftovers.ts';
import { onInterrupt } from '../../../src/demo/cluster/processes.ts';
import { Narrator } from '../../../src/demo/narrator.ts';

/** Ends this process with the demo's exit status. */
export async function runBundledDemo(options: readonly string[]): Promise<never> {
  const interrupted = onInterrupt();
  const directory = await ownDirectory(`bundle-${process.pid}`).catch((error: unknown) => {
    new Narrator({ json: options.includes('--json'), patient: false }).fail(error);
    process.exit();
  });
  const outDirectory = join(directory, 'program');
  await bundle({ version: packageVersion(), outDirectory });
  const argv = [join(outDirectory, 'holdfast.js'), 'demo', ...options];
  const demo = spawn(process.execPath, argv, { stdio: 'inherit' });
  void interrupted.then(() => demo.kill());
  const [status] = await once(demo, 'exit');
  await removeCluster(directory);
  process.exit(status ?? 1);
}

if (import.meta.main) await runBundledDemo(process.argv.slice(2));
