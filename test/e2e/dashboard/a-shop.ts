/**
 * A group with a database, an application and a proxy. Each is slow to start and to stop, so a page sees every step.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MARK } from '../../../src/demo/cluster/processes.ts';
import type { EmbeddedCluster } from '../../tools/demo/embedded-cluster.ts';
import { type Ended, on } from '../support/workspace.ts';

export const SHOP = 'shop';
export const PROGRAMS = ['database', 'web', 'proxy'] as const;
export const LAST_WORDS = 'FATAL: the licence has expired';

/** While this file exists, `web` cannot start on that node. */
export const obstacleOf = ({ directory }: EmbeddedCluster, node: string): string =>
  join(directory, `${node}.web.broken`);

/** Another `version` is an edit that restarts all three programs. */
export function applyShop(cluster: EmbeddedCluster, version = '1'): Promise<Ended> {
  const resources = PROGRAMS.map((name, at) => {
    const broken = `[ -e "$${MARK}/$HOLDFAST_NODE.${name}.broken" ]`;
    const script = `if ${broken}; then echo '${LAST_WORDS}' >&2; exit 1; fi
      trap 'sleep 0.5; exit 0' TERM; sleep 1000 & wait`;
    return {
      name,
      type: 'application',
      needs: PROGRAMS.slice(0, at).slice(-1),
      command: ['/bin/sh', '-c', script],
      environment: { [MARK]: cluster.directory, VERSION: version },
      readiness: { command: ['/bin/sleep', '0.6'] },
    };
  });
  const file = join(cluster.directory, `${SHOP}.yaml`);
  const group = { name: SHOP, preferred: ['node1', 'node3'], resources };
  writeFileSync(file, JSON.stringify({ groups: [group] }));
  return on(cluster, 'node2', 'apply', '--yes', '-f', file);
}
