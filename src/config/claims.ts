/** Reports the conflicts inside one file, each at its second use. `cluster/claims/` has the rules. */
import {
  type Claim,
  claimsOfGroup,
  claimsOfMember,
  claimsOfVolume,
  claimsOfWitness,
} from '../cluster/claims/claims.ts';
import { conflictsBetween, conflictText } from '../cluster/claims/conflicts.ts';
import type { GroupDefinition, Member, VolumeDefinition } from '../cluster/definition.ts';
import type { Fault, Path } from './fault.ts';
import { portClashes } from './replicated.ts';
import { glance } from './resources.ts';
import { listAt, textAt } from './shape.ts';
import type { Source } from './source.ts';

type Holders = {
  readonly members?: readonly Member[];
  readonly groups: readonly GroupDefinition[];
  readonly volumes: readonly VolumeDefinition[] | undefined;
};

export function checkClaims(
  source: Source,
  { members = [], groups, volumes = [] }: Holders,
  severity: Fault['severity'] = 'error',
): void {
  const claims = [
    ...claimsOfWitness(textAt(source.value, 'witness')),
    ...members.flatMap(({ node, addresses }) => claimsOfMember(node, addresses)),
    ...groups.flatMap(claimsOfGroup),
    ...volumes.flatMap(claimsOfVolume),
  ];
  const report = (path: Path, detail: string, remedy: string): void => {
    if (severity === 'error') source.error('DUPLICATE_ADDRESS', path, detail, remedy);
    else source.warn(path, detail, remedy);
  };
  // Each conflict comes twice, first with the earlier claim as `held`.
  const seen = new Set<Claim>();
  for (const conflict of conflictsBetween(claims, claims)) {
    const { wanted, held } = conflict;
    seen.add(held);
    if (seen.has(wanted)) continue;
    seen.add(wanted);
    const path = pathOf(source, wanted);
    const detail = `${conflictText(conflict)} in ${source.lineOf(pathOf(source, held))}`;
    const remedy = `change this ${wanted.kind}, or remove one of the two`;
    report(path, detail, remedy);
  }
  for (const { group, detail, remedy } of portClashes(groups)) {
    const index = listAt(source.value, 'groups').findIndex((entry) => glance(entry).name === group);
    report(['groups', index], detail, remedy);
  }
}

function pathOf(source: Source, { holder, resource, parameter }: Claim): Path {
  if (holder.kind === 'witness') return ['witness'];
  const section = `${holder.kind}s`;
  const entries = listAt(source.value, section);
  const index = entries.findIndex((entry) => glance(entry).name === holder.name);
  if (holder.kind === 'member') return [section, index, 'addresses', parameter];
  if (holder.kind === 'volume')
    return [section, index, resource ?? 'cluster-filesystem', parameter];
  const resources = listAt(entries[index], 'resources');
  const position = resources.findIndex((entry) => glance(entry).name === resource);
  return [section, index, 'resources', position, parameter];
}
