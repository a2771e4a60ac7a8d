/** A run of five resources, and the means to play its actions. */
import { expect } from 'vitest';
import type { ResourceClass, ResourceDefinition } from '../../../src/cluster/definition.ts';
import { GroupRun } from '../../../src/resources/run/group-run.ts';
import type { ActionVerb, RunEffect } from '../../../src/resources/run/run-types.ts';

const CLASSES: Readonly<Record<string, ResourceClass>> = {
  disk: 'disk',
  filesystem: 'mount',
  'virtual-mac': 'address',
  'floating-ip': 'address',
  route: 'address',
  application: 'application',
};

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
  {
    abandoned,
    ...how
  }: {
    readonly abandoned?: null;
    readonly idle?: readonly string[];
    readonly adopts?: true;
    readonly dispensable?: readonly string[];
    readonly changed?: readonly string[];
  } = {},
): { run: GroupRun; effects: readonly RunEffect[] } {
  const run = new GroupRun({
    group: 'g',
    epoch: 7,
    node: 'node1',
    incarnation: 1,
    resources,
    classOf: (givenResource) => CLASSES[givenResource.type] ?? 'application',
    visibleFromMs,
    restarts: { count: restarts, windowMs: 1_000 },
    killTimeoutMs: 1_000,
    ...(abandoned === null && { abandoned }),
  });
  return { run, effects: run.step({ kind: 'begin', ...how }, 0) };
}

export function acts(effects: readonly RunEffect[]): string[] {
  return effects.flatMap((e) => (e.kind === 'act' ? [`${e.verb} ${e.resource}`] : []));
}

export function watching(effects: readonly RunEffect[]): string[] {
  return effects.flatMap((e) =>
    e.kind === 'watch' || e.kind === 'unwatch' ? [`${e.kind} ${e.resource}`] : [],
  );
}

export function states(run: GroupRun): Readonly<Record<string, string>> {
  return Object.fromEntries(run.resources().map(({ name, state }) => [name, state]));
}

export function proposed(effects: readonly RunEffect[]): string[] {
  return effects.flatMap((e) => (e.kind === 'propose' ? [e.command.kind] : []));
}

export function done(run: GroupRun, verb: ActionVerb, name: string, now = 0, ok = true) {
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

export function writesChecked(run: GroupRun, name: string, code: string | null, now = 0) {
  return run.step({ kind: 'writes-checked', resource: name, code, detail: '' }, now);
}

/** Plays every action to its end but `stop`, which stays under way. */
export function playUntil(
  run: GroupRun,
  effects: readonly RunEffect[],
  stop: string,
  now = 0,
): RunEffect[] {
  const all: RunEffect[] = [...effects];
  for (let i = 0; i < all.length; i += 1) {
    const effect = all[i];
    if (effect?.kind === 'check-writes' && stop !== 'check-writes')
      all.push(...writesChecked(run, effect.resource, null, now));
    if (effect?.kind !== 'act' || `${effect.verb} ${effect.resource}` === stop) continue;
    all.push(...done(run, effect.verb, effect.resource, now));
  }
  return all;
}

/** Plays every action to its end, at once, until nothing is asked any more. */
export function play(run: GroupRun, effects: readonly RunEffect[], now = 0): RunEffect[] {
  return playUntil(run, effects, '', now);
}

export function serving(resources: readonly ResourceDefinition[] = RESOURCES): GroupRun {
  const { run, effects } = begin(0, resources);
  play(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
  expect(run.phase).toBe('serving');
  return run;
}
