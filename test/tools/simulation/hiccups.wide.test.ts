/** Dead is not slow: trouble that lasts is no hiccup. */
import { describe, expect, it } from 'vitest';
import { expectPromisesKept } from './expect-promises.ts';
import { play } from './run.ts';
import { scenarioScript } from './scenarios.ts';
import type { Script } from './script.ts';

const rulesBrokenBy = async (script: Script) =>
  (await play({ script })).violations.map(({ rule }) => rule);

describe('trouble that lasts', () => {
  it('in one process costs an orderly restart, however slow its stop is', async () => {
    await expectPromisesKept(scenarioScript('slow restarts', 1));
  });

  it.each(['silent storage', 'hung applications'] as const)('moves the group: %s', async (name) => {
    const { assignments } = await expectPromisesKept(scenarioScript(name, 1));
    expect(assignments).toBe(2);
  });
});

describe('control: a checker reports', () => {
  it('the move after a real fault, if the script calls it a hiccup', async () => {
    const script = { ...scenarioScript('silent storage', 1), harmless: true };
    expect(await rulesBrokenBy(script)).toContain('no needless move');
  });

  it('a group that has not moved in time', async () => {
    const script = { ...scenarioScript('silent storage', 1), safetyMs: 20_000 };
    expect(await rulesBrokenBy(script)).toEqual(['liveness']);
  });
});
