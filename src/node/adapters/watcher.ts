/**
 * Watches the resources that run here. An agent reports some failures at once, and the watcher calls its
 * monitor at intervals for the rest. `resources/patience.ts` judges the answers.
 *
 * The watcher reports a broken resource once, and repairs nothing.
 */
import { WITHDRAWN } from '../../lib/clock.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { seededRandom } from '../../lib/random.ts';
import type { Outcome } from '../../resources/agent.ts';
import { CALM, judge, type Patience } from '../../resources/patience.ts';
import type { Output } from '../effects.ts';
import type { OfKind } from '../events.ts';
import type { Ports } from '../world.ts';
import { callAgent } from './call-agent.ts';

type WatcherPorts = Pick<Ports, 'clock' | 'agents' | 'isLoaded' | 'post'>;

type Watch = OfKind<Output, 'watch'> & {
  readonly stop: AbortController;
  patience: Patience;
  /** The last complaint of the monitor. Null: the resource is well. */
  degraded: Outcome | null;
};

/** Jitter shortens an interval by up to this share, so that the monitors do not all run at once. */
const JITTER = 0.2;
const JITTER_STEPS = 1_000;
/** A timeout that fires this late shows that the daemon itself was starved. */
const LATE_MS: Millis = 200;

export class Watcher {
  readonly #ports: WatcherPorts;
  readonly #watches = new Map<string, Watch>();
  readonly #random = seededRandom(1);

  constructor(ports: WatcherPorts) {
    this.#ports = ports;
  }

  watch(output: OfKind<Output, 'watch'>): void {
    const { definition, context } = output;
    this.unwatch(context.group, definition.name);
    const agent = this.#ports.agents.get(definition.type);
    if (agent === undefined) return;
    const watch: Watch = { ...output, stop: new AbortController(), patience: CALM, degraded: null };
    this.#watches.set(keyOf(context.group, definition.name), watch);
    const { signal } = watch.stop;
    agent.watch(definition, { ...context, signal }, (news) => this.#judge(watch, news, false));
    // `unwatch` also ends the loop with an error, and `#reportBroken` ignores that one.
    this.#poll(watch).catch((error) => this.#reportBroken(watch, 'INTERNAL', String(error)));
  }

  unwatch(group: GroupId, resource: string): void {
    const key = keyOf(group, resource);
    this.#watches.get(key)?.stop.abort(WITHDRAWN);
    this.#watches.delete(key);
  }

  /** The last complaint about a running resource. Null: it is well, or not watched. */
  degraded(group: GroupId, resource: string): Outcome | null {
    return this.#watches.get(keyOf(group, resource))?.degraded ?? null;
  }

  stop(): void {
    for (const { stop } of this.#watches.values()) stop.abort(WITHDRAWN);
    this.#watches.clear();
  }

  async #poll(watch: Watch): Promise<void> {
    const { clock, isLoaded } = this.#ports;
    const { definition, context, stop } = watch;
    const { monitorIntervalMs, monitorTimeoutMs } = definition;
    let askedMs = clock.now();
    while (!stop.signal.aborted) {
      const share = 1 - (JITTER * this.#random.below(JITTER_STEPS)) / JITTER_STEPS;
      // A monitor that gave no answer is called again as soon as its timeout is over.
      const leftMs = Math.max(0, askedMs + monitorTimeoutMs - clock.now());
      const pauseMs = watch.patience.silences === 0 ? monitorIntervalMs * share : leftMs;
      askedMs = clock.now() + pauseMs;
      await clock.after(pauseMs, stop.signal);
      const outcome = await callAgent(this.#ports, {
        type: definition.type,
        timeoutMs: monitorTimeoutMs,
        outer: stop.signal,
        work: (agent, signal) => agent.monitor(definition, { ...context, signal }),
      });
      const lateMs = clock.now() - askedMs - monitorTimeoutMs;
      const isExcused = outcome.status !== 0 && (lateMs > LATE_MS || isLoaded?.() === true);
      this.#judge(watch, outcome, isExcused);
    }
  }

  #judge(watch: Watch, outcome: Outcome, isLoaded: boolean): void {
    const { patience, verdict } = judge(watch.patience, outcome, isLoaded);
    watch.patience = patience;
    if (verdict === 'broken') {
      const often = patience.silences > 1 ? `, ${patience.silences} times in a row` : '';
      this.#reportBroken(watch, outcome.code ?? 'NOT_RUNNING', `${outcome.detail}${often}`);
    } else if (verdict !== 'ask-again') {
      this.#reportHealth(watch, verdict === 'degraded' ? outcome : null);
    }
  }

  #reportHealth(watch: Watch, outcome: Outcome | null): void {
    const { degraded: before, definition, stop } = watch;
    if (stop.signal.aborted) return;
    watch.degraded = outcome;
    if (before?.code === outcome?.code && before?.detail === outcome?.detail) return;
    const { group, epoch } = watch.context;
    const resource = definition.name;
    const code = outcome === null ? null : String(outcome.code ?? outcome.status);
    const detail = outcome === null ? resource : `${resource}: ${code} ${outcome.detail}`;
    this.#ports.post({ kind: 'health', group, epoch, resource, code, detail });
  }

  #reportBroken({ definition, context, stop }: Watch, code: string, detail: string): void {
    if (stop.signal.aborted) return;
    stop.abort(WITHDRAWN);
    const { group, epoch } = context;
    this.#ports.post({ kind: 'broken', group, epoch, resource: definition.name, code, detail });
  }
}

function keyOf(group: GroupId, resource: string): string {
  return `${group}/${resource}`;
}
