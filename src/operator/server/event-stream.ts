/**
 * Sends server-sent events (WHATWG HTML §9.2) to one client. The queue of a slow client is bounded: the oldest
 * events are dropped, and the client learns how many.
 *
 * A history entry carries its log index as `id`, which is the same on every node. So a client can resume on any
 * node with `Last-Event-ID`, and gets each entry exactly once. Other events are not repeated.
 */
import type { ServerResponse } from 'node:http';
import { HISTORY_LIMIT, type HistoryEntry } from '../../cluster/state.ts';
import type { ClusterEvent, WatchedEvent } from '../api/operator.ts';
import type { Writer } from './disclosure.ts';

/** A regular comment keeps proxies from closing the connection, and reveals a dead client. */
const KEEP_ALIVE_MS = 10_000;

export class EventStream {
  readonly #response: ServerResponse;
  readonly #write: Writer;
  readonly #maxWaiting: number;
  readonly #waiting: string[] = [];
  /** The events that arrive between `hold` and `resume`; otherwise null. */
  #held: ClusterEvent[] | null = null;
  #lastIndex = 0;
  #lost = 0;
  #keepAlive: NodeJS.Timeout | undefined;

  constructor(response: ServerResponse, write: Writer, maxWaiting: number) {
    this.#response = response;
    this.#write = write;
    this.#maxWaiting = maxWaiting;
  }

  start(ended: () => void): void {
    const response = this.#response;
    response.writeHead(200, {
      'content-type': 'text/event-stream; charset=utf-8',
      'cache-control': 'no-store',
    });
    response.write(': holdfast events\n\n');
    response.on('drain', () => this.#drain());
    response.once('close', () => {
      this.stop();
      ended();
    });
    // `close` follows every error, and cleans up.
    response.on('error', () => undefined);
    this.#keepAlive = setInterval(() => {
      if (!response.writableNeedDrain) response.write(': alive\n\n');
    }, KEEP_ALIVE_MS).unref();
  }

  /** Holds new events back until `resume` has sent the older ones. */
  hold(): void {
    this.#held = [];
  }

  /** Sends the entries after `lastIndex`, then the held events. Reports a gap if the history begins later. */
  resume(lastIndex: number, history: readonly HistoryEntry[]): void {
    const complete = history.length < HISTORY_LIMIT || (history[0]?.index ?? 0) <= lastIndex;
    this.#lastIndex = lastIndex;
    if (!complete) this.#waiting.push(this.#frame({ kind: 'lost', lost: null }));
    for (const entry of history) this.#push({ kind: 'history', entry });
    const held = this.#held ?? [];
    this.#held = null;
    for (const event of held) this.#push(event);
    this.#drain();
  }

  send(event: ClusterEvent): void {
    if (this.#held === null) this.#push(event);
    else this.#held.push(event);
    const queue = this.#held ?? this.#waiting;
    if (queue.length > this.#maxWaiting) {
      queue.shift();
      this.#lost += 1;
    }
    this.#drain();
  }

  stop(): void {
    clearInterval(this.#keepAlive);
    this.#response.end();
  }

  #push(event: ClusterEvent): void {
    if (event.kind === 'history') {
      if (event.entry.index <= this.#lastIndex) return;
      this.#lastIndex = event.entry.index;
    }
    this.#waiting.push(this.#frame(event));
  }

  #frame(event: WatchedEvent): string {
    const id = event.kind === 'history' ? `id: ${event.entry.index}\n` : '';
    return `${id}event: ${event.kind}\ndata: ${this.#write(event)}\n\n`;
  }

  #drain(): void {
    const response = this.#response;
    while (!response.writableNeedDrain && !response.writableEnded && this.#waiting.length > 0) {
      if (this.#lost > 0) {
        response.write(this.#frame({ kind: 'lost', lost: this.#lost }));
        this.#lost = 0;
        continue;
      }
      response.write(this.#waiting.shift() ?? '');
    }
  }
}
