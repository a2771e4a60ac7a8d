/** One guest of the kernel laboratory, in which the agents play their contract and their scenarios. */
import type { ClauseReport } from '../../tools/contract/report-line.ts';
import { type Guest, type KernelLab, repositoryRoot } from '../../tools/lab/kernel/index.ts';

export const CONTRACT = `${repositoryRoot}/test/tools/contract`;
export const PATIENCE_MS = 600_000;
const NAMESPACES = 'unshare --net --mount --propagation private';

export async function bootGuest(lab: KernelLab): Promise<Guest> {
  // The scenarios' disks lie in the guest's memory, and one of them is filled.
  await lab.up({ nodes: 1, luns: 1, lunSizeMb: 64, memoryMb: 2048 });
  const guest = lab.guest(1);
  await guest.exec('modprobe -a loop macvlan veth nf_tables xfs ext4 dm-mod dm-flakey');
  return guest;
}

/** `resource-agent-runner.ts` says what each part holds. */
export async function scenariosIn(
  guest: Guest,
  part: 'brief' | 'rest',
): Promise<readonly ClauseReport[]> {
  const runner = `node ${CONTRACT}/resource-agent-runner.ts /tmp/agents ${part}`;
  const output = await guest.ok(`mkdir -p /tmp/agents && ${NAMESPACES} ${runner}`, PATIENCE_MS);
  const lines = output.split('\n').filter((line) => line.startsWith('{'));
  return lines.map((line) => JSON.parse(line) as ClauseReport);
}
