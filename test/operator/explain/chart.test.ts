import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PHASES } from '../../../src/lib/phases.ts';
import { timelineChart } from '../../../src/operator/explain/chart/timeline-chart.ts';
import { timelineSvg } from '../../../src/operator/explain/chart/timeline-svg.ts';
import { OUTAGE, RECOVERY, TIMELINE } from '../server/fake-history.ts';

describe('the chart', () => {
  it('says in a sentence what it shows', () => {
    const { title, description } = timelineChart(TIMELINE);
    expect(title).toBe('ledger  epoch 6  failover from node1 to node2');
    expect(description).toMatch(
      /^358 ms in all: detect on node3 204 ms, .*serve app on node2 20 ms\.$/,
    );
  });

  it('has round ticks, few of them, whatever it lasts', async () => {
    expect(timelineChart(TIMELINE).ticks.map(({ label }) => label)).toEqual([
      '0 ms',
      '100 ms',
      '200 ms',
      '300 ms',
    ]);
    await fc.assert(
      fc.property(fc.double({ min: 0, max: 1e7, noNaN: true }), (durationMs) => {
        const timings = TIMELINE.timings.slice(0, 1).map((timing) => ({ ...timing, durationMs }));
        const { ticks, endMs } = timelineChart({ ...RECOVERY, timings });
        expect(ticks.length).toBeGreaterThan(1);
        expect(ticks.length).toBeLessThanOrEqual(7);
        for (const { atMs } of ticks) expect(atMs).toBeLessThanOrEqual(endMs);
      }),
    );
  });
});

describe('the picture', () => {
  const rects = (svg: string): readonly string[] =>
    [...svg.matchAll(/<rect class="(lost|taken|up)" x="([\d.]+)"[^>]*width="([\d.]+)"/g)].map(
      ([, kind, x, width]) => `${kind} ${x} ${width}`,
    );

  it('draws each bar where the model has it', () => {
    expect(rects(timelineSvg(TIMELINE))).toEqual([
      'lost 340 273.5',
      'lost 613.5 24.2',
      'lost 637.7 8',
      'taken 645.7 18.8',
      'up 664.5 81.8',
      'up 699.3 2.7',
      'up 746.3 46.9',
      'up 793.2 26.8',
    ]);
  });

  it('names all phases in words, and has title and description for those who do not see it', () => {
    const recovery = { phase: 'recover', node: 'node2', incarnation: 1 } as const;
    const timings = [...TIMELINE.timings, { ...recovery, startedMs: 610, durationMs: 0 }];
    const svg = timelineSvg({ ...RECOVERY, timings });
    for (const phase of PHASES) expect(svg).toContain(`>${phase}<`);
    expect(svg).toContain('role="img"');
    expect(svg).toMatch(/<title id="chart-title">volume ledger {2}generation 4/);
    expect(svg).toMatch(/<desc id="chart-description">silence on lan-a/);
  });

  it('fetches nothing and runs nothing, whatever names and words are in it', () => {
    const evil = '"><script>alert(1)</script>&\u0007';
    const parts = OUTAGE.parts?.map((part) => ({ ...part, resource: evil, node: evil })) ?? [];
    const outage = { ...OUTAGE, to: evil, cause: { ...OUTAGE.cause, detail: evil }, parts };
    const svg = timelineSvg({ ...TIMELINE, group: evil, outage });
    expect(svg).not.toMatch(/<script|<image|href=|url\(/);
    expect(svg).not.toContain('\u0007');
    expect(svg.match(/</g)?.length).toBe(svg.match(/>/g)?.length);
  });

  it('of nothing says so', () => {
    const svg = timelineSvg({ ...RECOVERY, timings: [] });
    expect(svg).toContain('no phase was measured');
  });
});
