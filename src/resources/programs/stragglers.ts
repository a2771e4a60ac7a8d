/**
 * The exit of a main process, or of a stop command, says nothing about the other processes of an application. A shell
 * wrapper ends at once, while the database below it still writes. So a stop waits for the whole cgroup.
 */
import { type Bound, pollUntil } from '../../linux/deadline.ts';
import { isPopulated, signalCgroup } from '../../linux/process/cgroup.ts';
import { OK, type Outcome } from '../agent.ts';

export const STRAGGLERS_KILLED: Outcome = {
  ...OK,
  detail: 'it left processes that did not exit on SIGTERM; they were killed',
  byForce: true,
};

/** False: the caller must kill them. `areTold`: they got SIGTERM already, and a second one may abort their shutdown. */
export async function stragglersEnd(
  cgroup: string | null,
  bound: Bound & { readonly areTold?: boolean },
): Promise<boolean> {
  if (cgroup === null) return true;
  if (!bound.areTold) signalCgroup(cgroup, 'SIGTERM');
  return await pollUntil(bound, () => isPopulated(cgroup) !== true);
}
