import { expect, test } from 'vitest';
import { merged } from '../../../benchmarks/results.ts';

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
