/** A breadth-first search through every history of a scope. It ends at the shortest one that does harm. */
import { FEATURE_LEVEL } from '../../../src/cluster/level.ts';
import { isQuiet, membershipOf } from '../../../src/cluster/volume-queries.ts';
import { applyAll, founded } from '../../cluster/a-cluster.ts';
import { aVolume, usingVolume } from '../a-volume.ts';
import type { Scope } from './scopes.ts';
import { Steps } from './steps.ts';
import { type Harm, type Protocol, volumeIn, type World } from './world.ts';

export type Finding = {
  readonly worlds: number;
  readonly isComplete: boolean;
  readonly harm: Harm | null;
  readonly story: readonly string[];
};
type Trail = { readonly text: string; readonly before: Trail } | null;

/** With `only`, a history that does another harm just ends. */
export function explore(
  protocol: Protocol,
  scope: Scope,
  mostWorlds: number,
  only?: Harm,
): Finding {
  const steps = new Steps(protocol);
  const known = new Set<string>();
  const found = (harm: Harm | null, trail: Trail): Finding => ({
    worlds: known.size,
    isComplete: false,
    harm,
    story: traceOf(trail),
  });
  let level: (readonly [World, Trail])[] = [[firstWorld(steps, scope), null]];
  while (level.length > 0) {
    const next: typeof level = [];
    for (const [world, before] of level) {
      if (known.size > mostWorlds) return found(null, null);
      const ordinary = [...steps.ordinary(world)];
      if (ordinary.length === 0 && (only ?? 'stuck') === 'stuck' && !isSettled(world))
        return found('stuck', before);
      for (const [text, after] of [...ordinary, ...steps.incidents(world)]) {
        if (after.harm !== undefined && after.harm !== (only ?? after.harm)) continue;
        if (after.harm !== undefined) return found(after.harm, { text, before });
        if (known.size < known.add(steps.keyOf(after)).size) next.push([after, { text, before }]);
      }
    }
    level = next;
  }
  return { ...found(null, null), isComplete: true };
}

/** Every member runs, and every other machine holds nothing. This needs no timeout. */
function isSettled(world: World): boolean {
  const volume = volumeIn(world);
  return (
    isQuiet(volume) &&
    world.machines.every(({ node, run, kernel }) =>
      membershipOf(volume, node) === null
        ? run === null && kernel === null
        : run?.phase === 'member' && kernel?.isRunning && kernel.recovered === volume.generation,
    )
  );
}

/** The first members have joined without an incident, and the first one owns the group if the scope needs it. */
function firstWorld(steps: Steps, { machines, members, budget }: Scope): World {
  const state = applyAll(
    { ...founded, level: FEATURE_LEVEL },
    {
      kind: 'define-volume',
      definition: aVolume({ interconnect: 'net-a' }),
      expectedRevision: 0,
      by: 'test',
    },
    {
      kind: 'define-group',
      definition: { group: 'web', preferred: [], resources: [usingVolume()] },
      expectedRevision: 1,
      by: 'test',
    },
  );
  const idle = {
    seen: null,
    run: null,
    lastEpoch: 0,
    mustLeave: false,
    calls: [],
    reports: [],
    kernel: null,
    key: 0,
  };
  let world: World = {
    state,
    machines: Array.from({ length: machines }, (_, i) => ({ node: `n${i + 1}`, ...idle })),
    writers: [],
    journals: [],
    ownerEpoch: 0,
    budget: [
      ...Array(members).fill(['join']),
      ...budget.filter((kinds) => kinds.includes('assign')),
    ],
  };
  for (;;) {
    const [step = steps.incidents(world).next().value] = steps.ordinary(world);
    if (step === undefined) return { ...world, budget };
    world = step[1];
  }
}

function traceOf(trail: Trail): readonly string[] {
  return trail === null ? [] : [...traceOf(trail.before), trail.text];
}
