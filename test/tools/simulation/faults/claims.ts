/** An operator gives the disk, the mount point or the address of a group to another group too. */
import type { Command } from '../../../../src/cluster/command.ts';
import type { Fault, Target } from '../faults.ts';
import { ask } from './operators.ts';

const RESOURCES = ['lun', 'data', 'ip'] as const;
const by = 'simulation';

/**
 * `amount` chooses the resource. An even amount defines a new group with a copy of it. An odd amount redefines another
 * group, if there is one. Null: the operator's node does not know the resource.
 */
export function rivalDefinition({ machine, group, amount }: Target): Command | null {
  const groups = machine.daemon?.driver.replica.state.groups ?? {};
  const name = RESOURCES[amount % RESOURCES.length];
  const taken = groups[group]?.definition.resources.find((resource) => resource.name === name);
  if (taken === undefined) return null;
  const rival = Object.values(groups).find(({ definition }) => definition.group !== group);
  if (amount % 2 === 0 || rival === undefined) {
    const definition = { group: 'rival', preferred: [], resources: [{ ...taken, needs: [] }] };
    return { kind: 'define-group', definition, expectedRevision: 0, by };
  }
  const resources = rival.definition.resources.map((own) => (own.name === name ? taken : own));
  const definition = { ...rival.definition, resources };
  return { kind: 'define-group', definition, expectedRevision: rival.revision, whenDown: true, by };
}

export const claimTaken: Fault = {
  name: 'claim-taken',
  rate: 20,
  longestMs: 1,
  begin: (target) => {
    const command = rivalDefinition(target);
    if (command !== null) ask(target.machine, command);
    return undefined;
  },
};
