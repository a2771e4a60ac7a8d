/**
 * Keeps a silent, slow or failing name server from ending a healthy service, and from filling the thread pool.
 *
 * getaddrinfo(3) holds a thread for ten seconds or more if no server answers. So all callers that ask for one name
 * share one lookup. While that lookup is late, or if it fails for now, they get the name's last addresses. If there
 * are none, they get EAI_AGAIN long before their own timeout would blame the host. The late answer serves the next
 * call. This is no cache: a name service that answers is asked each time.
 *
 * The names of members and of the witness are *kept*: their addresses outlast the process, and any failure. With
 * `myhostname` after `dns` in nsswitch.conf(5), a silent server looks like a name that does not exist. An outdated
 * address does no harm, because a member proves its key.
 *
 * Reference: RFC 8767 (serving stale data); resolv.conf(5), `timeout` and `attempts`.
 */
import dns from 'node:dns';
import { isIP } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../deadline.ts';
import { inShare } from '../thread-pool.ts';

/** At least one IP address, or an error with the `code` that `dns.lookup` gives. */
export type Answer = readonly string[] | NodeJS.ErrnoException;
export type KnownAddresses = Readonly<Record<string, readonly string[]>>;

export type AddressStore = {
  /** What an earlier process has saved. */
  readonly found: KnownAddresses;
  /** Called after each answer for a kept name, with all of them. */
  readonly save: (known: KnownAddresses) => void;
};

const LATE_MS: Millis = 100;
/** Without a last address, a longer wait may still bring one. */
const LATE_WITHOUT_ADDRESS_MS: Millis = 500;
const MOST_NAMES = 4_096;

export class NameLookup {
  readonly #clock: Clock;
  readonly #lookUp: (name: string) => Promise<Answer>;
  readonly #running = new Map<string, Promise<Answer>>();
  readonly #last = new Map<string, readonly string[]>();
  #keeping: { readonly store: AddressStore; readonly names: () => readonly string[] } | null = null;
  #kept: KnownAddresses = {};

  constructor(clock: Clock, lookUp: (name: string) => Promise<Answer>) {
    this.#clock = clock;
    this.#lookUp = lookUp;
  }

  /** `names` may change, as members come and go. */
  keep(store: AddressStore, names: () => readonly string[]): void {
    this.#keeping = { store, names };
    this.#kept = store.found;
    for (const [name, addresses] of Object.entries(store.found))
      this.#last.getOrInsert(name, addresses);
  }

  ask(name: string): Promise<Answer> {
    return this.#running.getOrInsertComputed(name.toLowerCase(), (key) => this.#begin(key));
  }

  #begin(name: string): Promise<Answer> {
    const last = this.#last.get(name);
    const fresh = inShare('names', () => this.#lookUp(name))
      .finally(() => this.#running.delete(name))
      .then((answer) => this.#note(name, answer));
    return withDeadline({
      clock: this.#clock,
      timeoutMs: last === undefined ? LATE_WITHOUT_ADDRESS_MS : LATE_MS,
      forgivesStall: true,
      work: () => fresh,
      late: () => last ?? lookupError('EAI_AGAIN', name),
    });
  }

  #note(name: string, answer: Answer): Answer {
    const last = this.#last.get(name);
    const isKept = this.#keeping?.names().some((kept) => kept.toLowerCase() === name) === true;
    if (answer instanceof Error) {
      if (isKept || answer.code === 'EAI_AGAIN') return last ?? answer;
      this.#last.delete(name);
      return answer;
    }
    if (!isKept) {
      if (last !== undefined || this.#last.size < MOST_NAMES) this.#last.set(name, answer);
      return answer;
    }
    // A node listens at its first address. It must not move because a server rotates its answers.
    const stillValid = (last ?? []).filter((address) => answer.includes(address));
    const addresses = [...new Set([...stillValid, ...answer])];
    this.#last.set(name, addresses);
    this.#kept = { ...this.#kept, [name]: addresses };
    this.#keeping?.store.save(this.#kept);
    return addresses;
  }
}

function lookupError(code: string, hostname: string): NodeJS.ErrnoException {
  const syscall = 'getaddrinfo';
  return Object.assign(new Error(`${syscall} ${code} ${hostname}`), { code, syscall, hostname });
}

/** The address at which a program would listen. Null: the name is not known. */
export function resolveHost(host: string): Promise<string | null> {
  return new Promise((resolve) =>
    dns.lookup(host, (error, found) => resolve(error ? null : found)),
  );
}

/** The arguments for the callback of `dns.lookup`, as these options of it ask for them. */
export function callbackArguments(name: string, options: unknown, answer: Answer): unknown[] {
  if (answer instanceof Error) return [answer];
  const { family = 0, all = false }: dns.LookupOptions =
    typeof options === 'number' ? { family: options } : (options ?? {});
  const wanted = Number(String(family).replace('IPv', ''));
  const found = answer
    .map((address) => ({ address, family: isIP(address) }))
    .filter((each) => wanted === 0 || each.family === wanted);
  const [first] = found;
  if (first === undefined) return [lookupError('ENOTFOUND', name)];
  return all ? [null, found] : [null, first.address, first.family];
}

/** Replaces `dns.lookup` in this process. Node's sockets, `http` and `fetch` all use it, also in libraries. */
export function shareNameLookups(clock: Clock): NameLookup {
  const { lookup } = dns;
  const lookUp = (name: string) =>
    new Promise<Answer>((resolve) =>
      lookup(name, { all: true }, (error, found) =>
        resolve(error ?? found.map(({ address }) => address)),
      ),
    );
  const names = new NameLookup(clock, lookUp);
  dns.lookup = new Proxy(lookup, {
    apply: (_, __, all: unknown[]) => {
      const [[name, options], callback] = [all.slice(0, -1), all.at(-1)];
      const isName = typeof name === 'string' && name !== '' && isIP(name) === 0;
      if (!isName || typeof callback !== 'function') return Reflect.apply(lookup, dns, all);
      names.ask(name).then(
        (answer) => callback(...callbackArguments(name, options, answer)),
        (error: unknown) => callback(error),
      );
    },
  });
  return names;
}
