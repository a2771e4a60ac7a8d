/** Reads the body of a request, and writes answers and problem documents (RFC 9457). */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { z } from 'zod';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { LIMITS, type Limit, limitText } from '../../lib/limits.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { decodeText } from '../../lib/text.ts';
import { readable } from '../../linux/logger/plain-data.ts';
import { parseBody } from './json-body.ts';

/** Any other code is 409: the state of the cluster forbids the request (RFC 9110 §15). */
const STATUSES: Partial<Readonly<Record<ProblemCode, number>>> = {
  BAD_REQUEST: 400,
  DASHBOARD_LINK: 401,
  SIGN_IN_NEEDED: 401,
  SIGN_IN_REFUSED: 401,
  DASHBOARD_ORIGIN: 403,
  ROLE_MISSING: 403,
  NOT_PERMITTED: 403,
  PEER_UNKNOWN: 403,
  BAD_SCENARIO: 400,
  REVISION_UNKNOWN: 404,
  UNKNOWN_RESOURCE: 404,
  UNKNOWN_GROUP: 404,
  UNKNOWN_NODE: 404,
  UNKNOWN_SUBJECT: 404,
  UNKNOWN_ROUTE: 404,
  INVITATION_UNKNOWN: 404,
  METHOD_NOT_ALLOWED: 405,
  BODY_TOO_LARGE: 413,
  UNSUPPORTED_MEDIA_TYPE: 415,
  TOO_MANY_REQUESTS: 429,
  DAEMON_UNREACHABLE: 502,
  NOT_LEADER: 503,
  NO_QUORUM: 503,
  NO_CLUSTER: 503,
  TOO_MANY_UNCOMMITTED: 503,
  TOO_MANY_WATCHERS: 503,
  REQUEST_TIMED_OUT: 504,
  NODE_UNANSWERED: 504,
  INTERNAL: 500,
};

export function send(
  response: ServerResponse,
  type: string,
  body: string | Buffer,
  status = 200,
): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) });
  response.end(body);
}

export function sendProblem(
  response: ServerResponse,
  error: HoldfastError,
  status = STATUSES[error.code] ?? 409,
): void {
  const problem = error.toProblem();
  const standard = { type: 'about:blank', title: problem.code, status, detail: problem.cause };
  const body = JSON.stringify({ ...problem, ...standard }, readable);
  send(response, 'application/problem+json; charset=utf-8', body, status);
}

export function badRequest(at: string, expected: string): HoldfastError {
  return new HoldfastError('BAD_REQUEST', { issues: [{ at, expected }] });
}

/** @throws {HoldfastError} BAD_REQUEST with every issue and its place below `part` */
export function checked<T>(schema: z.ZodType<T>, value: unknown, part: string): T {
  const result = schema.safeParse(value, { jitless: true });
  if (result.success) return result.data;
  const issues = result.error.issues.map(({ path, message }) => {
    return { at: [part, ...path.map(String)].join('.'), expected: message };
  });
  throw new HoldfastError('BAD_REQUEST', { issues });
}

/**
 * Reads a JSON body. A request with neither a body nor a content type counts as `{}`.
 * @throws {HoldfastError} BODY_TOO_LARGE, UNSUPPORTED_MEDIA_TYPE, BAD_REQUEST
 */
export async function readBody(
  request: IncomingMessage,
  limit: Limit = LIMITS.requestBytes,
): Promise<unknown> {
  const { 'content-type': type, 'content-length': length } = request.headers;
  const tooLarge = () =>
    new HoldfastError('BODY_TOO_LARGE', { limit: limit.most, detail: limitText(limit) });
  if (Number(length) > limit.most) throw tooLarge();
  try {
    const chunks: Buffer[] = [];
    let bytes = 0;
    // Leaving the loop early would destroy the connection, and the client would get no answer.
    for await (const chunk of request) {
      bytes += chunk.length;
      if (bytes <= limit.most) chunks.push(chunk);
    }
    if (bytes > limit.most) throw tooLarge();
    if (bytes === 0 && type === undefined) return {};
    const isJson = /^application\/json\s*(;|$)/i.test(type ?? '');
    if (!isJson) throw new HoldfastError('UNSUPPORTED_MEDIA_TYPE', { type });
    const text = decodeText(Buffer.concat(chunks));
    if (!text.ok) throw badRequest('body', 'JSON that is encoded in UTF-8');
    return parseBody(text.value);
  } catch (error) {
    throw error instanceof HoldfastError ? error : badRequest('body', `JSON: ${messageOf(error)}`);
  }
}
