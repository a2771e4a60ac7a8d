/**
 * Runs the actions of resources, one at a time for each resource, and reports each end as `action-done`.
 * It starts nothing for an outdated epoch. It never refuses a stop.
 *
 * A `kill` interrupts any action, and `INTERRUPTS` lists the other cases. The new one waits, for a bounded time,
 * until the interrupted action has ended. An agent may ignore the interruption. Its resource then cannot
 * start here until the action ends, and the executor kills the resource once more.
 */

import { isDeepStrictEqual } from 'node:util';
import { isOptionalOnStorage, optionalIn } from '../../../cluster/critical.ts';
import { faultOfDiskUse } from '../../../cluster/disk-names.ts';
import { powerTargets } from '../../../cluster/power-duty.ts';
import { groupOf, memberOf } from '../../../cluster/queries.ts';
import type { OwnerWait } from '../../../detector/heartbeat.ts';
import { isHeardBy } from '../../../detector/view.ts';
import { cleanLine } from '../../../lib/clean-text.ts';
import type { Clock } from '../../../lib/clock.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { GroupId, Millis, NodeId } from '../../../lib/ids.ts';
import { beginningOf } from '../../../lib/shortened.ts';
import { abortable, withDeadline } from '../../../linux/deadline.ts';
import type { ActionEnd, ActionVerb } from '../../../owner/run-types.ts';
import { STOP_WITHIN_MS } from '../../../owner/supervisor.ts';
import { adoptWithRetries } from '../../../resources/adopt.ts';
import {
  type ActionContext,
  completeFreezeOf,
  OK,
  type Outcome,
  type Progress,
  type ResourceAgent,
} from '../../../resources/agent.ts';
import { classOf } from '../../../resources/manifests.ts';
import { isStorage } from '../../../resources/verdict.ts';
import { ownedIn } from '../../clients/io/client-errands.ts';
import type { GroupContext, Output } from '../../effects.ts';
import type { OfKind, Ownership } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { LONGEST_LAPSE_MS } from '../lapse-rule.ts';
import { LONGEST_DETAIL } from '../resource-report.ts';
import { callAgent, failed } from './call-agent.ts';
import { blamedOn, waitForFreeSpace, whatIsFull } from './free-space.ts';
import { StartHold } from './start-hold.ts';
import { StorageClock } from './storage-clock.ts';
import type { Watcher } from './watcher.ts';

/** With `inherited`, a `start` adopts the resource. */
export type Action = OfKind<Output, 'act'> & { readonly inherited?: { readonly note: unknown } };

export type ActionHooks = {
  /** Work that must come first, and is quick. It never rejects. An adoption has none. */
  readonly beforeAction?: (action: Action) => Promise<unknown> | null;
  readonly afterSuccess?: (action: Action) => void;
  /** No other action on its resource has been asked for since. */
  readonly afterFailedKill?: (action: Action) => void;
};

type ExecutorPorts = Pick<Ports, 'clock' | 'agents' | 'node' | 'post'> &
  Partial<Pick<Ports, 'dataRecords' | 'isLeaseChecked'>> &
  ActionHooks;

type Attempt = Action & {
  /** `group/resource` */
  readonly key: string;
  readonly abort: AbortController;
  readonly ended: PromiseWithResolvers<void>;
  /** The executor has stopped waiting for the agent. */
  isAbandoned: boolean;
  /** Only the start and the stop of an application have one. */
  hold?: StartHold;
  /** The run waits for `action-frozen`. */
  mustFreeze?: boolean;
  readonly askedMs: Millis;
  /** The end of its timeout, on the clock that measures it. Missing: the agent has not been called yet. */
  deadline?: { readonly clock: Clock; readonly atMs: Millis };
  /** Only the stop of an application on storage has one. It is paused while that stop is held. */
  stopClock?: StorageClock;
};

/** A suspension must not wait for an earlier `resume`, or the application would run without a lease (P4). */
const INTERRUPTS: Partial<Record<ActionVerb, readonly ActionVerb[]>> = {
  suspend: ['resume', 'repair'],
  stop: ['prepare', 'start', 'repair'],
};

/** A kill may have a long timeout, but it begins soon even if the interrupted action goes on. */
const KILL_WAITS_MS: Millis = 1_000;
/** An interrupted action may only be slow. If it lasts longer than this, the next one fails. */
const MAKING_WAITS_MS: Millis = 5_000;
/** For one freeze or thaw of a start. Neither waits for a program. */
const HOLD_TIMEOUT_MS: Millis = 2_000;

export class Executor {
  readonly #ports: ExecutorPorts;
  readonly #watcher: Pick<Watcher, 'storageClock'>;
  /** The newest attempt of each resource. */
  readonly #attempts = new Map<string, Attempt>();
  /** Resources whose agent is still making something, abandoned or not, or repeats a kill. Each resolves at the end. */
  readonly #making = new Map<string, Promise<void>>();
  /** Resources whose newest action is a kill that failed. */
  readonly #leftBehind = new Map<string, Attempt>();

  constructor(ports: ExecutorPorts, watcher: Pick<Watcher, 'storageClock'>) {
    this.#ports = ports;
    this.#watcher = watcher;
  }

  perform(action: Action): void {
    const { verb, definition } = action;
    const { group, epoch } = action.context;
    const key = `${group}/${definition.name}`;
    const before = this.#attempts.get(key);
    const interrupts =
      verb === 'kill' || INTERRUPTS[verb]?.some((actionVerb) => actionVerb === before?.verb);
    if (interrupts) before?.abort.abort(new HoldfastError('ACTION_INTERRUPTED'));
    const ended = Promise.withResolvers<void>();
    const attempt: Attempt = {
      ...action,
      key,
      abort: new AbortController(),
      ended,
      isAbandoned: false,
      askedMs: this.#ports.clock.now(),
    };
    const isApplicationStop = verb === 'stop' && classOf(definition) === 'application';
    const storageClock = isApplicationStop ? this.#watcher.storageClock(action.context) : undefined;
    if (storageClock) attempt.stopClock = new StorageClock(storageClock, LONGEST_LAPSE_MS);
    const isApplicationStart = verb === 'start' && classOf(definition) === 'application';
    if (isApplicationStop || (isApplicationStart && !action.inherited))
      attempt.hold = this.#holdOf(attempt);
    this.#attempts.set(key, attempt);
    this.#leftBehind.delete(key);
    void this.#run(attempt, before).then((end) => {
      if (this.#attempts.get(key) === attempt) {
        this.#attempts.delete(key);
        if (verb === 'kill' && !end.ok) {
          this.#leftBehind.set(key, attempt);
          this.#ports.afterFailedKill?.(action);
        }
      }
      if (end.ok) this.#ports.afterSuccess?.(action);
      this.#ports.post({ kind: 'action-done', group, epoch, resource: definition.name, verb, end });
      ended.resolve();
    });
  }

  /** A start that has just ended needs no hold: the run suspends its resource. */
  holdAction({ group, resource, isHeld, mustFreeze }: OfKind<Output, 'hold-action'>): void {
    const attempt = this.#attempts.get(`${group}/${resource}`);
    if (attempt === undefined) return;
    attempt.mustFreeze = mustFreeze === true;
    attempt.hold?.set(isHeld && (attempt.mustFreeze || attempt.verb === 'start'));
    attempt.stopClock?.note('lease', isHeld);
  }

  /** The actions of critical resources. The waits for a link and for free space have no deadline on this node. */
  waits(): readonly OwnerWait[] {
    const now = this.#ports.clock.now();
    const awaited = [...this.#attempts.values()]
      .filter(({ context, definition }) => !optionalIn(context.resources).includes(definition.name))
      // An early start is not what the group waits for.
      .filter((attempt) => attempt.verb !== 'start' || !this.#awaitsAddresses(attempt));
    return awaited.map((attempt) => {
      const { verb, definition, context, askedMs, deadline } = attempt;
      const leftMs = deadline
        ? deadline.atMs - deadline.clock.now()
        : askedMs + attempt.timeoutMs - now;
      return {
        group: context.group,
        epoch: context.epoch,
        action: { verb, resource: definition.name },
        lastedMs: now - askedMs,
        leftMs: verb === 'repair' || attempt.awaitsFreeSpace ? null : Math.max(0, leftMs),
      };
    });
  }

  /** The stop command of an optional resource would keep the detached mount alive, and so this node ineligible. */
  endEpoch({ group, epoch }: Ownership): void {
    for (const { context, definition, abort } of this.#attempts.values()) {
      if (context.group !== group || context.epoch !== epoch) continue;
      if (!isOptionalOnStorage(definition, context.resources)) continue;
      this.#ports.clock.alarm(STOP_WITHIN_MS.stopping, () =>
        abort.abort(new HoldfastError('ACTION_INTERRUPTED')),
      );
    }
  }

  /** An action is still making or ending this resource, so a new start would fail. */
  busy(group: GroupId, resource: string): boolean {
    return this.#making.has(`${group}/${resource}`) || this.#attempts.has(`${group}/${resource}`);
  }

  /** Resolves when no agent makes anything of this group, and late results are undone. Null: none does now. */
  unfinishedWork(group: GroupId): Promise<unknown> | null {
    const work = [...this.#making].filter(([key]) => key.startsWith(`${group}/`));
    return work.length === 0 ? null : Promise.all(work.map(([, ended]) => ended));
  }

  /** Repeats the failed kills of a group that does not run here. Each one gets its resource's whole stop timeout. */
  killLeftovers({ group, resources }: GroupContext): void {
    for (const { name, type, parameters } of resources) {
      const key = `${group}/${name}`;
      const attempt = this.#leftBehind.get(key);
      const agent = this.#ports.agents.get(type);
      if (attempt?.definition.type !== type || !agent || this.#making.has(key)) continue;
      // What an older definition names may belong to another group by now.
      if (!isDeepStrictEqual(attempt.definition.parameters, parameters)) continue;
      const endMaking = this.#beginMaking(key);
      void this.#killAgain(agent, attempt).then((isDown) => {
        if (isDown && this.#leftBehind.get(key) === attempt) this.#leftBehind.delete(key);
        endMaking();
      });
    }
  }

  /** Returns the function that ends it. */
  #beginMaking(key: string): () => void {
    const ended = Promise.withResolvers<void>();
    this.#making.set(key, ended.promise);
    return () => {
      this.#making.delete(key);
      ended.resolve();
    };
  }

  async #run(attempt: Attempt, before: Attempt | undefined): Promise<ActionEnd> {
    const { clock } = this.#ports;
    const prelude = attempt.inherited ? null : this.#ports.beforeAction?.(attempt);
    // An interrupted action must not keep a kill waiting. The wait costs the action none of its time.
    if (prelude) await abortable(prelude, attempt.abort.signal).catch(() => {});
    const askedMs = clock.now();
    if (before !== undefined) {
      await withDeadline<void>({
        clock,
        timeoutMs: Math.min(
          attempt.timeoutMs / 2,
          attempt.verb === 'kill' ? KILL_WAITS_MS : Infinity,
        ),
        work: () => before.ended.promise,
        late: () => {
          before.isAbandoned = true;
        },
      });
    }
    const startedMs = clock.now();
    const leftMs = attempt.timeoutMs - (startedMs - askedMs);
    const earlier = makes(attempt.verb) ? this.#making.get(attempt.key) : undefined;
    if (earlier !== undefined) await this.#awaitEarlier(attempt, earlier);
    let outcome = this.#refusal(attempt) ?? (await this.#call(attempt, leftMs));
    attempt.isAbandoned = true;
    const hasStopped = attempt.verb === 'stop' && [0, 7].includes(outcome.status);
    await (hasStopped ? attempt.hold?.endWithThaw() : attempt.hold?.end());
    if (attempt.verb === 'start' && outcome.status !== 0 && !attempt.inherited) {
      const context = { ...attempt.context, signal: attempt.abort.signal };
      outcome = blamedOn(await whatIsFull(this.#ports, attempt.definition, context), outcome);
    }
    const { status, code, detail, spawnedMs = null, byForce = false, quietMs } = outcome;
    const ok = status === 0 || (isStop(attempt.verb) && status === 7);
    return {
      ok,
      code,
      detail,
      startedMs,
      endedMs: clock.now(),
      spawnedMs,
      byForce,
      ...(quietMs !== undefined && { quietMs }),
      ...(attempt.verb === 'suspend' && this.#afterFreeze(attempt)),
      ...(outcome.hasKilled && { hasKilled: true }),
      ...(outcome.hasRecovered && { hasRecovered: true }),
    };
  }

  /** The wait costs the action none of its time. */
  #awaitEarlier({ timeoutMs, abort }: Attempt, earlier: Promise<void>): Promise<void> {
    return withDeadline({
      clock: this.#ports.clock,
      timeoutMs: Math.min(timeoutMs / 2, MAKING_WAITS_MS),
      work: () => abortable(earlier, abort.signal).catch(() => {}),
      late: () => {},
    });
  }

  #refusal({ verb, key, abort, definition, context: { group, epoch } }: Attempt): Outcome | null {
    const newest = this.#ports.node.replica.state.groups[group]?.epoch ?? 0;
    if (makes(verb) && epoch < newest) {
      return failed('STALE_EPOCH', `${verb} for epoch ${epoch}, but ${newest} is committed`);
    }
    if (!isStop(verb) && abort.signal.aborted) {
      return failed('ACTION_INTERRUPTED', `${verb} had not begun`);
    }
    if (makes(verb) && this.#making.has(key)) {
      return failed('RESOURCE_HELD', `an earlier action on ${definition.name} has not ended`);
    }
    return null;
  }

  #call(attempt: Attempt, timeoutMs: Millis): Promise<Outcome> {
    const { definition, abort, verb } = attempt;
    // The start of storage has its own time for a pause (`pause-allowance.ts`). An adoption is bound by the lease.
    const mayWait =
      verb === 'stop' || (verb === 'start' && !isStorage(definition) && !attempt.inherited);
    const storageClock =
      attempt.hold?.clock ?? (mayWait ? this.#watcher.storageClock(attempt.context) : undefined);
    const clock = storageClock ?? this.#ports.clock;
    const ports = { agents: this.#ports.agents, clock };
    const noteDeadline = (withinMs: Millis): void => {
      attempt.deadline = { clock, atMs: clock.now() + withinMs };
    };
    noteDeadline(timeoutMs);
    return callAgent(ports, {
      type: definition.type,
      timeoutMs,
      outer: abort.signal,
      forgivesStall: makes(verb),
      work: (agent, signal, renew) =>
        this.#work(agent, attempt, {
          ...attempt.context,
          signal,
          storageClock,
          isHeld: () => attempt.hold?.isFrozen === true,
          awaitsAddresses: () => this.#awaitsAddresses(attempt),
          progress: this.#progress(attempt, (withinMs) => {
            noteDeadline(withinMs);
            renew(withinMs);
          }),
          powerTargets: () => this.#powerTargets(attempt.context),
          dataRecords: this.#ports.dataRecords?.(attempt.context),
          isCutOff: () => this.#isCutOff(),
          isLeaseChecked: () => this.#ports.isLeaseChecked?.(attempt.context.epoch) ?? true,
          faultOfDiskUse: (use, disk) => faultOfDiskUse(this.#ports.node.replica.state, use, disk),
          isMember: (node) => memberOf(this.#ports.node.replica.state, node) !== null,
        }),
      late: failed('ACTION_TIMED_OUT', `${verb} took longer than ${Math.round(timeoutMs)} ms`),
    });
  }

  #awaitsAddresses({ context, definition }: Attempt): boolean {
    return ownedIn(this.#ports.node, context)?.run.awaitsAddresses(definition.name) ?? false;
  }

  #isProcess({ definition, context }: Attempt): boolean {
    return completeFreezeOf(this.#ports.agents.get(definition.type), definition, context) !== null;
  }

  #afterFreeze(attempt: Attempt): Pick<ActionEnd, 'staysActive'> {
    const staysActive = classOf(attempt.definition) === 'application' && !this.#isProcess(attempt);
    return staysActive ? { staysActive } : {};
  }

  #holdOf(attempt: Attempt): StartHold {
    const { definition, context, abort, stopClock } = attempt;
    const subject = { group: context.group, epoch: context.epoch, resource: definition.name };
    const { clock, agents } = this.#ports;
    const call = (verb: 'suspend' | 'resume') =>
      callAgent(this.#ports, {
        type: definition.type,
        timeoutMs: HOLD_TIMEOUT_MS,
        outer: abort.signal,
        work: async (agent, signal) =>
          signal.aborted ? OK : await agent[verb](definition, { ...context, signal }),
        late: failed('ACTION_TIMED_OUT', `${verb} took longer than ${HOLD_TIMEOUT_MS} ms`),
      });
    return new StartHold({
      clock,
      startClock: stopClock ?? this.#watcher.storageClock(context) ?? clock,
      canFreeze: () =>
        agents.get(definition.type)?.suspendsStart?.(definition, context) === true ||
        (attempt.verb === 'stop' && this.#isProcess(attempt)),
      call,
      frozen: () => {
        // Such an action may have got halfway, so only a kill before the end of the lease makes it harmless.
        if (attempt.mustFreeze && !agents.get(definition.type)?.mayActOutside)
          this.#ports.post({ kind: 'action-frozen', ...subject, ...this.#afterFreeze(attempt) });
      },
      failed: ({ detail }) => abort.abort(new HoldfastError('ACTION_INTERRUPTED', { detail })),
    });
  }

  #powerTargets({ group, epoch, node }: GroupContext): readonly NodeId[] | null {
    const { replica, groups } = this.#ports.node;
    const known = groupOf(replica.state, group);
    const owned = groups.owned(group);
    if (known?.epoch !== epoch || owned?.run.epoch !== epoch) return null;
    const targets = powerTargets(known, node);
    const isLeased = this.#ports.node.lease.covers(owned.run.epoch, this.#ports.clock.now());
    return isLeased || targets.length === 0 ? targets : null;
  }

  #isCutOff(): boolean {
    const view = this.#ports.node.detection.view(this.#ports.clock.now(), []);
    const others = Object.values(view.nodes).filter(
      (node) => node.node !== view.self && !node.proofOfDeath,
    );
    return others.length > 0 && !others.some((other) => isHeardBy(view, other));
  }

  #progress(attempt: Attempt, renew: (timeoutMs: Millis) => void): (progress: Progress) => void {
    const { group, epoch } = attempt.context;
    let told = '';
    return ({ withinMs, detail: text = '' }) => {
      if (isUrgent(attempt.verb) || attempt.isAbandoned || attempt.abort.signal.aborted) return;
      renew(withinMs);
      if (text === told) return;
      told = text;
      // In ASCII, the limit also bounds the bytes that it adds to a heartbeat.
      const detail = beginningOf(cleanLine(text).replace(/[^!-~]+/g, ' '), LONGEST_DETAIL);
      this.#ports.post({
        kind: 'progress',
        group,
        epoch,
        resource: attempt.definition.name,
        detail,
      });
    };
  }

  /** Lasts until the agent really ends, also after a timeout. */
  async #work(agent: ResourceAgent, attempt: Attempt, context: ActionContext): Promise<Outcome> {
    const { definition, verb, key } = attempt;
    if (!makes(verb)) return await agent[verb](definition, context);
    if (attempt.awaitsFreeSpace) await waitForFreeSpace(this.#ports, definition, context);
    const endMaking = this.#beginMaking(key);
    try {
      const { inherited } = attempt;
      const { clock } = this.#ports;
      if (inherited)
        return await adoptWithRetries(agent, definition, context, { ...inherited, clock });
      return await (agent[verb] ?? agent.start).call(agent, definition, context);
    } finally {
      if (attempt.isAbandoned) await this.#killAgain(agent, attempt);
      endMaking();
    }
  }

  /** If this kill fails, the next preflight check reports what is left. */
  async #killAgain(agent: ResourceAgent, { definition, context }: Attempt): Promise<boolean> {
    const limit = new AbortController();
    const cancel = this.#ports.clock.alarm(definition.stopTimeoutMs, () => limit.abort());
    try {
      const { status } = await agent.kill(definition, { ...context, signal: limit.signal });
      return status === 0 || status === 7;
    } catch {
      return false;
    } finally {
      cancel();
    }
  }
}

/** After these verbs, something exists that did not exist before. */
function makes(verb: ActionVerb): verb is 'start' | 'prepare' | 'resume' | 'repair' {
  return verb === 'start' || verb === 'prepare' || verb === 'resume' || verb === 'repair';
}

/** The lease sets the deadline of these verbs, so an agent cannot move it. */
function isUrgent(verb: ActionVerb): boolean {
  return verb === 'kill' || verb === 'suspend';
}

function isStop(verb: ActionVerb): boolean {
  return verb === 'stop' || verb === 'kill';
}
