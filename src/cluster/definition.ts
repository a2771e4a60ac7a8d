/** What an operator defines: members, groups, resources and volumes. `config/` parses files into these values. */
import { z } from 'zod';
import { fields, finite, list, name, table, text } from '../lib/schema.ts';
import { policySchema } from './policy.ts';

const parameterSchema = z.union([text, finite, z.boolean(), list(text)], {
  error: 'expected text, a number, true, false or a list of texts',
});
export type Parameter = z.infer<typeof parameterSchema>;

export const resourceDefinitionSchema = fields({
  name,
  /** The agent: `disk`, `filesystem`, `floating-ip`, `application`, … */
  type: name,
  /** Resources of the same group that must start before this one. Acyclic. */
  needs: list(name),
  parameters: table(parameterSchema),
  startTimeoutMs: finite,
  stopTimeoutMs: finite,
  monitorIntervalMs: finite,
  monitorTimeoutMs: finite,
  /** This many failed checks in a row mean that the resource is broken. Missing: `DEFAULT_FAILURE_THRESHOLD`. */
  failureThreshold: z.int().min(1).optional(),
  /** Missing: its failure may move the group. See `critical.ts`. */
  critical: z.literal(false).optional(),
  /** Local files that the nodes compare, and after `!` those that they leave out (`resources/local-files/`). */
  files: list(text).optional(),
});
export type ResourceDefinition = z.infer<typeof resourceDefinitionSchema>;

/** Decides when a resource may start: `address` and `application` wait until the old lease has run out. */
export type ResourceClass = 'disk' | 'mount' | 'address' | 'application';

/** The types of the class `disk`. A test compares them with the manifests, which this layer cannot import. */
export const DISK_TYPES: readonly string[] = ['disk', 'mirror', 'replicated'];

/** The types of the classes `disk` and `mount`. An epoch fences and mounts them once, at its beginning. */
export const STORAGE_TYPES: readonly string[] = [
  'bind',
  'disk',
  'filesystem',
  'luks',
  'mirror',
  'partition',
  'power-fence',
  'replicated',
  'volume',
  'volume-group',
];

/** Whether the class is `disk`: after a takeover, no write of an earlier owner reaches it (P2). */
export function isDisk({ type }: Pick<ResourceDefinition, 'type'>): boolean {
  return DISK_TYPES.includes(type);
}

/** Only for what needs a disk that all nodes see: its identity, paths or reservations. Otherwise ask `isDisk`. */
export function isSharedDisk({ type }: Pick<ResourceDefinition, 'type'>): boolean {
  return type === 'disk';
}

export const DEFAULT_FAILURE_THRESHOLD = 3;

export const groupDefinitionSchema = fields({
  group: name,
  resources: list(resourceDefinitionSchema),
  /** The best node first. Members that are not listed follow in the order of their numbers. */
  preferred: list(name),
  /** Missing: `DEFAULT_POLICY`. */
  policy: policySchema.optional(),
});
export type GroupDefinition = z.infer<typeof groupDefinitionSchema>;

/** A file system that several nodes mount at once. Volumes and groups share one name space. */
export const volumeDefinitionSchema = fields({
  volume: name,
  /** Of type `disk`. Its monitor's interval and timeout are those of the defence. */
  disk: resourceDefinitionSchema,
  filesystem: fields({ type: z.enum(['gfs2']), directory: text, options: list(text) }),
  /** The nodes that may mount it. Empty: all. */
  nodes: list(name),
  /** Carries the locks. */
  interconnect: name,
  /** An expelled member waits until its kernel lets go of the mount, or resets its machine. */
  onExpulsion: z.enum(['wait', 'reset']),
  /** Missing: the locks are encrypted. */
  encrypt: z.literal(false).optional(),
});
export type VolumeDefinition = z.infer<typeof volumeDefinitionSchema>;

const REVISION_RULE = 'expected a revision as `holdfast show` prints it, such as 3-9f2c41d07a6e';
/** Tells which definition an edit is based on (`wanted/revisions.ts`). */
export const revisionSchema = z
  .string(REVISION_RULE)
  .regex(/^[0-9]{1,15}-[0-9a-f]{12}$/, REVISION_RULE);

export const MAX_MEMBER_NUMBER = 65_535;
export const memberNumberSchema = z.int().min(1).max(MAX_MEMBER_NUMBER);

export const memberSchema = fields({
  node: name,
  /** The node's part of a reservation key. Only its replacement gets it again. */
  number: memberNumberSchema,
  /** The libp2p peer id. The mesh admits a peer by this id alone (P7). */
  peerId: name,
  /** `host:port` for each interconnect. */
  addresses: table(name),
});
export type Member = z.infer<typeof memberSchema>;

/** The interconnects on which the member has an address. Those in `known` keep their order, and come first. */
export function interconnectsOf(
  { addresses }: Member,
  known: readonly string[],
): readonly string[] {
  return [...new Set([...known, ...Object.keys(addresses)])].filter((over) =>
    Object.hasOwn(addresses, over),
  );
}
