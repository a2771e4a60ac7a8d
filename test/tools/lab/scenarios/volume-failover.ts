/**
 * How long clients wait for the ledger on its own ext4 disk, and for the same ledger on a volume. Two clusters run one
 * after the other, with the same machines, times and load.
 */
import { spread } from '../../../../benchmarks/quantile.ts';
import { VIRTUAL_MACHINE_TIMEOUTS } from '../../../../src/cluster/timing.ts';
import { LogTail } from '../campaign/log-tail.ts';
import { daemonFiles } from '../daemon-command.ts';
import { FailoverLab } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import { GROUP, VOLUME } from '../lab-config.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { holdfast, isolation, VolumeLab } from '../volume/volume-lab.ts';
import { noteOutage, verdict } from './story.ts';

const FAULTS = ['move', 'daemon-kill', 'power-loss'] as const;

async function measure(
  context: ScenarioContext,
  all: FailoverLab,
  settled: () => Promise<unknown>,
) {
  const { lab, report, runs } = context;
  const outagesMs: Record<string, object> = {};
  for (const fault of FAULTS.filter((one) => one === (context.fault ?? one))) {
    const outages: number[] = [];
    for (let round = 0; round < runs; round += 1) {
      const { id, epoch } = await all.served();
      const node = all.cluster.node(id);
      await all.answered();
      const before = await all.load.status();
      if (fault === 'power-loss') await node.guest.powerOff();
      else if (fault === 'daemon-kill') await node.daemon.signal('KILL');
      else
        await holdfast(
          lab.guest(1 + ((id + 1) % 3)),
          `move --no-wait ${GROUP} node${1 + (id % 3)} --for 0s`,
        );
      // Only the clients watch, because a question to a guest would slow it down.
      await until(
        async () => (await all.load.status()).owners.some((one) => one.epoch > epoch),
        { what: 'the next owner answers', limitMs: 60_000, intervalMs: 100 },
        () => all.cluster.logTails,
      );
      await all.answered();
      outages.push(await noteOutage(all, report, before));
      // Without a daemon for so long, a member is expelled. Only a reboot lets it mount again at once.
      if (fault === 'daemon-kill') await node.guest.powerOff();
      if (fault !== 'move') await all.cluster.bootAgain(id);
      await all.whole();
      await settled();
    }
    outagesMs[fault] = spread(outages);
  }
  return outagesMs;
}

/** The owner kills its application while the mount is suspended. */
async function loseMajority(room: VolumeLab): Promise<void> {
  const { lab, all, report } = room;
  const { id, epoch } = await all.served();
  const [before] = await room.mountedOn(lab.nodes);
  const tail = new LogTail(lab.guest(id));
  await lab.cut(...isolation(1), ...isolation(2));
  await room.until(
    () => tail.read().some(({ event }) => event.endsWith('is killing here')),
    'the hard expiry',
  );
  await lab.restoreAll();
  await all.served({ after: epoch });
  await all.answered();
  const [after] = await room.mountedOn(lab.nodes);
  report.check(
    'a lost majority costs the owner no mount',
    after?.generation === before?.generation,
  );
}

/** Gives the next cluster fresh machines and a free disk. */
async function startAfresh({ lab }: FailoverLab): Promise<void> {
  await Promise.all(
    lab.nodes.map(async (guest) => {
      await guest.powerOff();
      await lab.boot(guest.id);
      await guest.ok(`rm -rf ${daemonFiles.state}/* /lab/trace`);
    }),
  );
  const persist = 'sg_persist --out /dev/lab/lun0';
  await lab
    .guest(1)
    .ok(`sg_turs /dev/lab/lun0; ${persist} --register-ignore -S 1 && ${persist} --clear -K 1`);
}

export const volumeFailover: Scenario = {
  name: 'volume-failover',
  about: 'the outage of one group on its own disk, and on a volume; --rounds N of each fault',
  faults: FAULTS,
  repeatsItself: true,
  usualRuns: 5,
  async run(context) {
    const { lab, report } = context;
    const own = await FailoverLab.start({
      lab,
      timeouts: VIRTUAL_MACHINE_TIMEOUTS,
      clients: false,
      say: (line) => report.say(line),
    });
    const ownDiskMs = await measure(context, own, async () => {});
    await verdict(own, report);
    await startAfresh(own);
    const room = await VolumeLab.start(context, { names: [VOLUME], groups: undefined });
    await room.until(
      async () => (await lab.guest(3).exec('test -d /sys/module/macvlan')).status === 0,
      'a node loads the driver of the virtual MAC before it gets the group',
    );
    const volumeMs = await measure(context, room.all, () => room.mountedOn(lab.nodes));
    report.say(JSON.stringify({ ownDiskMs, volumeMs }));
    await loseMajority(room);
    await verdict(room.all, report);
    return { ...report.done(), summary: { rounds: context.runs, ownDiskMs, volumeMs } };
  },
};
