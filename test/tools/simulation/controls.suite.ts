/** A mechanism is switched off, and a checker has to say so. `simulation.test.ts` has two cheap controls more. */
import { describe, expect, it } from 'vitest';
import { callWithMutant } from '../mutants/call.ts';
import { seekHarm, shrinkAndPlay } from './controls.ts';
import { play } from './run.ts';
import type { Sabotage } from './sabotage.ts';
import type { ScenarioName } from './scenarios.ts';
import { type Script, scriptOf } from './script.ts';

/** What is switched off, the rules that may speak, and what shows it in one of its first seeds. */
const MUTANTS: readonly (readonly [string, RegExp, ScenarioName])[] = [
  ['no-fence', /one writer|late write/, 'silenced owners'],
  ['preempt-without-abort', /late write/, 'writes'],
  ['no-lease', /lease|one answer|one application/, 'silenced owners'],
  ['no-epoch', /lease|one answer|one application/, 'silenced owners'],
  ['previous-owner-switched-off', /no needless power fence/, 'failed fences'],
  ['power-duty-not-inherited', /one fenced application/, 'failed fences'],
  ['suspended-address-not-removed', /one answer/, 'flushed owners'],
  ['no-guardian', /lease|one answer|one application/, 'silenced owners'],
  ['one-refusal-is-enough', /no needless restart/, 'missed probes'],
  ['degraded-is-a-failure', /no needless restart/, 'degraded probes'],
  ['slow-disk-is-proof', /no needless kill/, 'paused arrays'],
  ['standby-need-not-stay-fit', /no needless move/, 'paused arrays'],
  ['pause-of-the-array-expels', /no needless move/, 'paused arrays'],
  ['probes-count-in-a-stall', /no needless (kill|restart)/, 'paused arrays'],
  ['restart-kills', /no needless kill/, 'slow restarts'],
  ['waiting-group-dies-after-two-leases', /no needless kill/, 'waiting in blinks'],
  ['frozen-action-is-not-silent', /no needless kill/, 'waiting in restarts'],
  ['stall-is-not-told', /liveness/, 'silent storage'],
  ['owner-without-lease-keeps-its-group', /liveness/, 'heirs without a lease'],
  ['no-back-off', /few epochs/, 'failing starts'],
  ['claims-are-not-compared', /one group/, 'rival groups'],
  ['why-overlooks-a-standby', /why is true/, 'tempting answers'],
  ['restart-counts-as-served', /served is true/, 'tempting answers'],
  ['plan-overlooks-the-death', /plan is true/, 'tempting answers'],
];
const CONTROLS: readonly (readonly [Sabotage, RegExp, ScenarioName])[] = [
  ['log-forgets', /Raft|one owner|one state|epochs grow/, 'forgetful voters'],
  ['full-log', /Raft|one owner|one state|epochs grow/, 'full voters'],
  ['mirror-ignores-errors', /a current leg has every record/, 'mirror'],
  ['mirror-returns-errors', /no needless (kill|restart)/, 'sick standbys'],
  ['export-survives', /no late write/, 'isolated mirrors'],
  ['copy-skips-a-chunk', /the legs are equal/, 'mirror'],
  [
    'checkpoint-overstates',
    /the legs are equal|a current leg has every record/,
    'interrupted copies',
  ],
  [
    'restore-keeps-generation',
    /the legs are equal|a current leg has every record/,
    'restored legs',
  ],
  ['export-refuses', /the mirror heals/, 'mirror'],
  ['asynchronous-commits', /a current leg has every record/, 'replicated'],
  ['no-rewind', /no standby has diverged/, 'replicated'],
  ['fsync', /acknowledged/, 'applications'],
];
/** Power loss of the target takes keys and reservation away. */
const targetForgets = ({ setting }: Script): boolean =>
  setting.groups.every(({ target }) => target.aptpl === false);
const any = (): boolean => true;

const CONTROLS_FILE = 'test/tools/simulation/controls.ts';

describe('with a mechanism switched off', () => {
  it.each(MUTANTS)(
    'a checker reports the harm of the mutant %s',
    async (mutant, rule, scenario) => {
      const broken = await callWithMutant(mutant, CONTROLS_FILE, seekHarm, scenario, rule.source);
      expect(broken).toMatch(rule);
    },
  );

  it.each(CONTROLS)('a checker reports the harm of %s', async (sabotage, rule, scenario) => {
    expect(await seekHarm(scenario, rule.source, [sabotage])).toMatch(rule);
  });

  // Rare among all faults: these are drawn from few, and from worlds that can show them.
  it.each([
    ['defence', 'the owner holds the disk', 'target-power-loss', targetForgets],
    ['idle-proof', 'no late write', 'late-writes,daemon-stopped,san-partition,move,isolated', any],
  ] as const)('a checker reports the harm of %s: %s', async (sabotage, rule, names, canShow) => {
    const faults = names.split(',');
    const rules: string[] = [];
    for (let seed = 1, left = 24; left > 0 && !rules.includes(rule); seed += 1) {
      const script = scriptOf({ seed, faults, nodes: 3, groups: 1, thinkMs: 15 });
      if (!canShow(script)) continue;
      left -= 1;
      const { violations } = await play({ script: { ...script, sabotage: [sabotage] } });
      rules.push(...violations.map((violation) => violation.rule));
    }
    expect(rules).toContain(rule);
  });

  it('a failing script is shrunk to few faults that still break the same rule', async () => {
    const script = scriptOf({ seed: 1 });
    const small = await callWithMutant('no-fence', CONTROLS_FILE, shrinkAndPlay, script);
    expect(small.strikes).toBeLessThan(script.strikes.length / 2);
    expect(small.stillBroken).toContain(small.rule);
  });
});
