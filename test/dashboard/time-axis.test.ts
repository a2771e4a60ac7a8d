import { expect, it } from 'vitest';
import { axisFor } from '../../src/dashboard/page/time-axis.ts';

it.each([
  [0, '20 s ago'],
  [100_000, '120 s ago'],
  [5 * 3_600_000, '24 h ago'],
  [1e12, '28 d ago'],
])('the axis for a period that began %i ms ago starts "%s"', (agoMs, label) => {
  const period = { kind: 'served', owner: 'node1', startMs: 0, endMs: null } as const;
  expect(axisFor([period], agoMs).labels[0]).toBe(label);
});
