/** What must hold when the faults have ended. Only wrong definitions and unkillable processes are left then. */

import { criticalIn } from '../../../src/cluster/critical.ts';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { withNeeds } from '../../../src/cluster/dependencies.ts';
import { isEqual } from '../../../src/lib/equal.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { classOf } from '../../../src/resources/manifests.ts';
import type { LoneOwner } from './lone-owner.ts';
import { cannotStart, cannotStop, keyOf, type Resources } from './resources.ts';

const CODE = /\b[A-Z]+(_[A-Z]+)+\b/;

/**
 * Null: the group runs its definition, or an alert with a code says what waits for an operator.
 *
 * @param earlier the resources of each definition that the group has had
 */
export function whyUnsettled(owner: LoneOwner, earlier: readonly Resources[]): string | null {
  if (owner.node.daemon?.driver.groups.isCaughtUp !== true) return 'no daemon has caught up';
  const { definition, pending, edit } = owner.group;
  const { resources } = definition;
  const lacking = resources.filter((resource) => !runs(owner, resource));
  const surplus = owner.rules.processes
    .filter(({ hasSurvived }) => !hasSurvived)
    .map((process) => keyOf(process.definition.name))
    .concat([...(owner.node.kernel?.addresses.keys() ?? [])])
    .filter((key) => !resources.some(({ name }) => keyOf(name) === key));
  const { verdict, groups } = clusterStatus(owner.node.runtime, 'simulated');
  const says = [groups[0]?.why, ...verdict.dangers.map(({ text }) => text)].join('; ');
  const isComplete = pending === null && edit === undefined && surplus.length === 0;
  if (lacking.length === 0 && isComplete && groups[0]?.served) return null;

  const isStuck = (resource: ResourceDefinition) =>
    cannotStop(resource) || owner.troubles.has(resource.name);
  const isSound = (resource: ResourceDefinition) =>
    !cannotStart(resource) &&
    !earlier.flat().some((former) => former.name === resource.name && isStuck(former));
  const state = `it lacks [${namesOf(lacking)}], has left [${surplus}], and says: ${says}`;
  // A critical resource that cannot stop may block the whole group.
  if (earlier.some((former) => criticalIn(former).some(isStuck)))
    return CODE.test(says) ? null : `no code: ${state}`;
  // A wrong definition stays only if it came while the group was down, or changes a program on the disk.
  const isWrong = (all: Resources) => criticalIn(all).some(cannotStart);
  const isDown = isWrong(resources) && isWrong(edit?.proven.resources ?? resources);
  const hasExcuse = ({ name }: ResourceDefinition) =>
    isDown || !withNeeds(resources, [name]).every(isSound);
  if (!lacking.every(hasExcuse) || surplus.length > 0) return state;
  return CODE.test(says) ? null : `no code: ${state}`;
}

/** It runs by this definition, and is watched. */
function runs({ rules, node }: LoneOwner, resource: ResourceDefinition): boolean {
  const { name, type, parameters } = resource;
  if (type === 'power-fence' || type === 'disk') return true;
  if (!rules.isWatched(name)) return false;
  if (classOf(resource) === 'address') return node.kernel?.answers(keyOf(name)) === true;
  if (classOf(resource) !== 'application') return true;
  const process = rules.processes.find(({ definition }) => definition.name === name);
  const command = process?.definition.parameters['command'];
  // A new daemon cannot tell that an optional process has outlived its kill, and adopts it.
  if (process?.hasSurvived && resource.critical === false) return true;
  return process?.isRunning === true && isEqual(command, parameters['command']);
}

const namesOf = (resources: Resources) => resources.map(({ name }) => name);
