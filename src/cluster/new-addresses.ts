/**
 * Says which floating addresses a group has not served yet. The owner probes those before it uses them, because a
 * typing error would take another machine's clients. An address that has served is never probed at a start: that would
 * delay each failover, and a switch that still answers for the old owner would prevent it.
 */
import type { GroupDefinition } from './definition.ts';
import type { GroupState } from './state.ts';

/** The names of the resources. */
export function newAddressesOf(group: GroupState): readonly string[] {
  if (group.servedEpoch > 0) return group.addedAddresses ?? [];
  return addressesIn(group.definition).map(({ name }) => name);
}

/** `after` is `before` with a new definition. A resource that is only renamed keeps its address's past. */
export function withAddedAddresses(before: GroupState, after: GroupState): GroupState {
  const stillNew = new Set(newAddressesOf(before));
  const served = new Set(
    addressesIn(before.definition)
      .filter(({ name }) => !stillNew.has(name))
      .map(({ parameters }) => parameters['address']),
  );
  const addedAddresses = addressesIn(after.definition)
    .filter(({ parameters }) => !served.has(parameters['address']))
    .map(({ name }) => name);
  return addedAddresses.length === 0 ? withoutAddedAddresses(after) : { ...after, addedAddresses };
}

export function withoutAddedAddresses({ addedAddresses: _, ...group }: GroupState): GroupState {
  return group;
}

function addressesIn({ resources }: GroupDefinition) {
  return resources.filter(({ type }) => type === 'floating-ip');
}
