/**
 * Follows each accepted order to its end, with the goals of the command line, and remembers the result.
 *
 * The server waits, and not the page. So a closed dialog or a reload neither cancels an order nor loses its result.
 */
import { setTimeout } from 'node:timers/promises';
import { detailOf, HoldfastError, hasCode } from '../lib/error.ts';
import type { Answer, ClusterStatus } from '../operator/api/operator.ts';
import { awaitResult } from '../operator/results/await-result.ts';
import type { Goal } from '../operator/results/goals.ts';
import type { OrderState } from './page/order-state.ts';

/** `steadyMs`: how long the goal must hold. @throws {HoldfastError} as `awaitResult` */
export type Reach = (goal: Goal, steadyMs?: number) => Promise<readonly string[]>;

export type Order = Readonly<{
  id: string;
  account: string;
  /** The group for which the account needs the role `move` to read the result, or `ALL`. */
  scope: string;
  /** The part of the status that the account may see. */
  status(): Promise<Answer<ClusterStatus>>;
  /** Resolves with the lines of the result. */
  finish(reach: Reach): Promise<readonly string[]>;
  /** Adds to the result. `failure` is null after a success. */
  remarks?(failure: string | null): Promise<Pick<OrderState, 'mistakes' | 'revision'>>;
}>;

type Followed = { readonly order: Order; readonly ending: AbortController; state: OrderState };

const KEPT_PER_ACCOUNT = 64;
const FOLLOW_MS = 3_600_000;
const RETRY_MS = 1_000;

export class FollowedOrders {
  /** Oldest first. */
  readonly #all = new Set<Followed>();

  follow(order: Order): void {
    const own = this.#of(order.account);
    const oldest = own.find(({ state }) => state.state !== 'waiting') ?? own[0];
    if (oldest !== undefined && own.length >= KEPT_PER_ACCOUNT) this.#drop(oldest);
    const text = 'The cluster has accepted the command.';
    const state = { id: order.id, state: 'waiting', text } as const;
    const followed: Followed = { order, ending: new AbortController(), state };
    this.#all.add(followed);
    void resultOf(followed).then((result) => {
      followed.state = result;
    });
  }

  statesOf(account: string, mayRead: (scope: string) => boolean): readonly OrderState[] {
    return this.#of(account).flatMap(({ order, state }) => (mayRead(order.scope) ? state : []));
  }

  stop(): void {
    for (const followed of this.#all) this.#drop(followed);
  }

  #of(account: string): readonly Followed[] {
    return [...this.#all].filter(({ order }) => order.account === account);
  }

  #drop(followed: Followed): void {
    followed.ending.abort();
    this.#all.delete(followed);
  }
}

/** Never rejects. */
async function resultOf(followed: Followed): Promise<OrderState> {
  const { order } = followed;
  const result = await order
    .finish(reachFor(followed))
    .then((lines) => ({ state: 'done', text: lines.join('\n') }) as const, failureOf);
  // The result stands without the remarks, for which the daemon must answer once more.
  const remarks = await order
    .remarks?.(result.state === 'done' ? null : result.text)
    .catch(() => undefined);
  return { id: order.id, ...result, text: result.text.replaceAll('\n    ', '\n'), ...remarks };
}

function failureOf(error: unknown): Pick<OrderState, 'state' | 'text'> {
  if (hasCode(error, 'WAIT_TIMED_OUT')) {
    const lines = ['The command has not ended within an hour.', error.context['detail']];
    return { state: 'unknown', text: lines.filter(Boolean).join('\n') };
  }
  const isPlain = hasCode(error, 'RESULT_NOT_REACHED', 'COMMAND_OVERTAKEN');
  if (isPlain || !(error instanceof HoldfastError))
    return { state: 'failed', text: detailOf(error) };
  const { code, cause, remedy } = error.toProblem();
  const lines = [`${cause} (${code})`, error.context['detail'], remedy];
  return { state: 'failed', text: lines.filter(Boolean).join('\n') };
}

function reachFor(followed: Followed): Reach {
  const { order, ending } = followed;
  const clock = {
    now: () => performance.now(),
    after: (delayMs: number) => setTimeout(delayMs, undefined, { signal: ending.signal }),
  };
  const endMs = clock.now() + FOLLOW_MS;
  const progress = (text: string): void => {
    followed.state = { ...followed.state, text };
  };
  // A daemon that is down, or has no majority, knows nothing of the result. It may come back.
  const currentStatus = async (): Promise<Answer<ClusterStatus>> => {
    const step = followed.state.text;
    while (clock.now() < endMs) {
      const answer = await order.status().catch(() => null);
      if (answer !== null && !answer.stale) {
        progress(step);
        return answer;
      }
      const cause = answer === null ? 'does not answer' : 'cannot reach a majority';
      progress(`The result is not known yet, because the daemon ${cause}.`);
      await clock.after(RETRY_MS);
    }
    throw new HoldfastError('WAIT_TIMED_OUT', { detail: followed.state.text });
  };
  const waiter = { client: { call: currentStatus }, clock, progress };
  return (goal, steadyMs) =>
    awaitResult(waiter, { wait: true, timeout: endMs - clock.now() }, goal, steadyMs);
}
