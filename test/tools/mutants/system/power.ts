/** Which machine a power fence switches off, and what may start after it. */
import type { SystemMutant } from './system-mutant.ts';

const ownership = 'src/cluster/apply/ownership.ts';
const executor = 'src/daemon/owner/io/executor.ts';

export const POWER: readonly SystemMutant[] = [
  {
    name: 'previous-owner-switched-off',
    file: executor,
    find: 'const targets = powerTargets(known, node);',
    replace: 'const targets = [known.previousOwner ?? node].filter((target) => target !== node);',
    breaks: 'Fencing: a power fence spares an owner whose own fence has failed',
    scenario: 'failed fences',
    within: 4,
  },
  {
    name: 'power-duty-not-inherited',
    file: ownership,
    find: '...next,',
    replace: '...next,\n    powerDuties: group.owner === null ? [] : group.powerDuties,',
    breaks: 'Fencing: the next owner inherits the duty of a failed power fence',
    scenario: 'failed fences',
    within: 4,
  },
  {
    name: 'power-duty-outlives-the-stop',
    file: ownership,
    find: 'group.powerDuties.filter((duty) => duty.epoch !== epoch);',
    replace: 'group.powerDuties;',
    breaks: 'Fencing: a power fence spares a machine that has proven its stop',
    scenario: 'failed fences',
    within: 4,
  },
  {
    name: 'start-before-power-fenced',
    file: 'src/owner/next-action.ts',
    find: 'if (awaitsPowerFenced && isPowerFence(need.definition)) return false;',
    replace: '',
    breaks: 'Fencing: the fenced resources start only after `power-fenced` is committed',
    scenario: 'interrupted fences',
    within: 12,
  },
  {
    name: 'power-fence-without-a-lease',
    file: executor,
    find: 'return isLeased || targets.length === 0 ? targets : null;',
    replace: 'return targets;',
    breaks: 'Fencing: an owner gives no order to a power device without a valid lease',
    scenario: 'interrupted fences',
    within: 12,
  },
];
