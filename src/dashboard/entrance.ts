/**
 * Decides who may use the dashboard. A browser trades a link's token or a password for a session, and then sends
 * the session in the header `Authorization`.
 *
 * A session is no cookie. A browser would send a cookie to every port of the node, and so to the applications there.
 * It would also add a cookie to requests that other pages forge.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { HoldfastError } from '../lib/error.ts';
import { checked } from '../operator/server/http.ts';
import { GuessLimit } from './guess-limit.ts';
import { ALL, type Role, type User } from './page/roles.ts';
import { isPassword, isSame, PASSWORD_LENGTH, randomSecret } from './password.ts';
import type { Account } from './settings.ts';

export type Entrance = {
  /** Returns a new session, or throws. `source` is the client's address. */
  signIn(body: unknown, source: string): Promise<string>;
  /** Returns the current rights. Throws if the session is unknown or has ended. */
  userOf(session: string): User;
  signOut(session: string): void;
};

/** For 127.0.0.1. The token works only once, because all users can read it in the browser's arguments. */
export class LinkEntrance implements Entrance {
  readonly token = randomSecret();
  readonly #user: User;
  #session = randomSecret();
  #isUsed = false;

  constructor(name: string, role: Role) {
    this.#user = { name, look: [], move: [], define: [], [role]: [ALL] };
  }

  async signIn(body: unknown): Promise<string> {
    const { token } = checked(z.strictObject({ token: z.string() }), body, 'body');
    if (this.#isUsed || !isSame(token, this.token)) throw new HoldfastError('DASHBOARD_LINK');
    this.#isUsed = true;
    return this.#session;
  }

  /** The daemon still limits the rights to those of the operator's uid. */
  userOf(session: string): User {
    if (!isSame(session, this.#session)) throw new HoldfastError('DASHBOARD_LINK');
    return this.#user;
  }

  signOut(): void {
    this.#session = randomSecret();
  }
}

const SESSION_MS = 12 * 3_600_000;
const SESSIONS_PER_ACCOUNT = 16;
const credentials = z.strictObject({
  name: z.string().max(64),
  password: z.string().max(PASSWORD_LENGTH.most),
});

type Options = Readonly<{ accounts(): readonly Account[]; now(): number; log(line: string): void }>;

/** For the network. A session ends after twelve hours, and when its account is removed or gets a new password. */
export class AccountEntrance implements Entrance {
  readonly #options: Options;
  readonly #guesses = new GuessLimit();
  /** Oldest first. The key is a digest, so the time of a lookup reveals nothing. */
  readonly #sessions = new Map<string, { account: Account; untilMs: number }>();

  constructor(options: Options) {
    this.#options = options;
  }

  async signIn(body: unknown, source: string): Promise<string> {
    const { accounts, now, log } = this.#options;
    const { name, password } = checked(credentials, body, 'body');
    const account = accounts().find((candidate) => candidate.name === name);
    const attempt = { name, source, atMs: now() };
    const isRight = await this.#guesses.run(attempt, () => isPassword(password, account?.password));
    // An unknown name may be a password that was typed into the wrong field.
    log(
      `sign-in ${isRight ? 'accepted' : 'refused'} for ${account?.name ?? 'an unknown name'} from ${source}`,
    );
    if (!isRight || account === undefined) throw new HoldfastError('SIGN_IN_REFUSED');
    const session = randomSecret();
    this.#sessions.set(hash('sha256', session), { account, untilMs: now() + SESSION_MS });
    const own = [...this.#sessions].filter(([, candidate]) => candidate.account.name === name);
    for (const [key] of own.slice(0, -SESSIONS_PER_ACCOUNT)) this.#sessions.delete(key);
    return session;
  }

  userOf(session: string): User {
    const { accounts, now } = this.#options;
    const known = this.#sessions.get(hash('sha256', session));
    if (known !== undefined && now() < known.untilMs) {
      for (const { password, ...user } of accounts()) {
        if (user.name === known.account.name && password === known.account.password) return user;
      }
    }
    throw new HoldfastError('SIGN_IN_NEEDED');
  }

  signOut(session: string): void {
    this.#sessions.delete(hash('sha256', session));
  }
}
