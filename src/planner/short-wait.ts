/**
 * Decides whether the next owner of a group may rely on a dark owner's own silence. That owner's daemon may stand
 * still, so a fence must make each critical application harmless.
 *
 * Reference: src/daemon/detector/README.md, "The short wait".
 */

import { criticalIn } from '../cluster/critical.ts';
import type { ResourceDefinition } from '../cluster/definition.ts';
import { needsFencedStorage, withNeeds } from '../cluster/dependencies.ts';
import { formerDefinitions } from '../cluster/edit.ts';
import { policyOf } from '../cluster/policy.ts';
import { isPowerFence } from '../cluster/power-duty.ts';
import type { GroupState } from '../cluster/state.ts';
import type { Millis } from '../lib/ids.ts';
import type { PlannerInput } from './planner-input.ts';

/** The field of an `assign`. Null: the next owner waits for the rest of the leases. */
export function shortWait(
  { ledger, now, classOf }: PlannerInput,
  group: GroupState,
): { readonly shortWaitMs: Millis } | null {
  const { group: name } = group.definition;
  const shortWaitMs = ledger.shortWaitOfMs(name, group.unfinished, now);
  if (shortWaitMs >= ledger.remainderMs(group, now)) return null;
  const definitions = [group.definition, ...formerDefinitions(group)];
  const isAllowed = definitions.every((definition) => allowsShortWait(definition, classOf));
  return isAllowed ? { shortWaitMs } : null;
}

export function allowsShortWait(
  definition: GroupState['definition'],
  classOf: PlannerInput['classOf'],
): boolean {
  const isFenced = mayRelyOnFences(criticalIn(definition.resources), classOf);
  return isFenced && !policyOf(definition).waitsForLease;
}

/** Whether a fence makes each application among these critical resources harmless. */
export function mayRelyOnFences(
  resources: readonly ResourceDefinition[],
  classOf: PlannerInput['classOf'],
): boolean {
  return resources.every(
    (resource) =>
      classOf(resource) !== 'application' ||
      needsFencedStorage(resource, resources) ||
      withNeeds(resources, resource.needs).some(isPowerFence),
  );
}
