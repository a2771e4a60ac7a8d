/** The two uses of a long lease: every daemon restarts, and all interconnects are cut under a disarm. */

import { daemonFiles } from '../daemon-command.ts';
import type { FailoverLab } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import type { Report } from '../scenario.ts';
import { type Interruptions, watchInterruptions } from '../watch/interruptions.ts';
import { failoverScenario, holdsNothing } from './story.ts';

const CUT_MS = 300_000;
const COMMAND_LIMIT_MS = 120_000;
/** The clients outwait the stalls of a guest. `watchInterruptions` still sees a shorter block or freeze. */
const CLIENTS = { load: ['--answer-timeout-ms', '3000', '--think-ms', '100'] };

export const restart = failoverScenario(
  {
    name: 'restart',
    about: 'every daemon restarts, and the group runs on; the adopted group then stops in order',
    act: async (all, report) => {
      const owner = await all.served();
      await unnoticed(all, report, async () => {
        for (const node of [...all.cluster.nodes, all.cluster.node(owner.id)]) {
          report.say(`restarting the daemon of node${node.id}`);
          await node.daemon.makeWay();
          await node.start();
          await all.whole([node.id]);
          await all.whole();
          await all.waitForStatus(
            owner.id,
            ({ groups }) => groups[0]?.extension === undefined,
            'has an ordinary lease',
          );
        }
      });
      await all.cluster.node(owner.id).daemon.stop();
      const next = await all.served({ not: owner.id, after: owner.epoch });
      report.check('the old owner holds nothing', (await holdsNothing(all, owner.id)) === '');
      const history = await all.ask<readonly { clean?: boolean }[]>(next.id, '/v1/history');
      report.check('the stop was clean', history?.some(({ clean }) => clean) === true);
      await all.answered();
    },
  },
  CLIENTS,
);

export const disarm = failoverScenario(
  {
    name: 'disarm',
    about: 'all interconnects are cut for five minutes under a disarm, and no answer is missing',
    act: async (all, report) => {
      const { lab } = all;
      const owner = await all.served();
      const holdfast = (words: string) =>
        lab
          .guest(1)
          .ok(
            `node $HOLDFAST_ROOT/src/holdfast.js --socket ${daemonFiles.socket} ${words}`,
            COMMAND_LIMIT_MS,
          );
      const cuts = lab.nodes.flatMap(({ id: guest }) =>
        ([1, 2] as const).map((network) => ({ guest, network })),
      );
      await holdfast('disarm --for 12h');
      const interruptions = await unnoticed(all, report, async () => {
        await lab.cut(...cuts);
        const endMs = performance.now() + CUT_MS;
        const { verdict } = await all.waitForStatus(
          owner.id,
          ({ quorate }) => !quorate,
          'is alone',
        );
        report.check('status warns of the disarm', verdict.line.includes('disarmed'), verdict.line);
        const isOver = () => all.answered().then(() => performance.now() >= endMs);
        await report.time('cut', () =>
          until(isOver, { what: 'the cut is over', limitMs: 2 * CUT_MS, intervalMs: 5_000 }),
        );
        await lab.restore(...cuts);
        await all.whole();
      });
      await holdfast('arm');
      await lab.cut(...cuts.filter(({ guest }) => guest === owner.id));
      const next = await all.served({ not: owner.id, after: owner.epoch });
      report.check('armed again, the group fails over', next.id !== owner.id, next.node);
      const seen = await interruptions();
      const isSeen = Object.values(seen).every((count) => count > 0);
      report.check('each count shows that (negative control)', isSeen, JSON.stringify(seen));
    },
  },
  CLIENTS,
);

/** Checks that `work` does not interrupt the group. The result goes on counting. */
async function unnoticed(
  all: FailoverLab,
  report: Report,
  work: () => Promise<void>,
): Promise<() => Promise<Interruptions>> {
  const { id, epoch } = await all.served();
  await all.whole();
  const interruptions = await watchInterruptions(all, id);
  await work();
  const seen = await interruptions();
  report.measure('longestGapMs', (await all.load.status()).longestGapMs);
  const isUnnoticed = Object.values(seen).every((count) => count === 0);
  report.check('no answer is missing', isUnnoticed, JSON.stringify(seen));
  report.check('the group stays, in its epoch', (await all.served()).epoch === epoch);
  return interruptions;
}
