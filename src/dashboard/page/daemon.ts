/** The page's session, its requests, and its subscription to the events. */

import type { Problem } from '../../lib/error.ts';
import type { Answer } from '../../operator/api/operator.ts';
import { forgetAllDrafts } from './drafts.ts';
import type { Mistake } from './order-state.ts';

/** Unlike a cookie, this storage belongs to one port. */
const SESSION = 'holdfast-session';
/** A node without power sends no refusal. The page must notice that soon, or it would stay green. */
const LIMIT_MS = { question: 5_000, order: 25_000 };

const authorization = () => ({ authorization: `Bearer ${localStorage.getItem(SESSION)}` });

let hasSessionEnded = false;

export const isSignedOut = (): boolean => hasSessionEnded;

/** The server has answered with a problem. `name` is its code, and the message has its cause and its remedy. */
export class Refusal extends Error {
  /** The places in the editor's text. */
  readonly mistakes: readonly Mistake[];
  /** The facts of this case that no mistake has. */
  readonly detail: string;

  constructor({ code, cause, remedy, context }: Problem) {
    const issues = (context['issues'] ?? []) as { expected: string }[];
    const facts = [context['detail'], issues[0]?.expected].filter(Boolean).join(': ');
    super([`${cause} (${code})`, facts, remedy].filter(Boolean).join('\n'));
    this.name = code;
    this.mistakes = (context['faults'] ?? []) as Mistake[];
    this.detail = this.mistakes.some(({ detail }) => detail === facts) ? '' : facts;
  }
}

/** @throws {Refusal} or a plain error if there is no answer */
export async function ask<T>(path: string, init: RequestInit = {}): Promise<Answer<T>> {
  const signal = AbortSignal.timeout(LIMIT_MS.question);
  const response = await fetch(path, { headers: authorization(), signal, ...init }).catch(() => {
    throw new Error('The dashboard does not answer.\nTry the dashboard of another node.');
  });
  if (response.ok) return await response.json();
  hasSessionEnded ||= response.status === 401;
  throw new Refusal(await response.json());
}

/** `reason` goes into the history. The server lists the result under `id`. */
export function order<T>(path: string, body: object, reason = '', id = ''): Promise<Answer<T>> {
  const more = {
    'content-type': 'application/json',
    'x-holdfast-reason': encodeURIComponent(reason),
    'x-holdfast-order': id,
  };
  const headers = { ...authorization(), ...more };
  const signal = AbortSignal.timeout(LIMIT_MS.order);
  return ask(path, { method: 'POST', headers, signal, body: JSON.stringify(body) });
}

export async function signIn(credentials: object): Promise<void> {
  localStorage.setItem(SESSION, (await order<string>('/sign-in', credentials)).data);
}

export async function signOut(): Promise<void> {
  forgetAllDrafts();
  await order('/sign-out', {}).finally(() => localStorage.removeItem(SESSION));
}

/** Calls `changed` whenever events arrive, until the stream ends. `EventSource` could not send the session. */
export async function follow(changed: () => void, signal: AbortSignal): Promise<void> {
  const { body } = await fetch('/v1/events', { headers: authorization(), signal });
  await body?.pipeTo(new WritableStream({ write: changed }));
}
