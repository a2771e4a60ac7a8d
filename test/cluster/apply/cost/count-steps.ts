/**
 * Prints how many steps `apply` takes for each worst case, as JSON. V8 counts each call and each block of `src/`.
 * It counts only in code that it compiles after the start, so this runs as a process of its own.
 */
import { Session } from 'node:inspector/promises';

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
const { apply } = await import('../../../../src/cluster/apply/apply.ts');
const { WORST_CASES } = await import('./worst-cases.ts');

/** Since the last call. */
async function steps(): Promise<number> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return result
    .filter(({ url }) => url.startsWith(new URL('../../../../src/', import.meta.url).href))
    .flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
    .reduce((sum, { count }) => sum + count, 0);
}

const costs = [];
for (const [kind, cases] of Object.entries(WORST_CASES)) {
  for (const [state, fields] of cases) {
    await steps();
    const { outcome } = apply(state, 1, { kind, ...fields } as Parameters<typeof apply>[2]);
    costs.push({ kind, outcome: outcome.ok ? 'ok' : outcome.code, steps: await steps() });
  }
}
console.log(JSON.stringify(costs));
