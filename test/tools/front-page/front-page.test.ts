/** The README agrees with the saved benchmark results, and has a place for all that `npm run front-page` writes. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { README } from '../demo/shop-file.ts';
import { CHART, outageChart, savedFigures } from './outage-chart.ts';
import { fillReadme } from './readme.ts';

const page = readFileSync(README, 'utf8');

it('the chart and the outages under load are those of the saved results (else: npm run front-page)', () => {
  expect(readFileSync(CHART, 'utf8')).toBe(outageChart());
  expect(fillReadme(page, { samples: {}, figures: savedFigures() })).toBe(page);
});

it('every sample and figure is replaced, and nothing else', () => {
  const generated = {
    samples: { demo: 'first $&' },
    figures: { standby: '1 ms', disk: '2 ms' },
  };
  const filled = fillReadme(page, generated);
  expect(filled).toContain('sample=demo\nfirst $&\n```\n');
  expect(filled).not.toMatch(/<!-- standby -->(?!1 ms<)|<!-- disk -->(?!2 ms<)/);
  expect(filled.match(/^#.*/gm)).toEqual(page.match(/^#.*/gm));
});

it('a part without a place is an error', () => {
  expect(() => fillReadme(page, { samples: { gone: '' }, figures: {} })).toThrow('"gone"');
});
