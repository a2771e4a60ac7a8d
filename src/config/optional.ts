/**
 * Checks `critical: false`. If an optional resource cannot be stopped, the next owner starts it all the same. So what
 * must never run twice cannot be optional. A file shows only the clear cases, and the manual names the others.
 */
import { nodeFenceOf, optionalIn } from '../cluster/critical.ts';
import { type ResourceDefinition, STORAGE_TYPES } from '../cluster/definition.ts';
import type { Fault } from './fault.ts';
import type { PlacedResource } from './resources.ts';
import type { Source } from './source.ts';

const DATABASE_TYPES: readonly string[] = ['mariadb', 'mysql', 'postgresql'];

/** The agents of ClusterLabs' `resource-agents` for which a second instance does harm. */
const OCF_AGENTS: Readonly<Record<string, RegExp>> = {
  'it holds an address':
    /^(IPaddr2?|IPv6addr|aws-vpc-move-ip|awseip|awsvip|gcp-vpc-move-(ip|vip|route))$/,
  'it holds storage':
    /^(Filesystem|LVM|LVM-activate|Raid1|ZFS|crypt|drbd|mdraid|iSCSILogicalUnit)$/,
  'it is a database': /^(db2|galera|mariadb|mysql|oracle|pgsql|pgsqlms|SAPDatabase)$/,
  'it is a virtual machine': /^(VirtualDomain|Xen)$/,
};

/** Why two instances of this resource would do harm. Null: its type and agent do not say so. */
export function whyNeverTwice(type: string, agent: unknown): string | null {
  if (STORAGE_TYPES.includes(type)) return 'it guards or holds the data';
  if (DATABASE_TYPES.includes(type)) return 'it is a database';
  const name = type === 'ocf' ? (String(agent).split(':').at(-1) ?? '') : '';
  return Object.entries(OCF_AGENTS).find(([, names]) => names.test(name))?.[0] ?? null;
}

export function checkOptional(
  source: Source,
  resources: readonly PlacedResource[],
  severity: Fault['severity'],
): void {
  if (!resources.some(({ definition }) => definition.critical === false)) return;
  const all = resources.map(({ definition }) => definition);
  const optional = optionalIn(all);
  for (const { path, definition } of resources) {
    if (definition.critical !== false) continue;
    const at = [...path, 'critical'];
    const refusal = refusalOf(definition, all);
    if (refusal !== null && severity === 'error') source.error('MUST_BE_CRITICAL', at, ...refusal);
    else if (refusal !== null) source.warn(at, ...refusal);
    else if (!optional.includes(definition.name)) {
      const remedy = 'list it last, or set `needs` of the resources after it';
      source.warn(at, `${definition.name} stays critical: a critical resource needs it`, remedy);
    }
  }
}

function refusalOf(
  resource: ResourceDefinition,
  all: readonly ResourceDefinition[],
): readonly [detail: string, remedy: string] | null {
  const { name, type, parameters } = resource;
  const why = whyNeverTwice(type, parameters['agent']);
  if (why !== null) return [`${name} must never run twice, because ${why}`, 'remove this key'];
  const fence = nodeFenceOf(resource, all);
  if (fence === undefined) return null;
  const detail = `${name} must never run twice, because only ${fence.name} keeps it from the data`;
  return [detail, `remove this key, or give it \`needs\` without the storage`];
}
