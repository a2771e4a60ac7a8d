/** The page's session, its requests, and its subscription to the events. */

import type { Problem } from '../../lib/error.ts';
import type { Answer } from '../../operator/api/operator.ts';

/** Unlike a cookie, this storage belongs to one port. */
const SESSION = 'holdfast-session';
/** A node without power sends no refusal. The page must notice that soon, or it would stay green. */
const LIMIT_MS = { question: 5_000, order: 25_000 };

const authorization = () => ({ authorization: `Bearer ${localStorage.getItem(SESSION)}` });

/** A refusal becomes an error with cause and remedy in its message. Its `name` is the problem code. */
export async function ask<T>(path: string, init: RequestInit = {}): Promise<Answer<T>> {
  const signal = AbortSignal.timeout(LIMIT_MS.question);
  const response = await fetch(path, { headers: authorization(), signal, ...init }).catch(() => {
    throw new Error('The dashboard does not answer.\nTry the dashboard of another node.');
  });
  if (response.ok) return await response.json();
  const { code, cause, remedy, context }: Problem = await response.json();
  const issues = (context['issues'] ?? []) as { expected: string }[];
  const [fault] = (context['faults'] ?? []) as { line: number; remedy: string }[];
  const facts = [fault && `line ${fault.line}`, context['detail'], issues[0]?.expected].filter(
    Boolean,
  );
  const lines = [`${cause} (${code})`, facts.join(': '), fault?.remedy ?? remedy].filter(Boolean);
  throw Object.assign(new Error(lines.join('\n')), { name: code });
}

/** `reason` goes into the history. */
export function order<T>(path: string, body: object, reason = ''): Promise<Answer<T>> {
  const more = {
    'content-type': 'application/json',
    'x-holdfast-reason': encodeURIComponent(reason),
  };
  const headers = { ...authorization(), ...more };
  const signal = AbortSignal.timeout(LIMIT_MS.order);
  return ask(path, { method: 'POST', headers, signal, body: JSON.stringify(body) });
}

export async function signIn(credentials: object): Promise<void> {
  localStorage.setItem(SESSION, (await order<string>('/sign-in', credentials)).data);
}

export async function signOut(): Promise<void> {
  await order('/sign-out', {}).finally(() => localStorage.removeItem(SESSION));
}

/** Calls `changed` whenever events arrive, until the stream ends. `EventSource` could not send the session. */
export async function follow(changed: () => void, signal: AbortSignal): Promise<void> {
  const { body } = await fetch('/v1/events', { headers: authorization(), signal });
  await body?.pipeTo(new WritableStream({ write: changed }));
}
