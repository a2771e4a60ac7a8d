/**
 * The daemon as an operator sees it: the port `Daemon`, joined from one function for each operation.
 *
 * The questions are in `status/`, and the orders in `orders/`. Each function is exported under the name of its
 * operation, and the compiler reports an operation that has none.
 */

import { recordOf } from '../cluster/outages/records.ts';
import type { News } from '../daemon/effects.ts';
import type { Runtime } from '../daemon/runtime.ts';
import type { ClusterEvent, ClusterStatus, Daemon } from './api/operator.ts';
import { type OperatorContext, stateOf } from './context.ts';
import type { Metrics } from './metrics/metrics.ts';
import * as apply from './orders/apply.ts';
import { afterFounding } from './orders/founding.ts';
import * as groups from './orders/groups.ts';
import * as grow from './orders/grow.ts';
import * as leases from './orders/leases.ts';
import * as members from './orders/members.ts';
import * as mirrors from './orders/mirrors.ts';
import * as modes from './orders/modes.ts';
import * as derived from './status/derived-questions.ts';
import { eventsOf } from './status/observe.ts';
import * as questions from './status/questions.ts';
import { SharedAnswers } from './status/shared-answers.ts';
import { clusterStatus } from './status/status.ts';
import { statusAbout } from './status/status-about.ts';

export type OperatorViewOptions = Pick<OperatorContext, 'version' | 'issueToken'> & {
  readonly metrics: Metrics;
};

export type OperatorView = Daemon & {
  /** The status as this node sees it now. It asks no majority. */
  ownStatus(): ClusterStatus;
  /** Passes news of the driver on to the subscribers. */
  publish(news: News): void;
};

const ORDERS = { ...apply, ...groups, ...grow, ...leases, ...members, ...mirrors, ...modes };

export function createOperatorView(
  runtime: Runtime,
  { metrics, version, issueToken }: OperatorViewOptions,
): OperatorView {
  const sharedAnswers = new SharedAnswers();
  const context: OperatorContext = { runtime, version, issueToken, sharedAnswers };
  const direct = bound(context, questions);
  const { whyTimeouts, ...immediate } = bound(
    { ...direct, ...bound(context, { statusAbout }) },
    derived,
  );
  const listeners = new Set<(event: ClusterEvent) => void>();
  return {
    ...direct,
    ...immediate,
    ...afterFounding(runtime, { ...bound(context, ORDERS), whyTimeouts }),
    ownStatus: () => clusterStatus(runtime, version),
    metrics: () =>
      sharedAnswers.get('metrics', () =>
        metrics.text(
          clusterStatus(runtime, version),
          runtime.driver.replica.appliedIndex,
          (group) => recordOf(stateOf(runtime), group)?.totals,
        ),
      ),
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    publish(news) {
      for (const event of eventsOf(news)) {
        const dated = event.kind === 'history' ? event : { ...event, atMs: runtime.world.wallMs() };
        for (const listener of listeners) listener(dated);
      }
    },
  };
}

type Bound<Functions> = {
  [Name in keyof Functions]: Functions[Name] extends (
    first: never,
    ...rest: infer Rest
  ) => infer Result
    ? (...rest: Rest) => Result
    : never;
};

/** Gives each of the functions its first argument. */
function bound<
  First,
  Functions extends Record<string, (first: First, ...rest: never[]) => unknown>,
>(first: First, functions: Functions): Bound<Functions> {
  const entries = Object.entries(functions).map(([name, run]) => [name, run.bind(null, first)]);
  return Object.fromEntries(entries) as Bound<Functions>;
}
