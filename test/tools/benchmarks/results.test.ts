import { expect, test } from 'vitest';
import { merged, resultsDirectory, SAVE_VARIABLE } from '../../../benchmarks/results.ts';

test('what was measured again takes the place of its line; the others stay', () => {
  const old = [
    { peer: 'keepalived', tuning: 'default', ms: 3000 },
    { peer: 'pacemaker', tuning: 'default', ms: 8000 },
  ];
  const fresh = [
    { peer: 'pacemaker', tuning: 'default', ms: 7000 },
    { peer: 'pacemaker', tuning: 'tuned', ms: 3000 },
  ];
  expect(merged(old, fresh, ['peer', 'tuning'])).toEqual([old[0], ...fresh]);
});

test('only a run with --save writes into the tracked directory', () => {
  expect(resultsDirectory({ [SAVE_VARIABLE]: '1' })).toMatch(/benchmarks\/results$/);
  expect(resultsDirectory({ [SAVE_VARIABLE]: '0' })).toContain('node_modules/.cache');
  expect(resultsDirectory({})).toContain('node_modules/.cache');
});
