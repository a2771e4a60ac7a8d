/** Lists what a group, a volume, a member or the witness needs for itself. `conflicts.ts` compares the lists. */
import type { NodeId } from '../../lib/ids.ts';
import type { GroupDefinition, ResourceDefinition, VolumeDefinition } from '../definition.ts';
import { valuesByNode } from '../parameters.ts';
import { type GroupPolicy, policyOf } from '../policy.ts';
import { lookup } from '../queries.ts';
import { parseWitnessAddress } from '../witness-address.ts';
import { CLAIMS_BY_TYPE } from './by-type.ts';
import { type ClaimKind, KINDS } from './kinds.ts';

export type Holder = {
  readonly kind: 'group' | 'volume' | 'member' | 'witness';
  readonly name: string;
};

export type Claim = {
  readonly kind: ClaimKind;
  /** In the canonical spelling of its kind. */
  readonly value: string;
  /** The directories above a mount point or a directory. Empty for other kinds. */
  readonly parents: readonly string[];
  /** Where the claim holds. */
  readonly nodes: Pick<GroupPolicy, 'only' | 'never'>;
  readonly holder: Holder;
  /** The resource and the parameter that make the claim. A member has its interconnect as `parameter`. */
  readonly resource: string | null;
  readonly parameter: string;
};

const ALL_NODES: Claim['nodes'] = { only: [], never: [] };

/** Each new definition is compared with all others, which must not be read again each time. */
const byDefinition = new WeakMap<GroupDefinition, readonly Claim[]>();

export function claimsOfGroup(definition: GroupDefinition): readonly Claim[] {
  return byDefinition.getOrInsertComputed(definition, () => {
    const holder: Holder = { kind: 'group', name: definition.group };
    return definition.resources.flatMap((resource) =>
      claimsOfResource(holder, resource, policyOf(definition)),
    );
  });
}

export function claimsOfVolume({ volume, disk, filesystem }: VolumeDefinition): readonly Claim[] {
  const holder: Holder = { kind: 'volume', name: volume };
  const origin = { holder, resource: null, parameter: 'directory' };
  return [
    ...claimsOfResource(holder, disk, ALL_NODES),
    ...claim('mount point', filesystem.directory, origin),
  ];
}

/**
 * A floating address that is also a member's own would never fall silent on that member.
 *
 * @param addresses `host:port` by interconnect
 */
export function claimsOfMember(
  node: NodeId,
  addresses: Readonly<Record<string, string>>,
): readonly Claim[] {
  const holder: Holder = { kind: 'member', name: node };
  return Object.entries(addresses).flatMap(([parameter, endpoint]) => {
    const host = endpoint.replace(/^\[|\]?:\d+$/g, '');
    return claim('IP address', host, { holder, resource: null, parameter });
  });
}

export function claimsOfWitness(witness: string | null | undefined): readonly Claim[] {
  const address = parseWitnessAddress(witness ?? '');
  if (address === null) return [];
  const holder: Holder = { kind: 'witness', name: '' };
  const origin = { holder, resource: null, parameter: 'witness' };
  return address.kind === 'disk'
    ? claim('disk', address.disk, origin)
    : claim('IP address', address.host, origin);
}

export function holderText({ kind, name }: Holder): string {
  return kind === 'witness' ? 'the witness' : `${kind} ${name}`;
}

export function isSameHolder(a: Holder, b: Holder): boolean {
  return a.name === b.name && a.kind === b.kind;
}

function claimsOfResource(
  holder: Holder,
  resource: ResourceDefinition,
  allowed: Claim['nodes'],
): readonly Claim[] {
  return (lookup(CLAIMS_BY_TYPE, resource.type) ?? []).flatMap(({ parameter, kind, within }) => {
    const origin = { holder, resource: resource.name, parameter };
    const suffix = within === undefined ? '' : ` on ${resource.parameters[within]}`;
    const common = KINDS[kind].isLocal ? allowed : ALL_NODES;
    return valuesByNode(resource, parameter).flatMap(({ node, value }) => {
      const nodes = node === null ? common : { only: [node], never: [] };
      return [value].flat().flatMap((item) => claim(kind, `${item}${suffix}`, origin, nodes));
    });
  });
}

function claim(
  kind: ClaimKind,
  written: string,
  origin: Pick<Claim, 'holder' | 'resource' | 'parameter'>,
  nodes = ALL_NODES,
): readonly Claim[] {
  const { spell, isTree } = KINDS[kind];
  const value = spell(written);
  if (value === null) return [];
  return [{ kind, value, parents: isTree ? parentsOf(value) : [], nodes, ...origin }];
}

/** `/srv/all/db` has the parents `/srv` and `/srv/all`. */
function parentsOf(path: string): readonly string[] {
  return [...path.matchAll(/(?!^)\//g)].map(({ index }) => path.slice(0, index));
}
