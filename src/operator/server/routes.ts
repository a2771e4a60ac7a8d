/** Finds the operation that a request asks for, and checks the request with its schema. The daemon decides. */

import type { ServerResponse } from 'node:http';
import { z } from 'zod';
import { HoldfastError } from '../../lib/error.ts';
import {
  OPERATIONS,
  type OperationName,
  PLAIN_PATHS,
  type Route,
  routeOf,
} from '../api/operations.ts';
import type { Answer, Daemon } from '../api/operator.ts';
import { name as nameSchema, REQUESTS } from '../api/requests.ts';
import { type ApplyBody, withCheckedDefinitions } from './definitions.ts';
import { badRequest, checked } from './http.ts';

export const ROUTES: readonly Route[] = (Object.keys(OPERATIONS) as OperationName[]).map(routeOf);

const PATTERNS = ROUTES.map((route) => {
  return { route, pattern: new RegExp(`^${route.path.replace(/\{\w+\}/, '([^/]+)')}$`) };
});
const NO_QUERY = z.strictObject({});

/** `inPath` has the value of the route's placeholder, such as `{ group: 'web' }`. */
type Found = { readonly route: Route; readonly inPath: Readonly<Record<string, string>> };
/** `by` names the operator, for the history. */
type Unchecked = { readonly query: unknown; readonly body: unknown; readonly by: string };

/** @throws {HoldfastError} UNKNOWN_ROUTE, BAD_REQUEST, or METHOD_NOT_ALLOWED after setting `Allow` */
export function findRoute(method: string, path: string, response: ServerResponse): Found {
  const matches = PATTERNS.filter(({ pattern }) => pattern.test(path));
  const found = matches.find(({ route }) => route.method === method);
  if (found !== undefined) {
    const { route, pattern } = found;
    if (route.placeholder === null) return { route, inPath: {} };
    return { route, inPath: { [route.placeholder]: nameOf(pattern.exec(path)?.[1] ?? '') } };
  }
  const isPlain = Object.values<string>(PLAIN_PATHS).includes(path);
  const allowed = isPlain ? ['GET'] : matches.map(({ route }) => route.method);
  if (allowed.length === 0) throw new HoldfastError('UNKNOWN_ROUTE', { method, path });
  response.setHeader('allow', allowed.join(', '));
  throw new HoldfastError('METHOD_NOT_ALLOWED', { method, path });
}

/** @throws {HoldfastError} BAD_REQUEST, BODY_TOO_LARGE, or the daemon's refusal */
export async function callDaemon(
  daemon: Daemon,
  { route, inPath }: Found,
  { query, body, by }: Unchecked,
): Promise<Answer<unknown>> {
  const schemas = schemasOf(route);
  const request: object = {
    ...inPath,
    ...checked(schemas.query ?? NO_QUERY, query, 'query'),
    ...(schemas.body && checked(schemas.body, body, 'body')),
  };
  // The compiler cannot see that the type of each method is derived from the schema that has checked its request.
  if (route.name === 'apply')
    return await daemon.apply(await withCheckedDefinitions(daemon, request as ApplyBody), by);
  return await daemon[route.name](request as never, by);
}

export function schemasOf({ method, input }: Route): {
  readonly query?: z.ZodType<object>;
  readonly body?: z.ZodType<object>;
} {
  if (input === undefined) return {};
  return method === 'GET' ? { query: REQUESTS[input] } : { body: REQUESTS[input] };
}

function nameOf(segment: string): string {
  try {
    return nameSchema.parse(decodeURIComponent(segment));
  } catch {
    throw badRequest('path', 'a percent-encoded name of at most 64 characters');
  }
}
