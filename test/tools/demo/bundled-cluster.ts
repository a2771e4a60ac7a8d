/**
 * An embedded cluster that runs bundles, as an installed package does. From the sources, Node would need most of each
 * takeover just to load the ledger's modules.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { bundle, packageVersion } from '../../../config/package/bundle.ts';
import { EmbeddedCluster } from './embedded-cluster.ts';
import { type EmbeddedOptions, LEDGER } from './embedded-config.ts';
import { ownDirectory, removeAbandoned } from './leftovers.ts';
import { removeOnInterrupt } from './processes.ts';

export type BundledCluster = {
  readonly cluster: EmbeddedCluster;
  /** The `holdfast.js` to start the daemons with. */
  readonly program: string;
};

/**
 * Builds everything into a new temporary directory, and starts nothing. From now on, Ctrl-C removes the cluster and
 * ends this process with `exitCode`. After a SIGKILL, another process removes the cluster (`leftovers.ts`).
 */
export async function layBundled(
  options: EmbeddedOptions & { readonly clusterId: string },
  exitCode: number,
): Promise<BundledCluster> {
  await removeAbandoned();
  const directory = await ownDirectory(options.clusterId);
  const [outDirectory, ledger] = [join(directory, 'program'), join(directory, 'ledger.mjs')];
  const laid = Promise.all([
    EmbeddedCluster.lay(directory, { ...options, ledger }),
    bundle({ version: packageVersion(), outDirectory }),
    build({
      entryPoints: [LEDGER],
      outfile: ledger,
      bundle: true,
      platform: 'node',
      format: 'esm',
    }),
  ]);
  const removeFiles = () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  removeOnInterrupt(() => laid.then(([cluster]) => cluster.remove(), removeFiles), exitCode);
  try {
    const [cluster] = await laid;
    return { cluster, program: join(outDirectory, 'holdfast.js') };
  } catch (error) {
    removeFiles();
    throw error;
  }
}
