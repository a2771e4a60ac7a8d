/**
 * Keeps the load of all browsers away from the daemon, which has heartbeats to send. They share one subscription to
 * the events, and they share each answer for a moment. Orders have a limit for each account.
 */

import { HoldfastError } from '../lib/error.ts';
import type { Client } from '../operator/api/client.ts';
import type {
  Answer,
  AnswerOf,
  ClusterEvent,
  ClusterStatus,
  InputOf,
  OperationName,
  QuestionName,
  WatchedEvent,
} from '../operator/api/operator.ts';
import type { KnownMember } from './page/other-nodes.ts';

/** `name` and `reason` go into the history. */
export type Author = Readonly<{ name: string; reason: string }>;

/** Makes a client of the operator socket. */
export type Connect = (author?: Author) => Pick<Client, 'call' | 'watch'>;

type Watcher = Readonly<{ name: string; seen(event: ClusterEvent): void; ended(): void }>;

const SHARED_MS = 250;
const PER_ACCOUNT = { ordersInMinute: 60, watchers: 16 };

export class SharedDaemon {
  readonly #connect: Connect;
  readonly #answers = new Map<string, Promise<Answer<unknown>>>();
  readonly #watchers = new Set<Watcher>();
  readonly #stop = new AbortController();
  #orders: readonly Readonly<{ name: string; atMs: number }>[] = [];
  #subscription: Promise<void> | null = null;
  #members: readonly KnownMember[];

  /** `members` are those of the node's file. They count until the daemon has answered. */
  constructor(connect: Connect, members: readonly KnownMember[] = []) {
    this.#connect = connect;
    this.#members = members;
  }

  /** The members in the last status, for a page that is loaded while the daemon is down. */
  get knownMembers(): readonly KnownMember[] {
    return this.#members;
  }

  async status(): Promise<Answer<ClusterStatus>> {
    const answer = await this.get('status', {});
    this.#members = answer.data.members.map(({ node, self, addresses }) => ({
      node,
      self,
      addresses,
    }));
    return answer;
  }

  /** A browser must not choose `input` freely, or it could avoid the sharing. */
  get<Name extends QuestionName | 'output'>(
    name: Name,
    input: InputOf<Name>,
  ): Promise<AnswerOf<Name>> {
    const key = JSON.stringify([name, input]);
    const forget = () => setTimeout(() => this.#answers.delete(key), SHARED_MS).unref();
    const answer = this.#answers.get(key) ?? this.#connect().call(name, input).finally(forget);
    this.#answers.set(key, answer);
    return answer as Promise<AnswerOf<Name>>;
  }

  async post<Name extends OperationName>(
    operation: Name,
    input: InputOf<Name>,
    author: Author,
  ): Promise<AnswerOf<Name>> {
    const atMs = performance.now();
    const recent = this.#orders.filter((order) => atMs - order.atMs < 60_000);
    const own = recent.filter(({ name }) => name === author.name);
    if (own.length >= PER_ACCOUNT.ordersInMinute) throw new HoldfastError('TOO_MANY_REQUESTS');
    this.#orders = [...recent, { name: author.name, atMs }];
    // The shared answers are older than the order, and would be mistaken for its result.
    return await this.#connect(author)
      .call(operation, input)
      .finally(() => this.#answers.clear());
  }

  /** Returns the function that removes the watcher. Calls `ended` when the daemon goes away. */
  watch(watcher: Watcher): () => void {
    const watchers = [...this.#watchers].filter(({ name }) => name === watcher.name).length;
    if (watchers >= PER_ACCOUNT.watchers)
      throw new HoldfastError('TOO_MANY_WATCHERS', { watchers });
    this.#watchers.add(watcher);
    const seen = (event: WatchedEvent): void => {
      if (event.kind !== 'lost') for (const subscriber of this.#watchers) subscriber.seen(event);
    };
    const ended = (): void => {
      this.#subscription = null;
      for (const subscriber of this.#watchers) subscriber.ended();
    };
    this.#subscription ??= this.#connect().watch(seen, this.#stop).then(ended, ended);
    return () => this.#watchers.delete(watcher);
  }

  stop(): void {
    this.#stop.abort();
  }
}
