import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { beginOutage } from '../../../src/cluster/outages/course.ts';
import type { Step } from '../../../src/cluster/outages/schema.ts';
import { STAGE_KINDS } from '../../../src/lib/outage.ts';
import { partsText } from '../../../src/operator/explain/outage.ts';
import { partsOf } from '../../../src/operator/status/outage-parts.ts';

const begun = beginOutage({
  atMs: 0,
  from: 'n1',
  epoch: 1,
  cause: { kind: 'other', node: 'n1', detail: '' },
});
const step = (resource: string, atMs: number, durationMs: number): Step => {
  return { phase: 'serve', resource, node: 'n2', atMs, durationMs, takeover: 1 };
};

it('of steps that overlap, the one that ends last gets the common time', () => {
  const steps = [
    step('db', 100, 3_700),
    step('ip', 120, 2),
    step('app', 3_800, 300),
    step('proxy', 3_900, 400),
  ];
  const stages = [...begun.stages, { kind: 'takeover', atMs: 90 } as const];
  const parts = partsOf({ ...begun, stages, steps }, 4_305) ?? [];
  expect(partsText(parts)).toBe(
    'waiting with the old owner 90 ms, waiting for lease and commits 15 ms, ' +
      'db 3.7 s, ip 0 ms, app 100 ms, proxy 400 ms',
  );
  expect(parts.find(({ resource }) => resource === 'app')).toMatchObject({
    offsetMs: 3_800,
    ranMs: 300,
  });
});

it('the parts add up to the whole, wherever the clocks have put the steps and the stages', async () => {
  const ms = fc.integer({ min: -500, max: 5_000 });
  const steps = fc.array(
    fc.tuple(ms, fc.nat(2_000)).map(([atMs, length]) => step('app', atMs, length)),
  );
  const stages = fc.array(fc.record({ kind: fc.constantFrom(...STAGE_KINDS), atMs: ms }), {
    minLength: 1,
  });
  await fc.assert(
    fc.property(
      steps,
      stages,
      fc.nat(3_000),
      fc.nat(3_000),
      (steps, stages, knownFromMs, knownMs) => {
        const endMs = knownFromMs + knownMs;
        const parts = partsOf({ ...begun, steps, stages, knownFromMs }, endMs) ?? [];
        expect(parts.reduce((sum, { durationMs }) => sum + durationMs, 0)).toBe(endMs);
        expect(parts.filter(({ resource }) => resource)).toHaveLength(steps.length);
        expect(
          parts.filter(({ offsetMs, durationMs }) => offsetMs < 0 || offsetMs + durationMs > endMs),
        ).toEqual([]);
      },
    ),
  );
});
