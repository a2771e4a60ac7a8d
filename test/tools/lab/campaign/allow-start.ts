/** The operator's part if no node can rule out a late write: see docs/limits.md, "NVMe". */
import type { GroupStatus } from '../../../../src/operator/api/operator.ts';
import { daemonFiles } from '../daemon-command.ts';
import { FAILOVER_LIMIT_MS } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import { GROUP } from '../lab-config.ts';
import { bundledProgram } from '../program.ts';
import type { Fault } from './faults.ts';

export function awaitsOperator(group: GroupStatus | undefined): boolean {
  return /on every eligible node.* LATE_WRITES_POSSIBLE/.test(group?.why ?? '');
}

/** False if the cluster refuses, as it does during another try. */
export async function allowStart(guest: Machine): Promise<boolean> {
  const holdfast = `node ${await bundledProgram()} --socket ${daemonFiles.socket}`;
  const command = `${holdfast} cleanup ${GROUP} --accept-late-writes --no-wait`;
  return (await guest.exec(command, FAILOVER_LIMIT_MS)).status === 0;
}

/** The fault, and then one start if the cluster asks for it. The judge of late writes watches that start too. */
export function withOperator(fault: Fault, allowed: () => void): Fault {
  return async (all, owner) => {
    const inflicted = await fault(all, owner);
    const isSettled = async () => {
      const group = await all.group(owner.id);
      if (group?.served && group.epoch > inflicted.after) return true;
      const isAllowed = awaitsOperator(group) && (await allowStart(all.lab.guest(owner.id)));
      if (isAllowed) allowed();
      return isAllowed;
    };
    const bound = { what: 'the group starts', limitMs: FAILOVER_LIMIT_MS, intervalMs: 250 };
    await until(isSettled, bound, () => all.cluster.logTails);
    return inflicted;
  };
}
