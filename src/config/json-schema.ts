/**
 * The configuration as a JSON Schema (2020-12), for completion in editors. It is generated from the schemas that
 * read the file. Only `holdfast config check` checks how names, timeouts and addresses fit together.
 */
import { z } from 'zod';
import { COMMON_DESCRIPTIONS, type Form } from '../resources/manifest.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import { VOLUME_DISK } from '../resources/storage/disk/manifest.ts';
import { DESCRIPTIONS } from './descriptions.ts';
import { groupsFileSchema } from './groups-file.ts';
import { PER_NODE } from './resources.ts';
import {
  FILE_KEYS_PER_NODE,
  fileSchema,
  groupSchema,
  LOG_KEYS_PER_NODE,
  logSchema,
  memberSchema,
  notificationSchema,
  operatorsSchema,
  resourceSchema,
  timeoutsSchema,
  volumeSchema,
  watchdogSchema,
} from './schema.ts';
import { EXTENSION } from './shape.ts';

type Json = { [key: string]: unknown };

export function configJsonSchema(): Json {
  const disk = withPerNode(plain(VOLUME_DISK.schema), VOLUME_DISK.perNode);
  const resources = list({ oneOf: [...MANIFESTS].map(([type, kind]) => resourceJson(type, kind)) });
  const file = plain(fileSchema.extend(groupsFileSchema.shape), {
    timeouts: plain(timeoutsSchema),
    log: withPerNode(plain(logSchema), LOG_KEYS_PER_NODE),
    watchdog: plain(watchdogSchema),
    operators: plain(operatorsSchema),
    notifications: list(plain(notificationSchema)),
    members: list(requiring(plain(memberSchema), 'name', 'number', 'peer-id', 'addresses')),
    volumes: list(requiring(plain(volumeSchema, { disk }), 'name')),
    groups: list(requiring(plain(groupSchema, { resources }), 'name', 'resources')),
  });
  const { required: _, ...whole } = withPerNode(file, FILE_KEYS_PER_NODE);
  describe(whole, '');
  const only = ({ shape }: z.ZodObject) => ({
    propertyNames: { anyOf: [{ enum: Object.keys(shape) }, { pattern: EXTENSION.source }] },
  });
  const ofNode = requiring(only(fileSchema), 'cluster', 'interconnects', 'members');
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'Configuration of Holdfast',
    ...whole,
    anyOf: [ofNode, only(groupsFileSchema)],
  };
}

/** Gives each key its meaning, followed by the form of its value. A key without a meaning gets no description. */
function describe(schema: unknown, parent: string, meanings = DESCRIPTIONS): void {
  if (typeof schema !== 'object' || schema === null) return;
  const { properties = {}, ...rest } = schema as { properties?: Record<string, Json> };
  for (const inner of Object.values(rest)) describe(inner, parent, meanings);
  const ofType = (type: unknown) => {
    const own = MANIFESTS.get(String(type))?.descriptions;
    return own ? { ...meanings, ...COMMON_DESCRIPTIONS, ...own } : meanings;
  };
  const here = ofType(properties['type']?.['const']);
  for (const [key, value] of Object.entries(properties)) {
    const meaning = here[`${parent}.${key}`] ?? here[key];
    const form = value['description'] === undefined ? '' : ` Write ${value['description']}.`;
    const described = { ...structuredClone(value), description: meaning && meaning + form };
    properties[key] = described;
    describe(described, key, parent === 'volumes' ? ofType(key) : here);
  }
}

function resourceJson(type: string, { schema, perNode, refersTo = {} }: Form): Json {
  const own = withPerNode(plain(schema), perNode) as { properties: Json; required?: string[] };
  const common = plain(resourceSchema)['properties'] as Json;
  return {
    ...own,
    properties: { ...common, type: { const: type }, ...own.properties },
    required: ['type', ...(own.required ?? []).filter((key) => !(key in refersTo))],
  };
}

/** Each of these keys may also be written `{per-node: {node1: …}}`. */
function withPerNode(schema: Json, keys: readonly string[] = []): Json {
  const properties = schema['properties'] as Record<string, Json> | undefined;
  for (const key of keys) {
    const value = properties?.[key];
    if (properties === undefined || value === undefined) continue;
    const { description, ...kind } = value;
    const table = { type: 'object', additionalProperties: kind };
    const split = {
      type: 'object',
      properties: { [PER_NODE]: table },
      required: [PER_NODE],
      additionalProperties: false,
    };
    properties[key] = {
      ...(description === undefined ? {} : { description }),
      anyOf: [kind, split],
    };
  }
  return schema;
}

function requiring(schema: Json, ...keys: readonly string[]): Json {
  const before = Array.isArray(schema['required']) ? schema['required'] : [];
  return { ...schema, required: [...new Set([...before, ...keys])] };
}

const list = (items: Json): Json => ({ type: 'array', items });

function plain(schema: z.ZodType, parts: Json = {}): Json {
  const { $schema: _, ...json } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
  const properties = { ...json.properties, ...parts };
  return { ...json, properties, patternProperties: { [EXTENSION.source]: {} } };
}
