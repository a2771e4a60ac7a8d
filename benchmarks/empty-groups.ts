/** Groups without resources show what the cluster itself costs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { dataFrom } from '../test/e2e/support/workspace.ts';
import type { EmbeddedCluster } from '../test/tools/demo/embedded-cluster.ts';

/** Defines `group0` and those after it, and does not wait for their start. */
export async function applyEmptyGroups(
  cluster: EmbeddedCluster,
  node: string,
  count: number,
): Promise<void> {
  const file = join(cluster.directory, 'groups.yaml');
  const groups = Array.from({ length: count }, (_, i) => ({ name: `group${i}`, resources: [] }));
  writeFileSync(file, stringify({ groups }));
  await dataFrom(cluster, node, 'apply', '-f', file, '--no-wait');
}
