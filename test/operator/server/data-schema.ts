/** Finds the schema of an answer's `data` by the name that its route gives. */
import { z } from 'zod';
import { SCHEMAS, type SchemaName } from '../../../src/operator/api/schemas.ts';
import type { Route } from '../../../src/operator/server/routes.ts';

export function dataSchema(data: Route['data']): z.ZodType {
  const schema = SCHEMAS[data.replace('[]', '') as SchemaName];
  return data.endsWith('[]') ? z.array(schema) : schema;
}
