/**
 * All resources of one group on its owner, for one epoch. The run has the critical ones, and the supervisor has the
 * optional ones. This class gives each event to both, and leads them through an edit (`cluster/edit.ts`):
 *
 * 1. Each resource that stays takes its new timeouts and probes at once.
 * 2. The optional resources that are removed or changed stop, each by the definition that started it.
 * 3. The critical ones do the same.
 * 4. The new definition replaces the old one as a whole. So a new resource never meets an old one that has its address
 *    or its port, and the guardian's list is always that of one valid definition.
 *
 * Each edit is compared with what runs, not with the last edit. So it may overtake an earlier one, or take it back.
 */

import type { ResourceFailure } from '../cluster/command.ts';
import { criticalIn } from '../cluster/critical.ts';
import type { ResourceDefinition } from '../cluster/definition.ts';
import { namesOf } from '../cluster/dependencies.ts';
import { editOf, touchedBy } from '../cluster/edit.ts';
import { isEqual } from '../lib/equal.ts';
import type { Millis } from '../lib/ids.ts';
import type { CriticalEdit } from './change.ts';
import { GroupRun } from './group-run.ts';
import { newResource, type Resource, stateOf } from './run-slots.ts';
import type {
  Inheritance,
  RunEffect,
  RunEvent,
  RunOptions,
  RunOutcome,
  RunPhase,
  RunResource,
} from './run-types.ts';
import { isIdle, outcomeOf } from './run-view.ts';
import type { Supervised } from './supervised.ts';
import { Supervisor } from './supervisor.ts';

type Definitions = readonly ResourceDefinition[];
type Wanted = Pick<Extract<RunEvent, { kind: 'edit' }>, 'resources' | 'isProven'>;

/** none -> optional-stop -> critical-stop -> none. A newer edit begins at `optional-stop` again. */
type Edit =
  | { readonly kind: 'none' }
  | { readonly kind: 'optional-stop' | 'critical-stop'; readonly wanted: Wanted };

export class GroupResources {
  readonly run: GroupRun;
  private readonly supervisor: Supervisor;
  /** What the resources start and stop by. */
  definitions: Definitions;
  private edit: Edit = { kind: 'none' };
  /** The optional resources that the last edit has started. */
  private editedOptional: readonly string[] = [];
  /** The daemon is about to restart, so nothing new may make the group unfit for an adoption. */
  private isLeaving = false;

  constructor({ resources, ...options }: RunOptions) {
    const { critical, optional } = byRole(resources.map(newResource));
    const { group, epoch, node, incarnation, killTimeoutMs } = options;
    const reporter = { group, epoch, node, incarnation };
    this.definitions = resources;
    this.run = new GroupRun(options, critical);
    this.supervisor = new Supervisor({ ...reporter, killTimeoutMs }, optional, resources);
  }

  get phase(): RunPhase {
    return this.run.phase;
  }

  /** When `step({kind: 'deadline'})` is wanted. Infinity: only events can change anything. */
  get nextDeadlineMs(): Millis {
    if (this.phase === 'down') return Infinity;
    return Math.min(this.run.nextDeadlineMs, this.supervisor.nextDeadlineMs);
  }

  /** In the order of `definitions`. */
  states(): readonly RunResource[] {
    const { slots, change } = this.run.situation;
    return this.definitions.flatMap(({ name }) => {
      const slot = slots.find(name);
      if (slot === undefined) return this.supervisor.find(name)?.state ?? [];
      const failure = change.failure?.resource === name && { failure: change.failure };
      return { ...stateOf(slot), ...failure };
    });
  }

  /** The names of the resources in maintenance. */
  get unmanaged(): readonly string[] {
    return namesOf(this.states().filter(({ unmanaged }) => unmanaged));
  }

  /** It has crashed or was killed, and has not started since. */
  hasFailed(name: string): boolean {
    return this.find(name)?.action.facts.isUnclean === true;
  }

  /** What the next daemon must know beside the definitions. An empty list is left out. */
  get inheritance(): Inheritance {
    const { situation } = this.run;
    const { slots, change } = situation;
    const optional = this.supervisor.all;
    const touched = namesOf(slots.definitions).filter((name) => change.touches(name));
    const lists = {
      dispensable: [...touched.filter((name) => change.servesWithout(name)), ...namesOf(optional)],
      idle: [
        ...slots.all.filter((slot) => isIdle(slot, situation)).map((slot) => slot.definition.name),
        ...namesOf(optional.filter((supervised) => supervised.isIdle)),
      ],
      changed: touched.filter((name) => !change.servesWithout(name)),
    };
    return Object.fromEntries(Object.entries(lists).filter(([, names]) => names.length > 0));
  }

  /** A resource of an earlier definition may still run. */
  get hasLeftovers(): boolean {
    return this.edit.kind !== 'none';
  }

  /** How far the critical resources have come with the last edit. */
  get editOutcome(): RunOutcome {
    const { run, supervisor, edit } = this;
    const { change, slots } = run.situation;
    if (!run.runs) return { kind: 'pending' };
    if (edit.kind === 'optional-stop') {
      const stuck = supervisor.retiring.filter(({ resource }) => resource.action.isGivenUp);
      return pendingUnless(failureAmong(stuck));
    }
    if (change.failure !== null) return { kind: 'failed', failure: change.failure };
    if (edit.kind !== 'none' || change.isOpen || !run.hasServed) return { kind: 'pending' };
    return outcomeOf(slots.all, run.situation);
  }

  /** Why an optional resource is down that the last edit has started. Null: none has failed so far. */
  get optionalFailure(): ResourceFailure | null {
    return failureAmong(this.editedOptional.flatMap((name) => this.supervisor.find(name) ?? []));
  }

  /** The restart of a critical resource does not wait for an optional one that needs it. */
  restartOutcome(name: string): RunOutcome {
    const { situation, runs } = this.run;
    if (!runs) return { kind: 'pending' };
    const slot = situation.slots.find(name);
    if (slot !== undefined) return outcomeOf(situation.slots.withDependents(slot), situation);
    const supervised = this.supervisor.find(name);
    if (supervised === undefined || supervised.isUp) return { kind: 'done' };
    return pendingUnless(failureAmong(this.supervisor.withOptionalNeeds(supervised)));
  }

  step(event: RunEvent, now: Millis): readonly RunEffect[] {
    const { run, supervisor } = this;
    const effects = [...run.note(event, now)];
    supervisor.note(event, now);
    this.isLeaving ||= event.kind === 'daemon-restarts';
    if (event.kind === 'edit') {
      const { resources, isProven } = event;
      this.edit = { kind: 'optional-stop', wanted: { resources, isProven } };
    }
    effects.push(...this.followEdit());
    if (event.kind === 'edit' && this.edit.kind !== 'none')
      effects.push(...this.install(withSettings(this.definitions, event.resources)));
    // The run waits for what the supervisor has just begun, and the supervisor follows what the run has done.
    effects.push(...supervisor.advance(run.situation));
    const mayRetry = !this.isLeaving && this.edit.kind !== 'optional-stop';
    effects.push(...run.advance({ clearance: supervisor.clearance(run.situation), mayRetry }));
    if (run.phase !== 'down') effects.push(...supervisor.advance(run.situation));
    return [...effects, ...run.takePostponed().flatMap((postponed) => this.step(postponed, now))];
  }

  private followEdit(): readonly RunEffect[] {
    const { run, supervisor, edit } = this;
    if (edit.kind === 'none' || !run.runs || run.suspended) return [];
    const { wanted } = edit;
    if (edit.kind === 'optional-stop') {
      const { critical, optional, isAwaited } = this.planOf(wanted);
      if (this.isLeaving || this.touchesUnmanaged(wanted.resources)) return [];
      supervisor.retire({ names: optional.outgoing, isAwaited });
      if (supervisor.retiring.length > 0) return [];
      run.beginEdit(critical);
      this.editedOptional = optional.incoming;
      this.edit = { kind: 'critical-stop', wanted };
    }
    const { slots, change } = run.situation;
    const outgoing = slots.all.filter(({ definition }) => change.retires(definition.name));
    if (!outgoing.every(({ action }) => action.is('stopped'))) return [];
    this.edit = { kind: 'none' };
    supervisor.retire(null);
    run.completeEdit(supervisor);
    return this.install(wanted.resources);
  }

  /** Divides an edit between the run and the supervisor. */
  private planOf({ resources, isProven }: Wanted) {
    const { starts, stops, restarts } = editOf(this.definitions, resources);
    const [before, after] = [this.definitions, resources].map((all) => namesOf(criticalIn(all)));
    const wasCritical = (name: string) => before?.includes(name) === true;
    const isCritical = (name: string) => after?.includes(name) === true;
    const outgoing = [...stops, ...restarts];
    const incoming = [...starts, ...restarts];
    const promoted = namesOf(this.supervisor.all).filter(isCritical);
    const critical: CriticalEdit = {
      outgoing: outgoing.filter(wasCritical),
      incoming: [...incoming.filter(isCritical), ...promoted],
      mustSettle: !isProven && (incoming.length > 0 || promoted.length > 0),
      isProven,
    };
    const optional = {
      outgoing: outgoing.filter((name) => !wasCritical(name)),
      incoming: incoming.filter((name) => !isCritical(name)),
    };
    return {
      critical,
      optional,
      isAwaited: critical.outgoing.length + critical.incoming.length > 0,
    };
  }

  private touchesUnmanaged(wanted: Definitions): boolean {
    return touchedBy(editOf(this.definitions, wanted)).some((name) => this.find(name)?.unmanaged);
  }

  /** A resource keeps its state, also if it becomes critical or optional. The guardian learns the list first. */
  private install(definitions: Definitions): readonly RunEffect[] {
    if (isEqual(definitions, this.definitions)) return [];
    const resources = definitions.map((definition): Resource => {
      const known = this.find(definition.name);
      if (known?.definition.type !== definition.type) return newResource(definition);
      return { definition, class: known.class, action: known.action, unmanaged: known.unmanaged };
    });
    const { critical, optional } = byRole(resources);
    this.definitions = definitions;
    this.supervisor.redefine(optional, definitions);
    return [{ kind: 'redefined', resources: definitions }, ...this.run.redefine(critical)];
  }

  private find(name: string): Resource | undefined {
    return this.run.situation.slots.find(name) ?? this.supervisor.find(name)?.resource;
  }
}

function byRole(resources: readonly Resource[]) {
  const definitions = criticalIn(resources.map(({ definition }) => definition));
  return {
    critical: resources.filter(({ definition }) => definitions.includes(definition)),
    optional: resources.filter(({ definition }) => !definitions.includes(definition)),
  };
}

/** Takes over only what starts and stops nothing, such as a timeout or a corrected stop command. */
function withSettings(present: Definitions, wanted: Definitions): Definitions {
  return present.map((old) => {
    const { critical: _, ...next } = wanted.find(({ name }) => name === old.name) ?? old;
    if (editOf([old], [next]).restarts.length > 0) return old;
    return { ...next, needs: old.needs, ...(old.critical === false && { critical: false }) };
  });
}

function failureAmong(optional: readonly Supervised[]): ResourceFailure | null {
  return optional.flatMap(({ state }) => state.failure ?? [])[0] ?? null;
}

function pendingUnless(failure: ResourceFailure | null): RunOutcome {
  return failure === null ? { kind: 'pending' } : { kind: 'failed', failure };
}
