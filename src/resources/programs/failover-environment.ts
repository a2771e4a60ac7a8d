/**
 * The variables that tell the programs of a resource where and why they run. See `docs/reference/resource-types.md`.
 */
import type { Variables } from '../../linux/process/variables.ts';
import type { Action } from '../base-agent.ts';

export function failoverEnvironment(action: Action): Variables {
  const { name, reason, clean = null } = action;
  return {
    HOLDFAST_GROUP: action.group,
    HOLDFAST_RESOURCE: name,
    HOLDFAST_NODE: action.node,
    HOLDFAST_EPOCH: String(action.epoch),
    HOLDFAST_REASON: reason,
    HOLDFAST_PREVIOUS_OWNER: action.previousOwner ?? '',
    HOLDFAST_CLEAN: clean === null ? 'unknown' : clean ? 'yes' : 'no',
  };
}
