/**
 * Names the author of an order for the history: `alice (uid 1000), because the fan is loud`. The uid comes from the
 * kernel. The name and the reason come from the client, so they are cleaned and shortened.
 */
import type { IncomingHttpHeaders } from 'node:http';

/** Both in percent-encoded UTF-8: a header holds ASCII only. */
const REASON_HEADER = 'x-holdfast-reason';
const OPERATOR_HEADER = 'x-holdfast-operator';

const MAX_NAME = 64;
const MAX_REASON = 200;

export function authorOf(headers: IncomingHttpHeaders, uid: number): string {
  const name = clean(decoded(headers[OPERATOR_HEADER]), MAX_NAME) || 'operator';
  const reason = clean(decoded(headers[REASON_HEADER]), MAX_REASON);
  return `${name} (uid ${uid})${reason === '' ? '' : `, because ${reason}`}`;
}

function decoded(header: string | readonly string[] | undefined): string {
  if (typeof header !== 'string') return '';
  try {
    return decodeURIComponent(header);
  } catch {
    // The text is not encoded, or was cut inside an escape.
    return header;
  }
}

/** No control characters: a history is printed on terminals. */
function clean(text: string, limit: number): string {
  return text.replace(/\p{C}/gu, '').trim().slice(0, limit);
}
