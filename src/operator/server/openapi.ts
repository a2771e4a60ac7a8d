/** Generates the OpenAPI 3.1 document from the table of operations and the schemas of `operator/api/`. */
import { z } from 'zod';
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
  const schemas = mapValues<z.ZodType, object>(SCHEMAS, jsonSchema);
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
  const requestBody = body && { content: { 'application/json': { schema: jsonSchema(body) } } };
  const items = reference(name.replace('[]', ''));
  const data = name.endsWith('[]') ? { type: 'array', items } : items;
  const schema = { allOf: [reference('Answer'), { properties: { data } }] };
  return { parameters, requestBody, ...answers(summary, 'application/json', schema) };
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
