/**
 * One optional resource. It starts when its needs are up, and ends before they do. After a failure it stops, and
 * starts again after a pause. It is never frozen: a lapse kills it.
 *
 * An optional resource may run on two nodes. So if its kill fails, nothing waits for it any more, and
 * `daemon/owner/io/leftovers.ts` raises the alert. Here it starts again only after a kill has succeeded.
 * A *hazard* is an address (P4), or an application that only a fence of the whole node keeps from the data (P2).
 * It gets three kills at once, and if they fail, the next owner waits for the lease.
 */
import { servicesOf } from '../cluster/data-past.ts';
import type { ResourceDefinition } from '../cluster/definition.ts';
import { assert } from '../lib/assert.ts';
import { isEqual } from '../lib/equal.ts';
import type { Millis } from '../lib/ids.ts';
import { adoptionTimeoutMs } from './adoption.ts';
import { LONGEST_PAUSE_MS, Retry } from './retry.ts';
import { type Report, repairOf } from './run-report.ts';
import { type Resource, stateOf } from './run-slots.ts';
import {
  type ActionEnd,
  type ActionVerb,
  MOUNT_ADOPTED,
  type Outlook,
  type RunEffect,
  type RunEvent,
  type RunResource,
} from './run-types.ts';

/** What the definitions of the whole group say about this resource. */
export type Place = {
  readonly isHazard: boolean;
  /** It is an application on the group's storage. */
  readonly writes: boolean;
  readonly killTimeoutMs: Millis;
};

/** `down`: it must end once. A stop that is not over at `killAtMs` is cut short. */
type Goal =
  { readonly kind: 'adopted' | 'up' } | { readonly kind: 'down'; readonly killAtMs: Millis };

const NEXT_GOALS: Readonly<Record<Goal['kind'], readonly Goal['kind'][]>> = {
  adopted: ['up', 'down'],
  up: ['adopted', 'down'],
  down: ['up', 'down'],
};

/** A writer starts again only after a sync of the mounts that began after its end (P3). */
type Writes = 'checked' | 'unchecked' | 'checking';

export type SupervisedEffect = RunEffect | { readonly kind: 'report'; readonly report: Report };

export class Supervised {
  readonly resource: Resource;
  private place: Place;
  private goal: Goal = { kind: 'up' };
  private writes: Writes = 'checked';
  private readonly retry = new Retry();
  /** Null: it is not up. */
  private startedMs: Millis | null = null;
  private readonly effects: SupervisedEffect[] = [];

  constructor(resource: Resource, place: Place) {
    this.resource = resource;
    this.place = place;
  }

  get name(): string {
    return this.resource.definition.name;
  }

  get isHazard(): boolean {
    return this.place.isHazard;
  }

  get isUp(): boolean {
    return this.goal.kind === 'up' && this.resource.action.is('started');
  }

  get isDown(): boolean {
    return this.goal.kind !== 'adopted' && this.resource.action.is('stopped');
  }

  /** It is down, and nothing of it is left to doubt. The next daemon need not adopt it. */
  get isIdle(): boolean {
    return this.isDown && this.writes === 'checked' && !this.resource.action.isInDoubt;
  }

  /** Null: it need not end. */
  get killAtMs(): Millis | null {
    return this.goal.kind === 'down' ? this.goal.killAtMs : null;
  }

  get nextDeadlineMs(): Millis {
    const isBeingKilled = this.resource.action.is('killing') || this.resource.action.isGivenUp;
    const killMs = isBeingKilled ? Infinity : (this.killAtMs ?? Infinity);
    return Math.min(killMs, this.retry.nextDeadlineMs);
  }

  get state(): RunResource {
    const { failure } = this.retry;
    return { ...stateOf(this.resource), isOptional: true, ...(failure !== null && { failure }) };
  }

  takeEffects(): readonly SupervisedEffect[] {
    return this.effects.splice(0);
  }

  /** An earlier daemon may have started it. */
  inherit(): void {
    this.resource.action.inherit();
    this.aim({ kind: 'adopted' });
  }

  /** An edit has added it, or has made it optional. It may take the place of a writer that has just ended. */
  join(now: Millis): void {
    const { action } = this.resource;
    if (action.is('started')) this.watch();
    else if (action.is('stopped')) this.noteEnded();
    else this.end(now);
  }

  /** A new definition gets its try at once. */
  redefine(definition: ResourceDefinition, place: Place): void {
    this.place = place;
    if (isEqual(definition, this.resource.definition)) return;
    this.resource.definition = definition;
    if (this.retry.failure?.code !== MOUNT_ADOPTED) this.retry.reset();
    if (this.isUp) this.watch();
  }

  /** It must end, and is killed if it has not by then. Of several times, the earliest counts. */
  end(killAtMs: Millis): void {
    if (this.isDown) return;
    if (this.goal.kind === 'adopted') this.resource.action.doubtStop();
    this.aim({ kind: 'down', killAtMs: Math.min(killAtMs, this.killAtMs ?? Infinity) });
  }

  setUnmanaged(unmanaged: boolean): void {
    if (unmanaged === this.resource.unmanaged) return;
    this.resource.unmanaged = unmanaged;
    if (!this.isUp) return;
    if (unmanaged) this.effects.push({ kind: 'unwatch', resource: this.name });
    else this.watch();
  }

  note(event: Extract<RunEvent, { resource: string }>, now: Millis): void {
    const { action, unmanaged } = this.resource;
    switch (event.kind) {
      case 'action-done':
        if (!action.awaits(event.verb)) break;
        if (event.end.ok) this.succeeded(event.verb, event.end, now);
        else this.failed(event.verb, event.end, now);
        break;
      case 'progress':
        action.noteProgress(event.detail);
        break;
      case 'broken':
        if (!this.isUp || unmanaged) break;
        action.noteBroken();
        this.setBack(event.code, event.detail, now);
        break;
      case 'writes-checked':
        if (this.writes === 'checking') this.writesChecked(event.code, event.detail, now);
        break;
      case 'restart-resource':
        // The operator knows whether it keeps data on an adopted mount.
        action.forgetEarlierDaemon();
        this.retry.reset();
        this.end(Infinity);
        break;
    }
  }

  /** Begins the next action. `areUsersDown`: no other optional resource needs this one now. */
  advance(
    now: Millis,
    around: { outlook: Outlook; areUsersDown: boolean; isStorageReady: boolean },
  ): void {
    const { action, definition, unmanaged } = this.resource;
    const { goal, retry } = this;
    retry.passTime(now);
    if (goal.kind === 'down') this.bringDown(now >= goal.killAtMs, around.areUsersDown);
    else if (goal.kind === 'adopted') {
      if (around.outlook !== 'adopting') return;
      this.aim({ kind: 'up' });
      action.begin('start');
      const timeoutMs = adoptionTimeoutMs(definition.startTimeoutMs);
      this.effects.push({ kind: 'adopt', resource: this.name, timeoutMs });
    } else if (this.writes === 'unchecked') {
      if (!around.isStorageReady || !retry.mayTry) return;
      this.writes = 'checking';
      this.effects.push({ kind: 'check-writes', resource: this.name });
    } else if (around.outlook === 'ready' && this.writes === 'checked' && retry.mayTry) {
      if (action.is('prepared')) this.act('start');
      // In maintenance, it gets only the start with its group.
      else if (action.is('stopped') && !(unmanaged && action.facts.wasTouched)) this.act('prepare');
    }
  }

  private bringDown(isLate: boolean, areUsersDown: boolean): void {
    const { action } = this.resource;
    if (action.is('killing') || (action.isGivenUp && !this.retry.mayTry)) return;
    if (isLate || action.facts.isForced) {
      // Its end is our doing, so it is no sign of a lost write.
      if (!action.facts.isUnclean) action.forgetEarlierDaemon();
      this.act('kill');
    } else if (!action.is('stopping') && areUsersDown) this.act('stop');
  }

  private succeeded(verb: ActionVerb, end: ActionEnd, now: Millis): void {
    const { action } = this.resource;
    action.succeed(verb, end);
    if (action.is('stopped')) this.noteEnded();
    if (verb !== 'start' || !this.isUp) return;
    this.retry.succeed();
    this.startedMs = now;
    this.watch();
  }

  private failed(verb: ActionVerb, { code: given, detail }: ActionEnd, now: Millis): void {
    const { action } = this.resource;
    const code = given ?? (verb === 'stop' || verb === 'kill' ? 'STOP_FAILED' : 'START_FAILED');
    action.fail(verb, code);
    if (verb === 'kill' && !this.isHazard) action.giveUp();
    const isKillDue = action.facts.isForced && !action.isGivenUp;
    if (isKillDue) this.notice(`${verb} of ${this.name}: ${code}: ${detail}`);
    else this.setBack(code, detail, now);
  }

  private noteEnded(): void {
    if (this.goal.kind === 'down') this.aim({ kind: 'up' });
    this.startedMs = null;
    if (this.place.writes) this.writes = 'unchecked';
  }

  private writesChecked(code: string | null, detail: string, now: Millis): void {
    const { action, definition } = this.resource;
    this.writes = code === null ? 'checked' : 'unchecked';
    if (code !== null) this.setBack(code, detail, now);
    else if (action.isInDoubt && servicesOf({ resources: [definition] }).length > 0) {
      // The check covers only the time since the adoption of the mount, and a service keeps its data there.
      const why = 'an earlier daemon has mounted its file system';
      this.retry.awaitOperator({ resource: this.name, code: MOUNT_ADOPTED, detail: why });
    } else action.forgetEarlierDaemon();
  }

  private setBack(code: string, detail: string, now: Millis): void {
    const { retry } = this;
    const wasUp = this.startedMs !== null;
    if (now - (this.startedMs ?? now) >= LONGEST_PAUSE_MS) retry.reset();
    this.startedMs = null;
    // One line in the history tells of a whole series of failed starts. Each crash counts (`cluster/repairs.ts`).
    if (wasUp || retry.failuresInARow === 0)
      this.effects.push({ kind: 'report', report: repairOf(this.resource, code, detail) });
    retry.fail({ resource: this.name, code, detail }, now);
    this.notice(`${this.name} has failed, and is tried again: ${code}: ${detail}`);
    this.end(Infinity);
  }

  private act(verb: 'prepare' | 'start' | 'stop' | 'kill'): void {
    const { definition, action } = this.resource;
    const { name: resource, startTimeoutMs, stopTimeoutMs } = definition;
    if (verb === 'stop' || verb === 'kill') this.effects.push({ kind: 'unwatch', resource });
    action.begin(verb);
    // The kill of an application may be its agent's own stop.
    const killMs =
      this.place.killTimeoutMs + (this.resource.class === 'address' ? 0 : stopTimeoutMs);
    const timeouts = {
      prepare: startTimeoutMs,
      start: startTimeoutMs,
      stop: stopTimeoutMs,
      kill: killMs,
    };
    this.effects.push({ kind: 'act', resource, verb, timeoutMs: timeouts[verb] });
  }

  private watch(): void {
    if (!this.resource.unmanaged) this.effects.push({ kind: 'watch', resource: this.name });
  }

  private notice(detail: string): void {
    this.effects.push({ kind: 'notice', detail });
  }

  private aim(next: Goal): void {
    const { kind } = this.goal;
    assert(
      NEXT_GOALS[kind].includes(next.kind),
      `${this.name} cannot go from ${kind} to ${next.kind}`,
    );
    this.goal = next;
  }
}
