/**
 * The schemas of the queries and bodies that `operations.ts` names. The server checks each request with them.
 * A name in the path, such as the group, is no part of them.
 */

import { z } from 'zod';
import {
  invitationFields,
  LONGEST_EXTENSION_MS,
  modeSchema,
  resourceVerbSchema,
  roleSchema,
} from '../../cluster/command.ts';
import { revisionSchema } from '../../cluster/definition.ts';
import { timeoutsSchema } from '../../cluster/timing.ts';
import { LIMITS, type Limit, limitText } from '../../lib/limits.ts';
import { cursorSchema, growFields } from '../../mesh/question.ts';

const HOUR_MS = 3_600_000;
/** An invitation or a location preference that lasts longer than a week would be forgotten. */
const lifetime = z.int().max(7 * 24 * HOUR_MS);
const flag = (meaning: string) => z.boolean().default(false).describe(meaning);

export const name = z.string().min(1).max(64);
const count = z.string().regex(/^[1-9][0-9]{0,3}$/, 'expected a number from 1 to 9999');
const newest = (what: string, usual: number) =>
  count
    .default(String(usual))
    .describe(`the number of ${what} counted from the newest`)
    .transform(Number);
const time = z
  .string()
  .regex(/^\d{1,15}$/, 'expected milliseconds since 1970')
  .transform(Number)
  .optional()
  .describe('in milliseconds since 1970');
const mirror = name.nullable().default(null).describe("null: the group's only mirror");
/** The server checks the rest of each definition, after its size. `openapi.ts` describes both of its forms. */
const definitions = (limit: Limit) => z.array(z.looseObject({})).max(limit.most, limitText(limit));
const revisions = z
  .record(name, revisionSchema.nullable())
  .optional()
  .describe(
    'what you have read, as `show` or a dry run returns it; refuses to overwrite any other',
  );
const safety = {
  revisions,
  dryRun: flag('only list the changes'),
  yes: flag('allow changes that stop a running group'),
};

const modeSubject = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('node'), node: name }),
  z.strictObject({
    kind: z.literal('group'),
    group: name,
    upTo: name.optional().describe('with `maintenance`: run only this resource and what it needs'),
  }),
  z.strictObject({ kind: z.literal('volume'), volume: name }),
  z.strictObject({ kind: z.literal('cluster') }),
  z.strictObject({ kind: z.literal('resource'), group: name, resource: name }),
]);
export type ModeSubject = z.infer<typeof modeSubject>;

export const REQUESTS = {
  Current: z.strictObject({
    current: z
      .enum(['true', 'false'])
      .default('false')
      .describe('true: ask a majority first')
      .transform((text) => text === 'true'),
  }),
  Timelines: z.strictObject({
    group: name.optional().describe('or a volume'),
    limit: newest('timelines,', 200),
  }),
  History: z.strictObject({
    limit: newest('entries,', 50),
    group: name.optional().describe('only entries about this group'),
    volume: name.optional().describe('only entries about this volume'),
    node: name.optional().describe('only entries about this node'),
    sinceMs: time,
    untilMs: time,
  }),
  Outages: z.strictObject({
    limit: newest('outages of all groups together,', 50),
    group: name.optional().describe('default: all groups'),
    node: name.optional().describe('list only the outages in which this node had a part'),
    sinceMs: time.describe('in milliseconds since 1970; default: a year before `untilMs`'),
    untilMs: time,
  }),
  Move: z.strictObject({
    to: name.nullable().default(null).describe('null: the cluster chooses the node'),
    locationPreferenceMs: lifetime
      .min(0)
      .default(8 * HOUR_MS)
      .describe('how long the group prefers that node; 0: no preference'),
  }),
  AcceptData: z.strictObject({
    resource: name.nullable().default(null).describe("null: the group's only service"),
    empty: flag('let the service create empty data if it finds none'),
    collation: name.optional().describe('accept only that this node sorts text differently'),
  }),
  Output: z.strictObject({
    node: name,
    resource: name,
    cursor: cursorSchema.default('').describe('from the previous answer; empty: the newest output'),
  }),
  Grow: z.strictObject({
    resource: name
      .nullable()
      .default(null)
      .describe('grow only the layers below and above it; null: all'),
    size: growFields.size.default(null).describe('of the logical volume; null: all free space'),
    job: growFields.job.default(null).describe('from the previous answer; null: begin'),
  }),
  CreateMirror: z.strictObject({
    resource: mirror,
    source: name
      .nullable()
      .default(null)
      .describe('the node whose leg is current first; null: the preferred one'),
    oneLeg: flag('label only the disk of the source; `replace` adds the other one later'),
    maintenance: flag('first put the group in maintenance up to the mirror, for formatting'),
    dryRun: flag('only check the disks'),
  }),
  ReplaceLeg: z.strictObject({
    resource: mirror,
    node: name,
    device: z
      .string()
      .max(255)
      .regex(/^\/dev\/[^\0\s]+$/, 'expected a path such as /dev/disk/by-id/…')
      .nullable()
      .default(null)
      .describe('the new disk; null: the path in `legs`'),
  }),
  TrustLeg: z.strictObject({
    resource: mirror,
    node: name,
    incomplete: flag('even if a copy to this leg has not ended'),
    yes: flag('give up the writes that only the other leg has; without it, nothing is changed'),
  }),
  GrowMirror: z.strictObject({
    resource: mirror,
    yes: flag('commit the new size for the next start; without it, nothing is changed'),
  }),
  DeleteMirror: z.strictObject({
    resource: mirror,
    yes: flag('forget which legs are current; without it, nothing is changed'),
  }),
  VerifyMirror: z.strictObject({
    resource: mirror,
    step: z
      .enum(['begin', 'look', 'repair'])
      .default('begin')
      .describe('`look` asks for the progress; `repair` begins a full copy if the legs differ'),
  }),
  Role: z.strictObject({
    role: roleSchema,
    force: flag('accept it even if no majority of the remaining voters is reachable'),
  }),
  Witness: z.strictObject({
    address: z
      .string()
      .max(255)
      .nullable()
      .describe('disk:IDENTITY or HOST:PORT/KEY; null: no witness'),
  }),
  Mode: z.strictObject({ subject: modeSubject, mode: modeSchema }),
  Disarm: z.strictObject({
    forMs: z
      .int()
      .min(10_000)
      .max(LONGEST_EXTENSION_MS)
      .describe('from ten seconds to twelve hours'),
  }),
  /** It must refuse each field. Ignoring the `group` of an old script would end the disarm of all groups. */
  Arm: z.strictObject({}),
  ConfirmOff: z.strictObject({
    nodes: z.array(z.string().min(1).max(128)).min(1).max(64).describe('the machines that are off'),
  }),
  ResourceOrder: z.strictObject({
    resource: name,
    verb: resourceVerbSchema.describe('a restart includes the resources that depend on this one'),
  }),
  Invite: z.strictObject({
    node: name.nullable().default(null).describe('the name that the new node must have; null: any'),
    replace: z
      .boolean()
      .optional()
      .describe('the new machine takes the place of the member `node`'),
    role: invitationFields.role.default('voter'),
    lifetimeMs: lifetime.min(1_000).default(HOUR_MS),
  }),
  /** It ignores other fields, because it has always accepted any body. */
  Delete: z.object({ revisions }),
  Show: z.strictObject({ name: name.optional().describe('a group or a volume; missing: all') }),
  Apply: z.strictObject({
    groups: definitions(LIMITS.groups).default([]),
    volumes: definitions(LIMITS.volumes).optional(),
    gone: z.array(name).default([]).describe('the groups and volumes to delete'),
    capacities: z.record(name, z.record(name, z.number().min(0))).default({}),
    timeouts: timeoutsSchema.optional(),
    interconnects: z
      .array(name)
      .max(LIMITS.interconnects.most, limitText(LIMITS.interconnects))
      .optional()
      .describe('the whole list'),
    addresses: z
      .record(name, z.record(name, z.string()))
      .optional()
      .describe('`host:port` by node and interconnect'),
    prune: flag('delete all groups that are not named; also volumes, if `volumes` is there'),
    cutOff: z
      .boolean()
      .optional()
      .describe("allow a change of a member's last working interconnect"),
    ...safety,
  }),
  Rollback: z.strictObject({
    revision: z.int().min(1).nullable().default(null).describe('null: the previous revision'),
    ...safety,
  }),
};
export type RequestName = keyof typeof REQUESTS;
