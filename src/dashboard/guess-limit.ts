/**
 * Limits the guessing of passwords, for each address and for each name. An address from which the account has
 * signed in since this process started has only its own limit.
 *
 * After ten failures in all, a network gets one check at a time, and must wait after its third failure. So a flood
 * uses up neither the queue nor the guesses of a name, unless it comes from many networks.
 *
 * One check runs at a time. That bounds the CPU time, the memory, and the list of failures.
 */
import { HoldfastError } from '../lib/error.ts';

const WINDOW_MS = 5 * 60_000;
const MOST = {
  perSource: 10,
  inPeace: 10,
  perNetwork: 3,
  perName: 70,
  waiting: 16,
  familiar: 1_024,
};

type Attempt = Readonly<{ name: string; source: string; atMs: number }>;

export class GuessLimit {
  /** An attempt counts as failed until it succeeds, so parallel attempts gain nothing. */
  #failed: readonly Attempt[] = [];
  #familiar: readonly string[] = [];
  readonly #waiting = new Set<Attempt>();
  #turn: Promise<unknown> = Promise.resolve();

  /** @throws {HoldfastError} TOO_MANY_REQUESTS, without calling `check` */
  async run(attempt: Attempt, check: () => Promise<boolean>): Promise<boolean> {
    const recent = this.#failed.filter(({ atMs }) => attempt.atMs - atMs < WINDOW_MS);
    const count = (key: keyof Attempt) =>
      recent.filter((other) => other[key] === attempt[key]).length;
    const pair = `${attempt.source} ${attempt.name}`;
    const network = networkOf(attempt.source);
    const isNear = ({ source }: Attempt) => networkOf(source) === network;
    const hadItsShare =
      recent.filter(isNear).length >= MOST.perNetwork || [...this.#waiting].some(isNear);
    const floods = recent.length >= MOST.inPeace && hadItsShare;
    const isCrowded = floods || count('name') >= MOST.perName || this.#waiting.size >= MOST.waiting;
    if (count('source') >= MOST.perSource || (isCrowded && !this.#familiar.includes(pair))) {
      throw new HoldfastError('TOO_MANY_REQUESTS');
    }
    this.#failed = [...recent, attempt];
    this.#waiting.add(attempt);
    const result = this.#turn.then(check, check).finally(() => this.#waiting.delete(attempt));
    this.#turn = result;
    if (!(await result)) return false;
    this.#failed = this.#failed.filter((other) => other !== attempt);
    this.#familiar = [...new Set([pair, ...this.#familiar])].slice(0, MOST.familiar);
    return true;
  }
}

/** An IPv4 address, or an IPv6 /48: one attacker easily has all of that. */
function networkOf(source: string): string {
  return source.split(':', 3).join();
}
