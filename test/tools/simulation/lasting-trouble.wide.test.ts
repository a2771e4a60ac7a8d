/** Dead is not slow: trouble that lasts is no hiccup. */
import { describe, expect, it } from 'vitest';
import { expectGuaranteesKept } from './expect-promises.ts';
import { play } from './run.ts';
import { scenarioScript } from './scenarios.ts';
import type { Script } from './script.ts';

const rulesBrokenBy = async (script: Script) =>
  (await play({ script })).violations.map(({ rule }) => rule);

describe('trouble that lasts', () => {
  it('in one process costs an orderly restart, however slow its stop is', async () => {
    await expectGuaranteesKept(scenarioScript('slow restarts', 1));
  });

  it.each(['silent storage', 'hung applications'] as const)('moves the group: %s', async (name) => {
    const { assignments } = await expectGuaranteesKept(scenarioScript(name, 1));
    expect(assignments).toBe(2);
  });
});

describe("the clients' network", () => {
  it.each([1, 4])('moves the group off an owner without the VLAN, in seed %i', async (seed) => {
    const { assignments } = await expectGuaranteesKept(scenarioScript('missing VLANs', seed));
    expect(assignments).toBe(2);
  });

  it.each([1, 4, 17])('moves nothing behind isolated ports, in seed %i', async (seed) => {
    await expectGuaranteesKept(scenarioScript('isolated ports', seed));
  });

  it('moves nothing under a flood of frames', async () => {
    const { assignments } = await expectGuaranteesKept(scenarioScript('flooded owners', 1));
    expect(assignments).toBe(1);
  });

  it('control: without hellos, the group stays on an owner without the VLAN', async () => {
    const script = scenarioScript('missing VLANs', 1);
    const setting = { ...script.setting, hellos: false };
    expect(await rulesBrokenBy({ ...script, setting })).toEqual(['liveness']);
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
