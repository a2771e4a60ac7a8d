/** The keys of a configuration file. Unknown keys are refused. `resources/types.ts` has the parameters of resources. */

import { z } from 'zod';
import { memberNumberSchema, revisionSchema } from '../cluster/definition.ts';
import { isWitnessAddress, usualWitness, WITNESS_RULE } from '../cluster/witness-address.ts';
import { volumeOptions } from '../resources/storage/mount-options.ts';
import { mountPoint } from '../resources/storage/values.ts';
import {
  absolutePath,
  duration,
  endpoint,
  listenAddress,
  name,
  peerId,
} from '../resources/values.ts';
import { policyKeys } from './policy.ts';
import { LOG_LEVELS, SEVERITIES } from './types.ts';

/** Lists whose items are read one by one, so that one bad item hides no other. */
const items = z.array(z.unknown(), 'expected a list in which each item begins with "- "');

export const fileSchema = z.strictObject({
  cluster: name,
  node: name.optional(),
  'data-directory': absolutePath.default('/var/lib/holdfast'),
  socket: absolutePath.default('/run/holdfast/holdfast.sock'),
  timeouts: z.unknown().optional(),
  log: z.unknown().optional(),
  watchdog: z.unknown().optional(),
  operators: z.unknown().optional(),
  metrics: listenAddress.optional(),
  notifications: items.default([]),
  interconnects: z.array(name),
  members: items.min(1, 'expected at least one member'),
  witness: z
    .string(WITNESS_RULE)
    .overwrite(usualWitness)
    .refine(isWitnessAddress, WITNESS_RULE)
    .optional(),
  volumes: items.optional(),
  groups: items.default([]),
  invited: z.boolean().default(false),
});

/** Each of these may also be written `{per-node: {node1: …}}`. */
export const FILE_KEYS_PER_NODE = ['data-directory', 'socket', 'metrics'] as const;
export const LOG_KEYS_PER_NODE = ['file', 'trace'] as const;

export const logSchema = z.strictObject({
  level: z.enum(LOG_LEVELS).default('info'),
  file: absolutePath.optional(),
  trace: z.union([z.literal('off'), absolutePath], 'expected an absolute path, or off').optional(),
});

/** The kernel counts whole seconds. The guardian feeds the watchdog five times in each timeout. */
const WATCHDOG_MS = { least: 2_000, most: 600_000 };

export const watchdogSchema = z.strictObject({
  device: absolutePath.default('/dev/watchdog'),
  timeout: duration
    .default(10_000)
    .refine((ms) => ms >= WATCHDOG_MS.least && ms <= WATCHDOG_MS.most, 'expected 2s to 10min'),
});

/** A group of the machine by its name (shadow's useradd(8) allows 32 characters) or its number. */
const GROUP = 'expected the name or number of a Unix group';
const groupName = z
  .union([z.string().regex(/^[a-z0-9_][a-z0-9_-]{0,31}\$?$/, GROUP), z.int().min(0)], GROUP)
  .transform(String);

export const operatorsSchema = z.strictObject({
  'admin-group': groupName.optional(),
  'read-only-group': groupName.optional(),
});

const webhookUrl = z.url({ protocol: /^https?$/, error: 'expected an http or https URL' });

/** Names exactly one of the three receivers. `least` is the lowest severity that it gets. */
export const notificationSchema = z
  .strictObject({
    webhook: webhookUrl.optional(),
    'token-file': absolutePath.optional(),
    command: z.array(z.string()).min(1, 'expected at least one word').optional(),
    syslog: z.literal(true).optional(),
    least: z.enum(SEVERITIES).default('warning'),
  })
  .superRefine((receiver, context) => {
    const refuse = (message: string): void => context.addIssue({ code: 'custom', message });
    const targets = [receiver.webhook, receiver.command, receiver.syslog].filter(
      (each) => each !== undefined,
    );
    if (targets.length !== 1) refuse('expected exactly one of webhook, command and syslog');
    if (receiver['token-file'] !== undefined && receiver.webhook === undefined) {
      refuse('only a webhook uses `token-file`; remove it');
    }
  })
  .transform(({ webhook: url, 'token-file': tokenFile = null, command, least }) => {
    if (url !== undefined) return { least, target: { kind: 'webhook', url, tokenFile } } as const;
    if (command === undefined) return { least, target: { kind: 'syslog' } } as const;
    return { least, target: { kind: 'command', argv: command } } as const;
  });

export const memberSchema = z.strictObject({
  name,
  number: memberNumberSchema,
  'peer-id': peerId,
  addresses: z.record(z.string(), endpoint),
});

export const groupSchema = z.strictObject({
  name,
  revision: revisionSchema.optional(),
  preferred: z.array(name).default([]),
  resources: items,
  ...policyKeys,
});

const actionTimeoutsSchema = z.object({
  'start-timeout': duration.optional(),
  'stop-timeout': duration.optional(),
  'monitor-interval': duration.optional(),
  'monitor-timeout': duration.optional(),
});
export type WrittenTimeouts = z.infer<typeof actionTimeoutsSchema>;

const LOCAL_FILE = "expected an absolute path, or '!/PATH' in quotes for a file that may differ";
const localFile = z
  .string(LOCAL_FILE)
  .regex(/^!?\/[^\0]+$/, LOCAL_FILE)
  .refine((path) => !/[*?]/.test(path), 'a pattern is not expanded; name the directory instead');

/** The keys that every resource has. Its other keys are the parameters of its type. */
export const resourceSchema = z.strictObject({
  name: name.optional(),
  type: z.string('expected a resource type, such as disk, filesystem, floating-ip or systemd'),
  needs: z.array(name).optional(),
  ...actionTimeoutsSchema.shape,
  'failure-threshold': z.int().min(1).max(1_000).optional(),
  critical: z.boolean().optional(),
  files: z.array(localFile, 'expected a list of paths, such as [/etc/shop.conf]').optional(),
});

export const clusterFilesystemSchema = z.strictObject({
  type: z.literal('gfs2', 'a volume needs GFS2; write `type: gfs2`').default('gfs2'),
  directory: mountPoint,
  options: volumeOptions.optional(),
});

export const volumeSchema = z.strictObject({
  name,
  revision: revisionSchema.optional(),
  disk: z.record(z.string(), z.unknown(), 'expected one disk, such as {identity: naa.6001405…}'),
  'cluster-filesystem': clusterFilesystemSchema,
  interconnect: z.string('expected the name of the interconnect that carries the locks'),
  nodes: z
    .array(name)
    .min(1, 'no node may mount the volume; remove `nodes` to allow all')
    .optional(),
  'on-expulsion': z.enum(['wait', 'reset']).default('wait'),
  encrypt: z.boolean().default(true),
  ...actionTimeoutsSchema.omit({ 'stop-timeout': true }).shape,
});

export const timeoutsSchema = z.strictObject({ detection: duration, lease: duration }).partial();
