/** The part of a control in `disk.programs.test.ts` that runs in a process with a mutant. */
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import type { ActionContext, Outcome } from '../../../src/resources/agent.ts';
import { createDiskAgent } from '../../../src/resources/storage/disk/agent.ts';

export async function startAndMonitor(
  disk: ResourceDefinition,
  owner: Omit<ActionContext, 'signal'>,
): Promise<readonly Outcome[]> {
  const agent = createDiskAgent({ initiator: owner.node });
  const context = { ...owner, signal: AbortSignal.timeout(10_000) };
  return [await agent.start(disk, context), await agent.monitor(disk, context)];
}
