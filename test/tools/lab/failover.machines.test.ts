/**
 * The product on real kernels: one cluster goes through one act after the other, and each act must
 * leave it whole. Its traces are then played again. `failover.long.test.ts` has two more faults.
 */
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { holdfast } from '../../operator/cli/holdfast.ts';
import { HOOK } from '../mutants/call.ts';
import { LUNS } from './campaign/takeovers.ts';
import { FailoverLab } from './failover-lab.ts';
import { keepTraces } from './keep-traces.ts';
import { KernelLab } from './kernel/index.ts';
import { expectToHold, say } from './play.ts';
import { Report } from './scenario.ts';
import { act as daemonKill } from './scenarios/daemon-kill.ts';
import { act as interconnectCut } from './scenarios/interconnect-cut.ts';
import { act as isolate } from './scenarios/isolate.ts';
import { act as majorityLoss } from './scenarios/majority-loss.ts';
import { type Act, verdict } from './scenarios/story.ts';
import { campaign } from './scenarios/takeovers.ts';

const ACTS: readonly (readonly [string, Act])[] = [
  ['one interconnect fails everywhere and nobody notices', interconnectCut],
  ['the owner is cut off while its disk path lives', isolate],
  ['the daemon of the owner is killed', daemonKill],
  ['two of three nodes lose power', majorityLoss],
];

describe('a cluster on real kernels', () => {
  const lab = new KernelLab();
  let all: FailoverLab;

  beforeAll(async () => {
    await lab.up({ nodes: 3, luns: LUNS, say });
    all = await FailoverLab.start({ lab, say, filesystem: 'xfs', stamps: true });
  });

  afterAll(() => lab.down());

  it.each(ACTS)('%s', (_name, act) => expectToHold((report) => act(all, report)));

  it('is taken over again and again, and no write of an older epoch is late', async () => {
    const faults = ['freeze', 'power-loss'];
    await expectToHold((report) => campaign(all, report, { runs: faults.length, faults }));
  });

  it('kept every record that was acknowledged, and no older owner ever answered', async () => {
    const { checks } = await verdict(all, new Report(say));
    expect(checks.filter(({ ok }) => !ok)).toEqual([]);
    expect(all.watch.heard.length, 'the watch at the switch was not deaf').toBeGreaterThan(0);
  });

  it('left traces that replay without a difference, and a changed rule is found', async () => {
    const trace = keepTraces(lab, 'failover');
    onTestFinished(() => rmSync(trace, { recursive: true }));
    await lab.down();

    const same = await holdfast(['replay', trace, '--list']);
    expect(same.stdout).toMatch('a new owner is proposed');
    expect(same.stdout).toMatch(/Replayed \d{4,} events\. All \d+ effects are the same/);
    expect(same.code).toBe(0);

    const mutant = {
      NODE_OPTIONS: `--import ${HOOK}`,
      HOLDFAST_MUTANT: 'guardian-told-a-later-deadline',
    };
    const changed = await holdfast(['replay', trace], mutant);
    expect(changed.stdout).toMatch(/recorded: renew .*\n *replayed: renew /);
    expect(changed.code).toBe(1);
  });
});
