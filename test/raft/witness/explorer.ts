/** A breadth-first search through every history of two servers and a witness. */
import type { WitnessScope } from './scopes.ts';
import { type World, Worlds } from './worlds.ts';

type Trail = { readonly words: string; readonly before: Trail } | null;

/** Returns a function that gives equal texts for equal worlds. Most parts are shared, so each is encoded once. */
function keys(): (world: World) => string {
  const byText = new Map<string, number>();
  const byObject = new WeakMap<object, number>();
  const number = (part: object | null): number => {
    const known = part === null ? -1 : byObject.get(part);
    if (known !== undefined || part === null) return known ?? -1;
    const text = JSON.stringify(part);
    const found = byText.get(text) ?? byText.size;
    byText.set(text, found);
    byObject.set(part, found);
    return found;
  };
  return ({ servers, record, late, left, signed, past, messages }) => {
    const parts = servers.map((server) => [
      server.node,
      server.wish,
      [server.proxy, server.command, server.outcome].map(number),
    ]);
    return [parts, [record, late, left].map(number), signed, past, messages].join();
  };
}

function traceOf(trail: Trail): readonly string[] {
  return trail === null ? [] : [...traceOf(trail.before), trail.words];
}

/** `story` is the shortest history that breaks a rule, or empty. */
export function explore(scope: WitnessScope) {
  const worlds = new Worlds(scope);
  const keyOf = keys();
  const seen = new Set<string>();
  const end = (scenario: readonly string[]) => ({
    story: scenario,
    landmarks: [...worlds.catalogue.landmarks()],
  });
  const level: (readonly [World, Trail])[] = [[worlds.first(), null]];
  while (level.length > 0) {
    for (const [from, before] of level.splice(0)) {
      for (const [words, move] of worlds.moves(from)) {
        const world = { ...from };
        move(world);
        const [broken] = world.violations;
        if (broken !== undefined)
          return end([...traceOf(before), words, `${broken.invariant}: ${broken.story}`]);
        if (seen.size < seen.add(keyOf(world)).size) level.push([world, { words, before }]);
      }
    }
  }
  return end([]);
}
