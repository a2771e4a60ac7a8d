/** Generates the OpenAPI 3.1 document from the table of operations and the schemas of `operator/api/`. */
import { z } from 'zod';
import { groupDefinitionSchema, volumeDefinitionSchema } from '../../cluster/definition.ts';
import { configJsonSchema } from '../../config/json-schema.ts';
import { mapValues } from '../../lib/map.ts';
import { PLAIN_PATHS, type Route } from '../api/operations.ts';
import { SCHEMAS } from '../api/schemas.ts';
import { ROUTES, schemasOf } from './routes.ts';

const reference = (name: string) => ({ $ref: `#/components/schemas/${name}` });

export function openApiDocument(version: string): object {
  const paths: Record<string, object> = {};
  for (const route of ROUTES) {
    paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: operation(route) };
  }
  paths[PLAIN_PATHS.events] = { get: events() };
  paths[PLAIN_PATHS.metrics] = { get: answers('The metrics, for Prometheus', 'text/plain') };
  paths[PLAIN_PATHS.openApi] = { get: answers('This document', 'application/json') };
  const schemas = { ...mapValues<z.ZodType, object>(SCHEMAS, jsonSchema), ...definitionSchemas() };
  const info = { title: 'Holdfast operator socket', version };
  return { openapi: '3.1.0', info, paths, components: { schemas } };
}

function operation(route: Route): object {
  const { placeholder, summary, data: name } = route;
  const { query, body } = schemasOf(route);
  const inPath = placeholder === null ? [] : [placeholder];
  const inQuery = Object.entries((query && jsonSchema(query).properties) ?? {});
  const parameters = [
    ...inPath.map((name) => ({ name, in: 'path', required: true, schema: { type: 'string' } })),
    ...inQuery.map(([name, schema]) => ({ name, in: 'query', schema })),
  ];
  const requestBody = body && {
    content: { 'application/json': { schema: bodySchema(route, body) } },
  };
  const items = reference(name.replace('[]', ''));
  const data = name.endsWith('[]') ? { type: 'array', items } : items;
  const schema = { allOf: [reference('Answer'), { properties: { data } }] };
  return { parameters, requestBody, ...answers(summary, 'application/json', schema) };
}

/** The request's own schema leaves the definitions to `definitions.ts`, which takes two forms. */
function bodySchema({ name }: Route, body: z.ZodType): object {
  const schema = jsonSchema(body);
  if (name !== 'apply') return schema;
  const listOf = (key: string, subject: string) => ({
    ...(schema.properties?.[key] as object),
    items: { oneOf: [reference(`Written${subject}`), reference(`Stored${subject}`)] },
  });
  const lists = { groups: listOf('groups', 'Group'), volumes: listOf('volumes', 'Volume') };
  return { ...schema, properties: { ...schema.properties, ...lists } };
}

function definitionSchemas(): Record<string, object> {
  const file = configJsonSchema()['properties'] as Record<'groups' | 'volumes', { items: object }>;
  const stored = 'as the log stores it, with all defaults and with durations in milliseconds';
  return {
    WrittenGroup: { ...file.groups.items, description: 'A group as in a file' },
    WrittenVolume: { ...file.volumes.items, description: 'A volume as in a file' },
    StoredGroup: { ...jsonSchema(groupDefinitionSchema), description: `A group ${stored}` },
    StoredVolume: { ...jsonSchema(volumeDefinitionSchema), description: `A volume ${stored}` },
  };
}

function events(): object {
  const description = 'a log index; the stream begins with all later entries of the history';
  const schema = { type: 'integer', minimum: 0 };
  const parameters = [{ name: 'last-event-id', in: 'header', description, schema }];
  const summary = 'Server-sent events. The `id` of a history entry is its log index';
  return { parameters, ...answers(summary, 'text/event-stream', reference('ClusterEvent')) };
}

function answers(summary: string, type: string, schema?: object): object {
  const done = { description: 'The answer', content: { [type]: { schema } } };
  const content = { 'application/problem+json': { schema: reference('Problem') } };
  return { summary, responses: { 200: done, default: { description: 'A refusal', content } } };
}

function jsonSchema(schema: z.ZodType) {
  const { $schema: _, ...plain } = z.toJSONSchema(schema, { io: 'input' });
  return plain;
}
