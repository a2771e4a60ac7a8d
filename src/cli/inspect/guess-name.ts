/** Lists the names of a cluster, and suggests one for a name that was mistyped. */

import { nearest } from '../../lib/nearest.ts';
import type { ClusterStatus } from '../../operator/api/operator.ts';

/** `kind`: groups, resources, volumes, definitions, nodes or all. */
export function namesIn(
  { groups, members, volumes = [] }: Pick<ClusterStatus, 'groups' | 'members' | 'volumes'>,
  kind: string,
): readonly string[] {
  const ofGroups = groups.map(({ group }) => group);
  const ofNodes = members.map(({ node }) => node);
  const ofVolumes = volumes.map(({ volume }) => volume);
  if (kind === 'groups') return ofGroups;
  if (kind === 'resources')
    return [
      ...new Set(groups.flatMap(({ resources }) => resources.map((resource) => resource.resource))),
    ];
  if (kind === 'volumes') return ofVolumes;
  if (kind === 'definitions') return [...ofGroups, ...ofVolumes];
  return kind === 'nodes' ? ofNodes : [...ofGroups, ...ofVolumes, ...ofNodes];
}

/** A fact for the error about a mistyped name. */
export function guessFor(
  name: string,
  known: readonly string[],
): { readonly 'did you mean'?: string } {
  const guess = nearest(name, known);
  return guess === null ? {} : { 'did you mean': guess };
}
