/**
 * Keeps a dead name server from failing probes and from filling the thread pool.
 *
 * getaddrinfo(3) holds a thread for ten seconds or more if no server answers. So all callers that ask for one name
 * share one lookup. While that lookup is late, or if it fails for now, they get the name's last answer.
 * This is no cache: a name service that answers is asked each time.
 *
 * Reference: RFC 8767 (serving stale data); resolv.conf(5), `timeout` and `attempts`.
 */
import dns from 'node:dns';
import { isIP } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../deadline.ts';
import { inShare } from '../thread-pool.ts';

/** The arguments of the callback of `dns.lookup`. */
export type Answer = readonly [error: NodeJS.ErrnoException | null, ...found: unknown[]];

const LATE_MS: Millis = 100;
const MOST_NAMES = 4_096;

export class NameLookup {
  readonly #clock: Clock;
  readonly #running = new Map<string, Promise<Answer>>();
  readonly #last = new Map<string, Answer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `question` stands for the name and the options of `lookUp`. */
  ask(question: string, lookUp: () => Promise<Answer>): Promise<Answer> {
    const answer = this.#running.get(question) ?? this.#begin(question, lookUp);
    this.#running.set(question, answer);
    return answer;
  }

  #begin(question: string, lookUp: () => Promise<Answer>): Promise<Answer> {
    const last = this.#last.get(question);
    const fresh = inShare('names', lookUp)
      .finally(() => this.#running.delete(question))
      .then((answer) => {
        const [error] = answer;
        if (error?.code === 'EAI_AGAIN') return last ?? answer;
        this.#last.delete(question);
        if (error === null && this.#last.size < MOST_NAMES) this.#last.set(question, answer);
        return answer;
      });
    if (last === undefined) return fresh;
    const clock = this.#clock;
    return withDeadline({ clock, timeoutMs: LATE_MS, work: () => fresh, late: () => last });
  }
}

/** The address at which a program would listen. Null: the name is not known. */
export function resolveHost(host: string): Promise<string | null> {
  return new Promise((resolve) =>
    dns.lookup(host, (error, found) => resolve(error ? null : found)),
  );
}

/** Replaces `dns.lookup` in this process. Node's sockets, `http` and `fetch` all use it, also in libraries. */
export function shareNameLookups(clock: Clock): void {
  const names = new NameLookup(clock);
  dns.lookup = new Proxy(dns.lookup, {
    apply: (lookup, _, all: unknown[]) => {
      const [question, callback] = [all.slice(0, -1), all.at(-1)];
      if (isIP(String(all[0])) !== 0 || typeof callback !== 'function')
        return Reflect.apply(lookup, dns, all);
      const lookUp = () =>
        new Promise<Answer>((resolve) => {
          Reflect.apply(lookup, dns, [...question, (...answer: Answer) => resolve(answer)]);
        });
      names.ask(JSON.stringify(question), lookUp).then(
        (answer) => callback(...answer),
        (error: unknown) => callback(error),
      );
    },
  });
}
