/**
 * Follows what operators change in a group that runs here: new definitions, restarts and reloads. This class says when
 * they are complete, so that the commands can wait for that. `owner/group-resources.ts` carries them out.
 *
 * A new probe is *unproven* until it has succeeded once. A typing error in it must not restart a healthy application.
 */
import type { Command, ResourceFailure } from '../../cluster/command.ts';
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { editOf } from '../../cluster/edit.ts';
import type { GroupState, ResourceOrder } from '../../cluster/state.ts';
import { isEqual } from '../../lib/equal.ts';
import type { GroupResources } from '../../owner/group-resources.ts';
import type { RunOutcome, RunResource } from '../../owner/run-types.ts';
import { classOf } from '../../resources/manifests.ts';

type Resources = readonly ResourceDefinition[];
type Guard = Pick<Extract<Command, { kind: 'edited' }>, 'group' | 'expectedEpoch' | 'node'>;

/** `proven`: the same resource with the probe that has worked. Null: there is none. */
export type ProbeTrial = { readonly proven: ResourceDefinition | null };
type Unproven = ProbeTrial & { failure: ResourceFailure | null };

export class GroupChanges {
  /** The revision that the run has got. Null: none yet, because the group is inherited. */
  revision: number | null;
  private readonly guard: Guard;
  private readonly unproven = new Map<string, Unproven>();
  /** The last report about an edit. */
  private reported = '';
  /** Orders up to this one have begun. */
  private lastOrderId = 0;
  /** By resource: the id of its restart that is under way. */
  private readonly restarts = new Map<string, number>();

  constructor(guard: Guard, revision: number | null, unproven: readonly string[] = []) {
    this.guard = guard;
    this.revision = revision;
    for (const name of unproven) this.unproven.set(name, { proven: null, failure: null });
  }

  get unprovenNames(): readonly string[] {
    return [...this.unproven.keys()];
  }

  trialOf(resource: string): ProbeTrial | undefined {
    const unproven = this.unproven.get(resource);
    return unproven && { proven: unproven.proven };
  }

  /** Call it before a serving run gets the new resources. */
  doubtNewProbes(before: Resources, after: Resources): void {
    const { restarts } = editOf(before, after);
    for (const name of this.unprovenNames)
      if (!after.some((resource) => resource.name === name)) this.unproven.delete(name);
    for (const resource of after.filter((candidate) => classOf(candidate) === 'application')) {
      const { name } = resource;
      const old = before.find((candidate) => candidate.name === name);
      if (old !== undefined && isEqual(probeOf(old), probeOf(resource))) continue;
      const proven = this.unproven.has(name) ? this.unproven.get(name)?.proven : old;
      const isSameProcess = proven != null && !restarts.includes(name);
      this.unproven.set(name, { proven: isSameProcess ? proven : null, failure: null });
    }
  }

  /** A new daemon knows only the names of the unproven probes. `proven` is the last definition that has worked. */
  recallProbes(proven: Resources, current: Resources): void {
    const { restarts } = editOf(proven, current);
    for (const old of proven.filter(({ name }) => !restarts.includes(name))) {
      const unproven = this.unproven.get(old.name);
      if (unproven?.proven === null) this.unproven.set(old.name, { ...unproven, proven: old });
    }
  }

  /** A start waits for the readiness probe that has worked, so that a wrong new one keeps nothing down. */
  forStart(definition: ResourceDefinition): ResourceDefinition {
    const proven = this.unproven.get(definition.name)?.proven;
    if (!proven) return definition;
    const { readiness: _, ...parameters } = definition.parameters;
    const { readiness } = proven.parameters;
    if (readiness === undefined) return { ...definition, parameters };
    return { ...definition, parameters: { ...parameters, readiness } };
  }

  /** `detail` says why the probe has failed. Null: it has succeeded. */
  probeTried(resource: string, detail: string | null): void {
    const unproven = this.unproven.get(resource);
    if (detail === null) this.unproven.delete(resource);
    else if (unproven) unproven.failure = { resource, code: 'PROBE_UNPROVEN', detail };
  }

  /** Returns the orders that must begin now, by resource. */
  takeOrders({ orders = {} }: GroupState): readonly (readonly [string, ResourceOrder])[] {
    const due = Object.entries(orders).filter(
      ([, { id, isDone }]) => id > this.lastOrderId && !isDone,
    );
    for (const [resource, { id, verb }] of due) {
      this.lastOrderId = Math.max(this.lastOrderId, id);
      if (verb === 'restart') this.restarts.set(resource, id);
    }
    return due;
  }

  orderDone(resource: string, id: number, failure: ResourceFailure | null): Command {
    const { group, expectedEpoch } = this.guard;
    return { kind: 'order-done', group, expectedEpoch, resource, id, failure };
  }

  /** The reports that are due now. */
  reports(resources: GroupResources, committed: GroupState): readonly Command[] {
    const restarts = [...this.restarts].flatMap(([resource, id]) => {
      const outcome = resources.restartOutcome(resource);
      if (outcome.kind === 'pending') return [];
      this.restarts.delete(resource);
      return this.orderDone(resource, id, failureOf(outcome));
    });
    return [...restarts, ...this.editReport(resources, committed)];
  }

  private editReport(
    resources: GroupResources,
    { edit, revision }: GroupState,
  ): readonly Command[] {
    if (edit === undefined || revision !== this.revision) return [];
    const outcome = this.editOutcome(resources);
    if (outcome.kind === 'pending') return [];
    const [failure, { hasLeftovers }] = [failureOf(outcome), resources];
    const news = [revision, failure?.resource, hasLeftovers].join();
    if (news === this.reported) return [];
    this.reported = news;
    return [{ kind: 'edited', ...this.guard, revision, failure, hasLeftovers }];
  }

  /** The failure of an optional resource counts last, because it rolls nothing back. */
  private editOutcome(resources: GroupResources): RunOutcome {
    const { editOutcome } = resources;
    if (editOutcome.kind !== 'done') return editOutcome;
    // Only a resource that is watched can answer.
    const managed = resources.states().filter(({ unmanaged }) => !unmanaged);
    const probesOf = (states: readonly RunResource[]) =>
      states.flatMap(({ name }) => this.unproven.get(name) ?? []);
    const ofCritical = probesOf(managed.filter(({ isOptional }) => !isOptional));
    const failure =
      ofCritical.length > 0
        ? failureAmong(ofCritical)
        : (resources.optionalFailure ?? failureAmong(probesOf(managed)));
    if (failure !== null) return { kind: 'failed', failure };
    return { kind: ofCritical.length > 0 ? 'pending' : 'done' };
  }
}

function failureAmong(probes: readonly Unproven[]): ResourceFailure | null {
  return probes.find(({ failure }) => failure !== null)?.failure ?? null;
}

function failureOf(outcome: RunOutcome): ResourceFailure | null {
  return outcome.kind === 'failed' ? outcome.failure : null;
}

function probeOf({ parameters, monitorTimeoutMs }: ResourceDefinition) {
  return [
    parameters['readiness'],
    parameters['monitor'],
    parameters['check-level'],
    monitorTimeoutMs,
  ];
}
