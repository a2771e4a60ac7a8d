/**
 * Says which floating addresses a group has not served yet. The owner probes those before it uses them, because a
 * typing error would take another machine's clients. An address that has served is never probed at a start: that would
 * delay each failover, and a switch that still answers for the old owner would prevent it.
 */

import { optionalIn } from './critical.ts';
import type { GroupDefinition } from './definition.ts';
import type { GroupState } from './state.ts';

/** The names of the resources. */
export function newAddressesOf(group: GroupState): readonly string[] {
  const addresses = addressesIn(group.definition).map(({ name }) => name);
  if (group.servedEpoch === 0) return addresses;
  // The group serves without an optional address, so that one may never have passed the probe.
  const doubted = [...(group.addedAddresses ?? []), ...optionalIn(group.definition.resources)];
  return addresses.filter((name) => doubted.includes(name));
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

/** `after` is `before` with its proven definition. An address that only the failed edit has replaced has served. */
export function withProvenAddresses(before: GroupState, after: GroupState): GroupState {
  const addressOf = ({ definition }: GroupState, name: string) =>
    addressesIn(definition).find((resource) => resource.name === name)?.parameters['address'];
  const addedAddresses = (before.addedAddresses ?? []).filter(
    (name) => addressOf(before, name) === addressOf(after, name),
  );
  return addedAddresses.length === 0 ? withoutAddedAddresses(after) : { ...after, addedAddresses };
}

/** The group serves. An address that an edit has added may not have started yet. */
export function withServedAddresses(group: GroupState): GroupState {
  return group.edit === undefined ? withoutAddedAddresses(group) : group;
}

export function withoutAddedAddresses({ addedAddresses: _, ...group }: GroupState): GroupState {
  return group;
}

function addressesIn({ resources }: GroupDefinition) {
  return resources.filter(({ type }) => type === 'floating-ip');
}
