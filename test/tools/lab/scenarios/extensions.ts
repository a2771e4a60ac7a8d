/** The two uses of a long lease: every daemon restarts, and all interconnects are cut under a disarm. */

import { Background } from '../background.ts';
import { Load, type LoadStatus } from '../clients.ts';
import { daemonFiles } from '../daemon-command.ts';
import type { FailoverLab } from '../failover-lab.ts';
import { guestAddress, until } from '../kernel/index.ts';
import { LEDGER_PORT, LEDGER_PROGRAM } from '../lab-config.ts';
import type { Report } from '../scenario.ts';
import { failoverScenario, holdsNothing } from './story.ts';

const CUT_MS = 300_000;
const COMMAND_LIMIT_MS = 120_000;
/** An answer is missing after so long. That is less than a daemon needs to start. */
const ANSWER_MS = 300;
const THINK_MS = 100;
const CLIENTS = { load: ['--answer-timeout-ms', `${ANSWER_MS}`, '--think-ms', `${THINK_MS}`] };

export const restart = failoverScenario(
  {
    name: 'restart',
    about: 'every daemon restarts, and the group runs on; the adopted group then stops in order',
    lab: { luns: 2 },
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
    lab: { luns: 2 },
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
      await unnoticed(all, report, async () => {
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
      await lab.guest(owner.id).powerOff();
      const next = await all.served({ not: owner.id, after: owner.epoch });
      report.check('armed again, the group fails over', next.id !== owner.id, next.node);
      await all.answered();
    },
  },
  CLIENTS,
);

async function unnoticed(
  all: FailoverLab,
  report: Report,
  work: () => Promise<void>,
): Promise<void> {
  const { id, epoch } = await all.served();
  await all.whole();
  await all.answered();
  const bystander = await startBystander(all, id);
  const before = await all.load.status();
  const beganMs = Date.now();
  await work();
  await all.answered();
  await bystander.waitForAcknowledged(1, COMMAND_LIMIT_MS);
  const { outages: stalls } = await bystander.stop();
  const { acknowledged, outages, longestGapMs } = await all.load.status();
  const missed = outages.filter(({ at, durationMs }) => {
    if (at + durationMs < beganMs) return false;
    const stalledMs = overlapMs(stalls, at, at + durationMs);
    report.say(
      `a gap of ${durationMs.toFixed(0)} ms; the bystander shared ${stalledMs.toFixed(0)}`,
    );
    return stalledMs === 0 || durationMs - stalledMs > THINK_MS + ANSWER_MS;
  });
  report.measure('answers', acknowledged - before.acknowledged);
  report.measure('longestGapMs', longestGapMs);
  report.check('no answer is missing', missed.length === 0, JSON.stringify(missed.slice(0, 5)));
  report.check('the group stays, in its epoch', (await all.served()).epoch === epoch);
}

/**
 * A node or the storage can stall for most of a second, for example while Node loads a program. A second ledger on the
 * owner shows that. It uses the guest's own address and another LUN, and Holdfast knows neither.
 */
async function startBystander({ lab }: FailoverLab, id: number): Promise<Load> {
  const endpoint = `${guestAddress(id, 3)}:${LEDGER_PORT + 1}`;
  const directory = '/run/bystander';
  const disk = '/dev/lab/lun1';
  const format = `mkfs.ext4 -q -F -J size=4 -E lazy_itable_init=0 ${disk} 64M`;
  await lab.guest(id).ok(`${format} && mount --mkdir ${disk} ${directory}`);
  const env = { HOLDFAST_NODE: 'bystander', HOLDFAST_EPOCH: '1' };
  await new Background(lab.guest(id), 'bystander').start(
    `${LEDGER_PROGRAM} ${endpoint} ${directory}`,
    env,
  );
  const words = ['--clients', '1', '--answer-timeout-ms', '100', '--think-ms', '50'];
  const load = new Load((argv) => lab.client.spawn(argv), endpoint, words);
  await load.waitForAcknowledged(1, COMMAND_LIMIT_MS);
  // Neither ledger waits for the guest's one processor if the kernel can help it.
  await lab
    .guest(id)
    .ok('for pid in $(pgrep -x server); do chrt --all-tasks --rr --pid 1 $pid; done');
  return load;
}

function overlapMs(stalls: LoadStatus['outages'], fromMs: number, untilMs: number): number {
  return stalls
    .map(({ at, durationMs }) => Math.min(at + durationMs, untilMs) - Math.max(at, fromMs))
    .reduce((sum, ms) => sum + Math.max(0, ms), 0);
}
