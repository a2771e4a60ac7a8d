/** The negative control of the demo: a stage that loses a write must fail it. */
import { expect, it } from 'vitest';
import { runScenario } from '../../src/demo/scenario.ts';
import type { Fault, Stage } from '../../src/demo/stage.ts';
import type { Timeline } from '../../src/operator/api/operator.ts';

/** The owner of this epoch lacks one write. The later owners have it again, so the final count sees nothing. */
function stageThatLosesIn(badEpoch: number): Stage {
  let epoch = 1;
  const move = async () => void epoch++;
  const good = async () => ({ ok: true, message: 'good' });
  const describe = () => 'a fault';
  const fault: Fault = {
    name: 'pause',
    describe,
    describeEnd: describe,
    inject: move,
    end: async () => {},
  };
  return {
    mode: 'embedded',
    groupText: 'a group',
    clients: {
      outageDuring: (action) => action().then(() => 1),
      compare: async () => ({ acknowledged: 10 * epoch, lost: Number(epoch === badEpoch) }),
      count: async () => ({ acknowledged: 50, lost: 0, findings: [] }),
    },
    crash: fault,
    hang: fault,
    served: async () => ({ node: `node${epoch}`, epoch }),
    timelines: async () => [{ epoch, phasesMs: { serve: 1 } } as Timeline],
    move,
    writeOfOldOwner: good,
    released: good,
    oneOwner: good,
  };
}

async function run(stage: Stage) {
  const lines: string[] = [];
  const report = await runScenario(stage, { say: (line) => lines.push(line), draw: () => {} });
  return { report, failures: lines.filter((line) => line.includes('FAIL')) };
}

it('a demo that loses nothing passes', async () => {
  expect(await run(stageThatLosesIn(0))).toMatchObject({ report: { ok: true }, failures: [] });
});

it('a write that is missing after one failover fails the demo, and is reported there', async () => {
  const { report, failures } = await run(stageThatLosesIn(3));
  expect(report).toMatchObject({
    ok: false,
    failovers: [
      { acked: 20, lost: 0 },
      { acked: 30, lost: 1 },
    ],
  });
  expect(failures[0]).toContain('node3 has 29 of the 30 writes');
});
