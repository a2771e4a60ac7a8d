/** Finds the schema of an answer's `data` by the name that its route gives. */
import { z } from 'zod';
import type { Route } from '../../../src/operator/api/operations.ts';
import { SCHEMAS, type SchemaName } from '../../../src/operator/api/schemas.ts';

export function dataSchema(data: Route['data']): z.ZodType {
  const schema = SCHEMAS[data.replace('[]', '') as SchemaName];
  return data.endsWith('[]') ? z.array(schema) : schema;
}
