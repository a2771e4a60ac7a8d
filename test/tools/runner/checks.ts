/** What the tier `fast` checks beside its tests. */
import { join } from 'node:path';
import { ROOT } from '../tiers.ts';

export const bin = (name: string): string => join(ROOT, 'node_modules/.bin', name);

/** With one thread, tsc needs the least CPU time, and leaves the rest to the tests. */
const TSC = [bin('tsc'), '--noEmit', '--singleThreaded'];

export const CHECKS: Readonly<Record<string, readonly string[]>> = {
  types: TSC,
  "the dashboard's types": [...TSC, '-p', 'src/dashboard/page'],
  lint: [bin('biome'), 'check', '--error-on-warnings', '.'],
  'unused code': [bin('knip'), '--production'],
};
