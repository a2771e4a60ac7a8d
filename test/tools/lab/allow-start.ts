/** The operator's part if no node can rule out a late write: see docs/configure/storage.md. */
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { FAILOVER_LIMIT_MS } from './failover-lab.ts';
import type { Machine } from './lab.ts';
import { GROUP } from './lab-config.ts';
import { holdfastCommand } from './program.ts';

export function awaitsOperator(group: GroupStatus | undefined): boolean {
  return /on every eligible node.* LATE_WRITES_POSSIBLE/.test(group?.why ?? '');
}

/** False if the cluster refuses, as it does during another try. */
export async function allowStart(guest: Machine): Promise<boolean> {
  const command = await holdfastCommand(`cleanup ${GROUP} --accept-late-writes --no-wait`);
  return (await guest.exec(command, FAILOVER_LIMIT_MS)).status === 0;
}
