/**
 * Names the author of an order for the history: `alice (uid 1000), because the fan is loud`. The uid comes from the
 * kernel. The name and the reason come from the client, so they are cleaned and shortened.
 */
import type { IncomingHttpHeaders } from 'node:http';
import querystring from 'node:querystring';

/** Both in percent-encoded UTF-8: a header holds ASCII only. */
const REASON_HEADER = 'x-holdfast-reason';
const OPERATOR_HEADER = 'x-holdfast-operator';

const MAX_NAME = 64;
const MAX_REASON = 200;

export function authorOf(headers: IncomingHttpHeaders, uid: number): string {
  const name = clean(headers[OPERATOR_HEADER], MAX_NAME) || 'operator';
  const reason = clean(headers[REASON_HEADER], MAX_REASON);
  return `${name} (uid ${uid})${reason === '' ? '' : `, because ${reason}`}`;
}

/** No control characters: a history is printed on terminals. */
function clean(header: IncomingHttpHeaders[string], limit: number): string {
  // `unescape` leaves a stray % as it is.
  const text = querystring.unescape(String(header ?? ''));
  return text.replace(/\p{C}/gu, '').trim().slice(0, limit);
}
