/**
 * Keeps the optional resources of a group running beside its run (`supervised.ts`). It reads the run, and changes
 * nothing in it. The run learns one thing in return, the `Clearance`, and so waits for a fixed, short time at most.
 *
 * Compare Pacemaker's `critical=false`.
 */
import { nodeFenceOf } from '../cluster/critical.ts';
import type { ResourceDefinition } from '../cluster/definition.ts';
import { needsFencedStorage, withNeeds } from '../cluster/dependencies.ts';
import type { Millis } from '../lib/ids.ts';
import type { Situation } from './next-action.ts';
import { type Reporter, reportOf } from './run-report.ts';
import type { Resource } from './run-slots.ts';
import type { Clearance, Outlook, RunEffect, RunEvent } from './run-types.ts';
import { isStorageReady, outlookFor } from './run-view.ts';
import { type Place, Supervised } from './supervised.ts';

/** How long the graceful stop of an optional resource may take while the group waits for it. */
export const STOP_WITHIN_MS = { stopping: 5_000, failed: 500, lost: 0 } as const;
/** How long the group then waits for the kill. */
export const KILL_WITHIN_MS: Millis = 1_000;

type Options = Reporter & { readonly killTimeoutMs: Millis };
type Definitions = readonly ResourceDefinition[];

export class Supervisor {
  all: readonly Supervised[];
  /** An application has ended on the storage in this epoch. */
  hasWriterEnded = false;
  private readonly options: Options;
  /** They end, and do not start by their present definition again. `isAwaited`: a critical resource waits for that. */
  private outgoing: { readonly names: readonly string[]; readonly isAwaited: boolean } | null =
    null;
  private now: Millis = 0;

  /** `group` has all resources of the group. */
  constructor(options: Options, resources: readonly Resource[], group: Definitions) {
    this.options = options;
    this.all = resources.map((resource) => new Supervised(resource, this.placeOf(resource, group)));
  }

  get nextDeadlineMs(): Millis {
    const waitsMs = this.all.map(waitEndMs).filter((atMs) => atMs > this.now);
    return Math.min(...waitsMs, ...this.all.map(({ nextDeadlineMs }) => nextDeadlineMs));
  }

  find(name: string): Supervised | undefined {
    return this.all.find((supervised) => supervised.name === name);
  }

  note(event: RunEvent, now: Millis): void {
    this.now = now;
    if ('resource' in event) this.find(event.resource)?.note(event, now);
    for (const supervised of this.all) {
      const { name } = supervised;
      if (event.kind === 'unmanaged') supervised.setUnmanaged(event.resources.includes(name));
      if (event.kind === 'begin' && event.adopts && !event.idle?.includes(name))
        supervised.inherit();
    }
  }

  /** Begins all that the run's present situation calls for. */
  advance(run: Situation): readonly RunEffect[] {
    for (const supervised of this.all) this.endIfNeeded(supervised, run);
    for (const supervised of this.all) {
      const { resource, name } = supervised;
      const users = this.all.filter((other) => other.resource.definition.needs.includes(name));
      const areUsersDown = users.every(
        ({ isDown, resource }) => isDown || resource.action.isGivenUp,
      );
      const outlook = this.outlookOf(supervised, run);
      supervised.advance(this.now, { outlook, areUsersDown, isStorageReady: isStorageReady(run) });
      this.hasWriterEnded ||= resource.class === 'application' && resource.action.facts.isUnclean;
    }
    return this.all
      .flatMap((supervised) => supervised.takeEffects())
      .flatMap((effect): RunEffect | [] => {
        if (effect.kind !== 'report') return effect;
        // The history of a group that ends has more important lines.
        if ('cause' in run.state) return [];
        return { kind: 'propose', command: reportOf(this.options, effect.report) };
      });
  }

  clearance(run: Situation): Clearance {
    const left = this.all.filter(({ isDown }) => !isDown);
    const isInTheWay = (supervised: Supervised) =>
      this.now < waitEndMs(supervised) &&
      !supervised.resource.action.isGivenUp &&
      this.limitOf(supervised, run) !== null;
    if (left.some(isInTheWay)) return 'in-the-way';
    const hazards = left.filter(({ isHazard }) => isHazard);
    if (hazards.length === 0) return 'clear';
    return hazards.every(({ resource }) => resource.action.isGivenUp) ? 'unsafe' : 'ending';
  }

  /** The first step of an edit. Null: the edit is complete. */
  retire(outgoing: Supervisor['outgoing']): void {
    this.outgoing = outgoing;
  }

  /** The outgoing resources that the edit still waits for. */
  get retiring(): readonly Supervised[] {
    const isAwaited = (supervised: Supervised) =>
      supervised.isHazard ||
      (this.now < waitEndMs(supervised) && !supervised.resource.action.isGivenUp);
    return this.all.filter(
      (supervised) => this.retires(supervised) && !supervised.isDown && isAwaited(supervised),
    );
  }

  /** The optional resources are these from now on. `group` has all resources of the group. */
  redefine(resources: readonly Resource[], group: Definitions): void {
    this.all = resources.map((resource) => {
      const place = this.placeOf(resource, group);
      const known = this.all.find((supervised) => supervised.resource.action === resource.action);
      known?.redefine(resource.definition, place);
      if (known !== undefined) return known;
      const added = new Supervised(resource, place);
      added.join(this.now);
      return added;
    });
  }

  private retires({ name }: Supervised): boolean {
    return this.outgoing?.names.includes(name) === true;
  }

  private endIfNeeded(supervised: Supervised, run: Situation): void {
    const limitMs = this.limitOf(supervised, run);
    if (limitMs !== null) supervised.end(this.now + limitMs);
    if (this.retires(supervised))
      supervised.end(this.outgoing?.isAwaited ? this.now + STOP_WITHIN_MS.stopping : Infinity);
    const isEnding = (need: Supervised) => need !== supervised && need.killAtMs !== null;
    if (this.withOptionalNeeds(supervised).some(isEnding)) supervised.end(Infinity);
  }

  /** How long its stop may take, because the run is about to take away what it needs. Null: the run is not. */
  private limitOf(supervised: Supervised, run: Situation): Millis | null {
    const needs = this.withOptionalNeeds(supervised).flatMap(
      (each) => each.resource.definition.needs,
    );
    const outlook = outlookFor(needs, run);
    const ends = outlook === 'stopping' || outlook === 'failed' || outlook === 'lost';
    return ends ? STOP_WITHIN_MS[outlook] : null;
  }

  private outlookOf(supervised: Supervised, run: Situation): Outlook {
    const { needs } = supervised.resource.definition;
    const outlook = outlookFor(needs, run);
    if (outlook !== 'ready') return outlook;
    const areUp = needs.every((name) => this.find(name)?.isUp ?? true);
    return areUp && !this.retires(supervised) ? 'ready' : 'not-yet';
  }

  /** It and the optional resources that it needs, directly or through others. */
  withOptionalNeeds({ name }: Supervised): readonly Supervised[] {
    const definitions = this.all.map(({ resource }) => resource.definition);
    return withNeeds(definitions, [name]).flatMap((need) => this.find(need.name) ?? []);
  }

  private placeOf({ definition, class: kind }: Resource, group: Definitions): Place {
    return {
      isHazard: kind === 'address' || nodeFenceOf(definition, group) !== undefined,
      writes: kind === 'application' && needsFencedStorage(definition, group),
      killTimeoutMs: this.options.killTimeoutMs,
    };
  }
}

/** From then on, nothing waits for the end of a resource that is no hazard. */
function waitEndMs({ killAtMs }: Supervised): Millis {
  return (killAtMs ?? Infinity) + KILL_WITHIN_MS;
}
