/** Every mutant is caught by the test or the scenario that is named for it. */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';

const HOURS = { timeout: 7_200_000 };

it.for(['raft', 'system'])('the mutants of the part %s', HOURS, async (part, { signal }) => {
  const words = ['test/tools/mutants/main.ts', '--designated', '--json', '--part', part];
  const { stdout } = spawn(process.execPath, words, {
    signal,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const { caught, verdicts } = JSON.parse((await text(stdout)).trim().split('\n').at(-1) ?? '');
  expect(verdicts.filter(({ outcome }: { outcome: string }) => outcome !== 'caught')).toEqual([]);
  expect(caught).toBeGreaterThan(0);
});
