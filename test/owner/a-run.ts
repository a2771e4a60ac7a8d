/** A run of five resources, and the means to play its actions. */
import { expect } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { GroupResources } from '../../src/owner/group-resources.ts';
import type { ActionVerb, RunEffect, RunEvent } from '../../src/owner/run-types.ts';

export function resource(name: string, type: string, needs: readonly string[]): ResourceDefinition {
  return {
    name,
    type,
    needs,
    parameters: {},
    startTimeoutMs: 1_000,
    stopTimeoutMs: 1_000,
    monitorIntervalMs: 100,
    monitorTimeoutMs: 100,
  };
}

export const RESOURCES = [
  resource('lun', 'disk', []),
  resource('data', 'filesystem', ['lun']),
  resource('mac', 'virtual-mac', []),
  resource('ip', 'floating-ip', ['mac']),
  resource('ledger', 'application', ['data', 'ip']),
];

export function begin(
  visibleFromMs = 0,
  resources: readonly ResourceDefinition[] = RESOURCES,
  restarts = 1,
  how: Omit<Extract<RunEvent, { kind: 'begin' }>, 'kind'> = {},
): { run: GroupResources; effects: readonly RunEffect[] } {
  const run = new GroupResources({
    group: 'g',
    epoch: 7,
    node: 'node1',
    incarnation: 1,
    resources,
    visibleFromMs,
    restarts: { count: restarts, windowMs: 1_000 },
    killTimeoutMs: 1_000,
  });
  return { run, effects: run.step({ kind: 'begin', ...how }, 0) };
}

export function acts(effects: readonly RunEffect[]): string[] {
  return effects.flatMap((e) => {
    if (e.kind === 'adopt') return `adopt ${e.resource}`;
    return e.kind === 'act' ? `${e.verb} ${e.resource}` : [];
  });
}

export const isSuspended = ({ run }: GroupResources) => run.suspended;
export const isSilent = ({ run }: GroupResources) => run.silent;
export const blockerOf = ({ run }: GroupResources) => run.blockedBy;

export function watching(effects: readonly RunEffect[]): string[] {
  return effects.flatMap((e) =>
    e.kind === 'watch' || e.kind === 'unwatch' ? [`${e.kind} ${e.resource}`] : [],
  );
}

export function states(run: GroupResources): Readonly<Record<string, string>> {
  return Object.fromEntries(run.states().map(({ name, state }) => [name, state]));
}

export function proposed(effects: readonly RunEffect[]): string[] {
  return effects.flatMap((e) => (e.kind === 'propose' ? [e.command.kind] : []));
}

export function done(run: GroupResources, verb: ActionVerb, name: string, now = 0, ok = true) {
  const end = {
    ok,
    code: ok ? null : 'START_FAILED',
    detail: '',
    startedMs: now,
    endedMs: now,
    spawnedMs: null,
  };
  return run.step({ kind: 'action-done', resource: name, verb, end }, now);
}

export function writesChecked(run: GroupResources, name: string, code: string | null, now = 0) {
  return run.step({ kind: 'writes-checked', resource: name, code, detail: '' }, now);
}

/** Plays every action to its end but `stop`, which stays under way. */
export function playUntil(
  run: GroupResources,
  effects: readonly RunEffect[],
  stop: string,
  now = 0,
): RunEffect[] {
  const all: RunEffect[] = [...effects];
  for (let i = 0; i < all.length; i += 1) {
    const effect = all[i];
    if (effect?.kind === 'check-writes' && stop !== 'check-writes')
      all.push(...writesChecked(run, effect.resource, null, now));
    if (effect?.kind === 'adopt' && stop !== `adopt ${effect.resource}`)
      all.push(...done(run, 'start', effect.resource, now));
    if (effect?.kind !== 'act' || `${effect.verb} ${effect.resource}` === stop) continue;
    all.push(...done(run, effect.verb, effect.resource, now));
  }
  return all;
}

/** Plays every action to its end, at once, until nothing is asked any more. */
export function play(run: GroupResources, effects: readonly RunEffect[], now = 0): RunEffect[] {
  return playUntil(run, effects, '', now);
}

export function serving(resources: readonly ResourceDefinition[] = RESOURCES): GroupResources {
  const { run, effects } = begin(0, resources);
  play(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
  expect(run.phase).toBe('serving');
  return run;
}

export const SIDECAR = resource('sidecar', 'application', ['ledger']);
export const EXPORTER = {
  ...resource('exporter', 'application', ['ledger']),
  critical: false,
} as const;
export const PROOF = ['start lun', 'start data'];

type Resources = readonly ResourceDefinition[];

export function changed(all: Resources, name: string, change: object): Resources {
  return all.map((known) => (known.name === name ? { ...known, ...change } : known));
}

/** `isProven`: it is a rollback, or the group was down. */
export function edit(
  run: GroupResources,
  resources: Resources,
  { now = 0, isProven = false } = {},
) {
  const restarts = { count: 1, windowMs: 1_000 };
  return run.step({ kind: 'edit', resources, restarts, isProven }, now);
}

export function crash(run: GroupResources, name: string, now = 0) {
  const failure = { code: 'APPLICATION_EXITED', detail: 'status 1' };
  return run.step({ kind: 'broken', resource: name, ...failure }, now);
}

/** Lets the next deadline come. */
export function wait(run: GroupResources) {
  return run.step({ kind: 'deadline' }, run.nextDeadlineMs);
}

/** The stop that is under way fails, and so do that many kills. */
export function outlive(run: GroupResources, name: string, kills: number): readonly RunEffect[] {
  const verbs: ActionVerb[] = ['stop', ...Array.from({ length: kills }, () => 'kill' as const)];
  return verbs.flatMap((verb) => done(run, verb, name, 0, false));
}
