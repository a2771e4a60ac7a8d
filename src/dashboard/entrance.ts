/**
 * Decides who may use the dashboard. It has the rights of the operator who started it, yet every user and every web
 * page on this machine can reach 127.0.0.1. Three rules protect it:
 *
 * - Only the first browser that follows the link gets in. All users can read the link in that browser's arguments,
 *   so later requests need a cookie with another secret.
 * - The host must be 127.0.0.1 or localhost. This stops DNS rebinding.
 * - The `Origin` of an order must be the page itself. This stops orders from other pages.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

export type Entry =
  | { readonly kind: 'welcome' }
  /** The link was followed: the cookie is set, and the token leaves the address line. */
  | { readonly kind: 'first'; readonly cookie: string }
  | { readonly kind: 'refused'; readonly why: 'host' | 'token' | 'used' | 'origin' };

const SECRET_BYTES = 24;

export class Entrance {
  readonly #token = randomSecret();
  readonly #session = randomSecret();
  readonly #port: number;
  #isFollowed = false;

  constructor(port: number) {
    this.#port = port;
  }

  /** What the browser is given. */
  get link(): string {
    return `http://127.0.0.1:${this.#port}/?token=${this.#token}`;
  }

  judge(method: string, url: URL, headers: IncomingHttpHeaders): Entry {
    const hosts = [`127.0.0.1:${this.#port}`, `localhost:${this.#port}`];
    if (!hosts.includes(headers.host ?? '')) return { kind: 'refused', why: 'host' };
    const isKnown = isSame(this.#cookieIn(headers), this.#session);
    const given = url.searchParams.get('token');
    if (given !== null && method === 'GET') {
      if (!isSame(given, this.#token)) return { kind: 'refused', why: 'token' };
      if (this.#isFollowed && !isKnown) return { kind: 'refused', why: 'used' };
      this.#isFollowed = true;
      const cookie = `${this.#cookieName}=${this.#session}; HttpOnly; SameSite=Strict; Path=/`;
      return { kind: 'first', cookie };
    }
    if (!isKnown) return { kind: 'refused', why: 'token' };
    const own = hosts.map((host) => `http://${host}`);
    if (method !== 'GET' && !own.includes(headers.origin ?? '')) {
      return { kind: 'refused', why: 'origin' };
    }
    return { kind: 'welcome' };
  }

  /** Cookies know no ports: two pages of one machine must not overwrite each other's. */
  get #cookieName(): string {
    return `holdfast-${this.#port}`;
  }

  #cookieIn({ cookie = '' }: IncomingHttpHeaders): string {
    const pairs = cookie.split(';').map((pair) => pair.trim().split('='));
    return pairs.find(([name]) => name === this.#cookieName)?.[1] ?? '';
  }
}

function randomSecret(): string {
  return randomBytes(SECRET_BYTES).toString('base64url');
}

function isSame(given: string, secret: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(secret)];
  return a.length === b.length && timingSafeEqual(a, b);
}
