/**
 * Watches the resources that run here. An agent reports a proof at once, and the watcher calls its monitor at
 * intervals for the rest. `resources/verdict.ts` judges the answers.
 *
 * An application that waits for its disk looks like one that hangs, and its probe may notice that first. So after a
 * failed probe, the watcher asks the group's storage. The failure counts only if the storage answers, has not been
 * stalled lately, and is not full (`free-space.ts`).
 *
 * The watcher reports a broken resource once, and repairs nothing.
 */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { groupsBeside } from '../../../cluster/policy.ts';
import { groupOf } from '../../../cluster/queries.ts';
import { type Clock, SLOT_MS, WITHDRAWN } from '../../../lib/clock.ts';
import type { GroupId, Millis } from '../../../lib/ids.ts';
import { seededRandom } from '../../../lib/random.ts';
import type { Outcome } from '../../../resources/agent.ts';
import { classOf } from '../../../resources/manifests.ts';
import {
  BETWEEN_TRIES_MS,
  DEGRADED,
  isProof,
  isStorage,
  type Judgement,
  judge,
} from '../../../resources/verdict.ts';
import type { GroupContext, Output } from '../../effects.ts';
import type { OfKind, OwnershipEvent } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { callAgent, cleaned } from './call-agent.ts';
import { blamedOn, type Failure, filesystemsBelow, whatIsFull } from './free-space.ts';
import { StorageClock } from './storage-clock.ts';

type WatcherPorts = Pick<Ports, 'clock' | 'agents' | 'post'> &
  Partial<Pick<Ports, 'node' | 'dataRecords'>>;

type Watch = OfKind<Output, 'watch'> & {
  readonly stop: AbortController;
  /** Its `trial` lasts: the probe has not succeeded yet. */
  isUnproven: boolean;
  /** Ends the pause before the next question. */
  pause: AbortController;
  /** Each is called when the monitor has answered a question that began later, or when the watch ends. */
  readonly waiting: (() => void)[];
  judgement: Judgement;
  /** When the monitor last found that the resource works, or the watch began. */
  wellMs: Millis;
  /** When the last stall ended. Infinity: it lasts. */
  stalledUntilMs: Millis;
  /** The last complaint of the monitor. Null: the resource is well. */
  degraded: Outcome | null;
  /** The last estimate that the monitor gave. */
  recoveryMs: Millis | null;
  /** From the last answer of the monitor. */
  pendingRestart?: string | undefined;
  /** All storage of a group shares one. Null: the resource is no storage. */
  readonly storageClock: StorageClock | null;
};

/** `isPeriodic`: no news has prompted it. */
type Question = { readonly askedMs: Millis; readonly isPeriodic: boolean };

/** Jitter shortens an interval by up to this share, so that the monitors do not all run at once. */
const JITTER = 0.2;
/** After a stall of its storage, an application gets this time to work off its queue. */
export const CATCH_UP_MS: Millis = 10_000;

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
    const watch: Watch = {
      ...output,
      stop: new AbortController(),
      isUnproven: output.trial !== undefined,
      pause: new AbortController(),
      waiting: [],
      judgement: { verdict: 'well', failures: 0 },
      wellMs: this.#ports.clock.now(),
      stalledUntilMs: -Infinity,
      degraded: null,
      recoveryMs: null,
      storageClock: isStorage(definition)
        ? (this.#storageOf(context)[0]?.storageClock ?? new StorageClock(this.#ports.clock))
        : null,
    };
    this.#watches.set(keyOf(context.group, definition.name), watch);
    // News can come in bursts. So only the monitor's answers count towards the threshold.
    agent.watch(definition, { ...context, signal: watch.stop.signal }, (news) => {
      if (isProof(news)) this.#reportBroken(watch, cleaned(news));
      else if (watch.waiting.length === 0) void askSoon(watch);
    });
    this.#poll(watch).catch((error) =>
      this.#reportBroken(watch, { code: 'INTERNAL', detail: String(error) }),
    );
  }

  unwatch(group: GroupId, resource: string): void {
    const key = keyOf(group, resource);
    const watch = this.#watches.get(key);
    if (watch !== undefined) end(watch);
    this.#watches.delete(key);
  }

  /** The last complaint about a running resource. Null: it is well, or not watched. */
  degraded(group: GroupId, resource: string): Outcome | null {
    return this.#watches.get(keyOf(group, resource))?.degraded ?? null;
  }

  /** Undefined: no storage that the group may use is watched. */
  storageClock(context: GroupContext): Clock | undefined {
    return this.#storageUsedBy(context)[0]?.storageClock ?? undefined;
  }

  stop(): void {
    for (const watch of this.#watches.values()) end(watch);
    this.#watches.clear();
  }

  async #poll(watch: Watch): Promise<void> {
    const { clock } = this.#ports;
    const { definition, stop, waiting } = watch;
    let askedMs = clock.now();
    // An operator waits for the first answer of a new probe.
    if (watch.isUnproven) waiting.push(() => {});
    while (!stop.signal.aborted) {
      if (watch.pause.signal.aborted) watch.pause = new AbortController();
      const pauseMs = this.#pauseMs(watch, clock.now() - askedMs);
      await clock.after(pauseMs, watch.pause.signal).catch(() => {}); // It was cut short.
      if (stop.signal.aborted) return;
      askedMs = clock.now();
      const askers = waiting.length;
      const outcome = await (watch.isUnproven
        ? this.#tryProbe(watch)
        : this.#ask(watch, definition));
      this.#reportRecovery(watch, outcome);
      await this.#judge(watch, outcome, { askedMs, isPeriodic: askers === 0 });
      for (const tell of waiting.splice(0, askers)) tell();
    }
  }

  #ask({ context, stop }: Watch, definition: ResourceDefinition): Promise<Outcome> {
    const dataRecords = this.#ports.dataRecords?.(context);
    return callAgent(this.#ports, {
      type: definition.type,
      timeoutMs: definition.monitorTimeoutMs,
      outer: stop.signal,
      work: (agent, signal) => agent.monitor(definition, { ...context, dataRecords, signal }),
    });
  }

  /** Asks both new probes. While one fails, only the proven probe can speak against the resource. */
  async #tryProbe(watch: Watch): Promise<Outcome> {
    const { definition, context, trial, stop } = watch;
    const { monitor, ...withoutMonitor } = definition.parameters;
    let outcome = await this.#ask(watch, definition);
    if (hasPassed(outcome) && monitor !== undefined && 'readiness' in withoutMonitor)
      outcome = await this.#ask(watch, { ...definition, parameters: withoutMonitor });
    if (isProof(outcome) || stop.signal.aborted) return outcome;
    const tried = { group: context.group, epoch: context.epoch, resource: definition.name };
    watch.isUnproven = !hasPassed(outcome);
    const detail = watch.isUnproven ? outcome.detail || String(outcome.code) : null;
    this.#ports.post({ kind: 'probe-tried', ...tried, detail });
    if (detail === null) return outcome;
    const second = trial?.proven ? await this.#ask(watch, trial.proven) : null;
    if (second !== null && !hasPassed(second)) return second;
    return { status: 190, code: 'PROBE_UNPROVEN', detail };
  }

  /** `spentMs`: since the last question began. */
  #pauseMs({ definition, judgement, waiting }: Watch, spentMs: Millis): Millis {
    const { monitorIntervalMs, monitorTimeoutMs } = definition;
    // A refusal gets as much time to pass as a silence does.
    if (judgement.verdict === 'suspect')
      return Math.max(0, Math.max(monitorTimeoutMs, BETWEEN_TRIES_MS) - spentMs);
    // The leader must learn soon that a stall is over.
    if (judgement.verdict === 'stalled') return Math.max(0, BETWEEN_TRIES_MS - spentMs);
    if (waiting.length > 0) return 0;
    const jitterMs = Math.floor(monitorIntervalMs * JITTER);
    // An interval whose jitter is shorter than a slot would lose that jitter.
    const slotMs = jitterMs < SLOT_MS ? 1 : SLOT_MS;
    const untilLastSlotMs =
      monitorIntervalMs - ((this.#ports.clock.now() + monitorIntervalMs) % slotMs);
    return untilLastSlotMs - slotMs * this.#random.below(Math.floor(jitterMs / slotMs) + 1);
  }

  async #judge(watch: Watch, outcome: Outcome, { askedMs, isPeriodic }: Question): Promise<void> {
    const judgement = judge(watch.definition, watch.judgement.failures, outcome);
    const { verdict, failures } = judgement;
    if (verdict !== 'broken' || failures > 0) this.#reportHealth(watch, outcome, judgement);
    if (failures > 0 && (await this.#waitsForStorage(watch, askedMs))) {
      watch.judgement = { verdict: 'suspect', failures: 0 };
    } else if (verdict === 'broken') {
      const often = failures > 1 ? `, ${failures} times in a row` : '';
      const sinceWellMs = this.#ports.clock.now() - watch.wellMs;
      const times =
        failures > 0 ? { lastedMs: sinceWellMs } : isPeriodic ? { uncheckedMs: sinceWellMs } : {};
      this.#reportBroken(watch, { ...outcome, detail: `${outcome.detail}${often}` }, times);
    }
  }

  /** Whether the storage can explain the failure of an application's probe that began at `askedMs`. */
  async #waitsForStorage({ definition, context }: Watch, askedMs: Millis): Promise<boolean> {
    if (classOf(definition) !== 'application') return false;
    const storage = this.#storageUsedBy(context);
    const hasStalled = () => storage.some((watch) => askedMs < watch.stalledUntilMs + CATCH_UP_MS);
    if (!hasStalled()) await Promise.all(storage.map(askSoon));
    return hasStalled() || storage.some(({ degraded }) => degraded?.code === 'FILESYSTEM_FULL');
  }

  /** The group's own storage comes first. Its applications may also use that of the groups that it runs `with`. */
  #storageUsedBy(context: GroupContext): readonly Watch[] {
    const state = this.#ports.node?.replica.state;
    const beside = groupsBeside(context.group, (name) => state && groupOf(state, name)?.definition);
    return [context, ...beside].flatMap((group) => this.#storageOf(group));
  }

  #storageOf({ group, resources }: Pick<GroupContext, 'group' | 'resources'>): readonly Watch[] {
    return resources
      .filter(isStorage)
      .flatMap(({ name }) => this.#watches.get(keyOf(group, name)) ?? []);
  }

  #reportHealth(watch: Watch, outcome: Outcome, judgement: Judgement): void {
    const { degraded: before, definition, stop } = watch;
    if (stop.signal.aborted) return;
    const wasStalled = watch.judgement.verdict === 'stalled';
    const isStalled = judgement.verdict === 'stalled';
    watch.storageClock?.note(definition.name, isStalled);
    if (isStalled || wasStalled)
      watch.stalledUntilMs = isStalled ? Infinity : this.#ports.clock.now();
    const after = judgement.verdict === 'well' ? null : outcome;
    const isBusy = outcome.code === 'RESOURCE_BUSY';
    // A warning may last for months, and the resource works meanwhile.
    if (after === null || (judgement.verdict === 'degraded' && !isBusy))
      watch.wellMs = this.#ports.clock.now();
    watch.judgement = judgement;
    watch.degraded = after;
    const isSame = before?.code === after?.code && before?.detail === after?.detail;
    const { pendingRestart } = outcome;
    if (isSame && isStalled === wasStalled && pendingRestart === watch.pendingRestart) return;
    watch.pendingRestart = pendingRestart;
    const { group, epoch } = watch.context;
    const resource = definition.name;
    const code = after === null ? null : String(after.code ?? after.status);
    const detail = after?.detail ?? '';
    const lastedMs = this.#ports.clock.now() - watch.wellMs;
    const stall = isStalled && { isStalled };
    const doubt = judgement.failures > 0 && ({ isSuspect: true } as const);
    const time = (stall || doubt || isBusy) && { lastedMs };
    const more = {
      ...stall,
      ...doubt,
      ...time,
      ...(pendingRestart !== undefined && { pendingRestart }),
    };
    this.#ports.post({ kind: 'health', group, epoch, resource, code, detail, ...more });
  }

  #reportRecovery(watch: Watch, { recoveryMs: estimate }: Outcome): void {
    const recoveryMs = estimate ?? null;
    if (watch.stop.signal.aborted || recoveryMs === watch.recoveryMs) return;
    watch.recoveryMs = recoveryMs;
    const { group, epoch } = watch.context;
    const resource = watch.definition.name;
    this.#ports.post({ kind: 'recovery-estimate', group, epoch, resource, recoveryMs });
  }

  #reportBroken(
    watch: Watch,
    { code, detail }: Pick<Outcome, 'code' | 'detail'>,
    times: Pick<OfKind<OwnershipEvent, 'broken'>, 'lastedMs' | 'uncheckedMs'> = {},
  ): void {
    if (watch.stop.signal.aborted) return;
    end(watch);
    const { definition, context } = watch;
    const { group, epoch, resources } = context;
    const failure = {
      resource: definition.name,
      code: code ?? 'NOT_RUNNING',
      detail,
      lastedMs: 0,
      ...times,
    };
    const report = (full: Failure | null): void => {
      if (this.#watches.get(keyOf(group, definition.name)) !== watch) return;
      this.#ports.post({ kind: 'broken', group, epoch, ...blamedOn(full, failure) });
    };
    const { signal } = new AbortController();
    if (filesystemsBelow(this.#ports, definition, resources).length === 0) report(null);
    else void whatIsFull(this.#ports, definition, { ...context, signal }).then(report);
  }
}

/** Resolves when the monitor has answered a new question. A monitor that has just failed keeps its pause. */
function askSoon({ stop, pause, waiting, judgement }: Watch): Promise<void> {
  if (stop.signal.aborted) return Promise.resolve();
  if (judgement.verdict === 'well' || judgement.verdict === 'degraded') pause.abort(WITHDRAWN);
  return new Promise((resolve) => waiting.push(resolve));
}

function hasPassed({ status, code }: Outcome): boolean {
  return status === 0 || (DEGRADED.has(status) && code !== 'PROBE_CANNOT_RUN');
}

function end({ definition, stop, pause, waiting, storageClock }: Watch): void {
  storageClock?.note(definition.name, false);
  stop.abort(WITHDRAWN);
  pause.abort(WITHDRAWN);
  for (const tell of waiting.splice(0)) tell();
}

function keyOf(group: GroupId, resource: string): string {
  return `${group}/${resource}`;
}
