/** A lost lease silences, and only a successor kills. `needless-harm` judges that the process lives on. */
import { setTimeout as pause } from 'node:timers/promises';
import { LONGEST_LAPSE_MS } from '../../../../src/daemon/owner/lapse-rule.ts';
import { DAEMON_PATTERN } from '../daemon-command.ts';
import { daemonPid } from '../daemon-process.ts';
import type { Fault } from '../faults/fault.ts';
import { blackout } from '../faults/machine.ts';
import { partition, switchOutage } from '../faults/network.ts';
import { move, restart, stop } from '../faults/operator.ts';
import { applicationKill, daemonHang, daemonKill } from '../faults/process.ts';
import { storagePause } from '../faults/storage.ts';
import { PUBLIC, tapOf } from '../kernel/network.ts';
import type { Round } from '../loop/round.ts';
import type { Site } from '../loop/site.ts';
import { nfs } from '../workloads/file-services.ts';
import { ledger, ledgerBeside } from '../workloads/ledger.ts';
import type { Case } from './case.ts';
import { WITH_POSTGRESQL } from './hiccups.ts';
import { GUESTS, NATIVE } from './sites.ts';
import { answered, groupWhen, hiccup, said, servedElsewhere } from './steps.ts';

/** A drawn round may have groups with the short grace, so the fault itself promises less. */
export const bearable = (fault: Fault): Fault => ({ ...fault, bearableMs: () => LONGEST_LAPSE_MS });

const outage =
  (fault: Fault, durationMs: number): Case['play'] =>
  (round) =>
    round.inject(bearable(fault), round.roles().owner, { lasts: durationMs });

async function blinkDuringPause(round: Round): Promise<void> {
  const { owner } = round.roles();
  await round.inject(storagePause, owner, { lasts: 2_000 });
  await pause(300);
  await round.inject(partition, owner, { lasts: 300 });
}

/** The end of a blink can look like the death of the owner. That race is rare, so the blink is repeated. */
async function blinkOften(round: Round): Promise<void> {
  for (let blinks = 0; blinks < 30; blinks += 1) {
    const reconnect = await round.inject(bearable(partition), round.roles().owner);
    await pause(300);
    await reconnect();
    await answered(round);
    await pause(1_500);
  }
}

/** As a UPS does it: each daemon gets SIGTERM, and the power goes when all have ended. */
async function shutDownAll(round: Round): Promise<void> {
  const { lab, recorder } = round.site;
  const { owner } = round.roles();
  const starts = await Promise.all(lab.nodes.map((node) => round.inject(stop, node)));
  await said(round, owner, /^group \S+ is down here$/);
  const kill = recorder.log.find(({ event }) => /is killing here$/.test(event));
  round.check('nothing is killed', kill === undefined);
  const stops = await owner.ok('cat /lab/stops');
  round.check('the application has finished its stop', stops.includes('clean'), stops);
  await round.inject(blackout, owner, { lasts: 0 });
  await Promise.all(starts.map((start) => start()));
}

/** The start needs 5 s of its own time, has a timeout of 10 s, and meets an outage of 15 s. */
async function cutDuringStart(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const ticks = async () => (await owner.ok('cat /lab/ticks')).length;
  await owner.ok(': > /lab/ticks');
  await round.inject(applicationKill, owner);
  await round.until('the start has begun', async () => (await ticks()) > 0);
  const reconnect = await round.inject(bearable(partition), owner);
  await said(round, owner, /has lapsed$/);
  await pause(1_000);
  const frozenAt = await ticks();
  await pause(14_000);
  round.check('the start stands still', (await ticks()) === frozenAt);
  await reconnect();
  await groupWhen(
    round,
    round.roles().standby,
    'the owner waits for the start, and for how much longer',
    ({ ownerWait }) => ownerWait?.action?.verb === 'start' && (ownerWait.leftMs ?? 0) > 0,
  );
  await groupWhen(round, owner, 'the group is served', ({ served }) => served);
  await answered(round);
  round.check(
    'it is the same start',
    (await ticks()) === START_TICKS && round.roles().epoch === epoch,
  );
}

function setClientPorts({ lab: { client, nodes } }: Site, state: 'down' | 'up') {
  return Promise.all(
    nodes.map(({ id }) => client.run(['ip', 'link', 'set', tapOf(id, PUBLIC), state])),
  );
}

/** A switch that reboots takes the carrier away too. The clients' ports return last. */
const switchWithoutPower: Fault = {
  ...switchOutage,
  async inject(target) {
    await setClientPorts(target.site, 'down');
    const reconnect = await switchOutage.inject(target);
    return async () => {
      await reconnect?.();
      await pause(3_000);
      await setClientPorts(target.site, 'up');
    };
  },
};

/** Without a majority, the owner's daemon is replaced. The next one must adopt the frozen group. */
const replacedInBlackout =
  (fault: Fault, cut = partition): Case['play'] =>
  async (round) => {
    const { owner, epoch } = round.roles();
    const strike = () => round.inject(hiccup(fault.name, fault.inject), owner);
    // A daemon that hangs first cannot freeze the group, so the guardian must. systemd's watchdog then replaces it.
    const early = fault === daemonHang ? await strike() : null;
    const reconnect = await round.inject(bearable(cut), owner);
    if (early === null) await said(round, owner, /has lapsed$/);
    const heal = early ?? (await strike());
    await said(round, owner, /^running$/);
    await pause(8_000);
    await reconnect();
    await heal();
    await said(round, owner, /was adopted/);
    await answered(round);
    round.check('the group keeps its epoch', round.roles().epoch === epoch);
  };

/** The clients' switch is gone, and the lease lasts. The daemon crashes while it waits for the link. */
async function crashDuringRepair(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const clientsSwitch = hiccup('clients-switch', async ({ site }) => {
    await setClientPorts(site, 'down');
    return async () => void (await setClientPorts(site, 'up'));
  });
  const reconnect = await round.inject({ ...clientsSwitch, reach: 'cluster' }, owner);
  await round.until('the repair has begun', () =>
    round.site.recorder.log.some(
      ({ node, facts }) => node === owner.id && /^LINK_DOWN, repair/.test(String(facts['detail'])),
    ),
  );
  await round.inject(hiccup(daemonKill.name, daemonKill.inject), owner);
  await said(round, owner, /^running$/);
  await reconnect();
  await said(round, owner, /was adopted/);
  await answered(round);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

async function restartUntilConfigured(round: Round): Promise<void> {
  const { owner } = round.roles();
  await round.inject(restart, owner);
  await said(round, owner, /^protection from the OOM killer$/);
}

/**
 * Holds the new daemon until systemd sends SIGTERM and SIGCONT. The mask of caught signals shows how far it is: the
 * launcher catches SIGUSR2 (0x800) at once, and the daemon catches SIGHUP (0x1) when it has read its configuration.
 */
async function restartUntilLaunched(round: Round): Promise<void> {
  const { owner } = round.roles();
  const old = await daemonPid(owner);
  await round.inject(restart, owner);
  const caught = await owner.ok(
    `until pid=$(pgrep -n -f '${DAEMON_PATTERN}') && [ $pid != ${old} ] &&
       grep -sq '^SigCgt:.*[89a-f]..$' /proc/$pid/status; do :; done
     kill -STOP $pid; grep ^SigCgt: /proc/$pid/status`,
    60_000,
  );
  round.check('it has not read its configuration', /[02468ace]$/.test(caught.trim()), caught);
}

const stopAfter =
  (beginRestart: (round: Round) => Promise<void>): Case['play'] =>
  async (round) => {
    const { owner, epoch } = round.roles();
    await owner.ok(': > /lab/stops');
    await beginRestart(round);
    const start = await round.inject(stop, owner);
    await servedElsewhere(round, owner, epoch);
    const stops = await owner.ok('cat /lab/stops');
    round.check('the application has finished its stop', stops.includes('clean'), stops);
    await start();
  };

const START_TICKS = 50;
/** Only a start that finds /lab/ticks is slow. */
const SLOW = {
  recover: [
    'sh',
    '-c',
    `[ ! -e /lab/ticks ] || for i in $(seq ${START_TICKS}); do printf . >> /lab/ticks; sleep 0.1; done`,
  ],
  'start-timeout': '10s',
  stop: ['sh', '-c', 'sleep 10; echo clean >> /lab/stops; exit 1'],
  'stop-timeout': '2min',
};

const WITH_SLOW_LEDGER: Case['site'] = {
  ...NATIVE,
  workloads: [
    {
      ...ledger,
      async define(place) {
        const group = await ledger.define(place);
        const resources = group.resources.map((resource) =>
          resource.type === 'application' ? { ...resource, ...SLOW } : resource,
        );
        return { ...group, resources };
      },
    },
  ],
};

/** Its monitor fails while its process is frozen, as that of a real server does. */
const INSTALL_WORKER_AGENT = `mkdir -p /etc/holdfast/agents
cat > /etc/holdfast/agents/worker <<'END'
#!/bin/sh
pid=$(cat /run/worker.pid 2>/dev/null)
case $1 in
  meta-data) echo '<resource-agent name="worker"><version>1.1</version><parameters/><actions/></resource-agent>';;
  start) setsid sleep 86400 </dev/null >/dev/null 2>&1 & echo $! > /run/worker.pid;;
  stop) rm -f /run/worker.pid; [ -z "$pid" ] || kill $pid 2>/dev/null;;
  monitor) [ -n "$pid" ] && kill -0 $pid || exit 7
    if grep -sqx 1 /sys/fs/cgroup$(sed -n 's/^0:://p' /proc/$pid/cgroup)/cgroup.freeze; then exit 1; fi;;
  validate-all) ;;
  *) exit 3;;
esac
exit 0
END
chmod 755 /etc/holdfast/agents/worker`;

const WITH_OCF: Case['site'] = {
  ...NATIVE,
  workloads: [
    {
      ...ledgerBeside({ name: 'worker', type: 'ocf', agent: 'worker' }),
      afterBoot: INSTALL_WORKER_AGENT,
    },
  ],
};

const waitingForLease = (site: Case['site']): Case['site'] => ({
  ...site,
  workloads: site.workloads.map((workload) => ({
    ...workload,
    async define(place) {
      const group = await workload.define(place);
      return { ...group, keys: { ...group.keys, 'wait-for-lease': true } };
    },
  })),
});

/** The first blink is longer than a teardown, and the second one longer than two leases. */
async function blinkTwice(round: Round): Promise<void> {
  for (const lasts of [1_200, 15_000]) {
    const reconnect = await round.inject(bearable(switchOutage), round.roles().owner);
    await pause(lasts);
    await reconnect();
    await answered(round);
  }
}

/** The stop of a move needs 10 s, and meets an outage of 15 s. */
async function cutDuringStop(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  const stops = () => owner.ok('cat /lab/stops');
  await owner.ok(': > /lab/stops');
  await round.inject(move, standby);
  await said(round, owner, /is stopping here$/);
  const reconnect = await round.inject(bearable(switchOutage), owner);
  await pause(15_000);
  round.check('the stop stands still', (await stops()) === '');
  await reconnect();
  await servedElsewhere(round, owner, epoch);
  round.check('the application has finished its stop', (await stops()).includes('clean'));
}

const WAITING_WITH_SLOW_LEDGER = waitingForLease(WITH_SLOW_LEDGER);

export const LAPSE_CASES: readonly Case[] = [
  {
    site: WITH_POSTGRESQL,
    name: 'switch-blip',
    about: 'a switch that also carries the storage is gone for 2 s',
    play: outage(switchOutage, 2_000),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'switch-reboot',
    about: 'that switch is gone for 15 s',
    play: outage(switchOutage, 15_000),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'no-interconnects',
    about: 'no node reaches another one for 30 s',
    play: outage(partition, 30_000),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'blink',
    about: 'the interconnects blink while the storage pauses',
    play: blinkDuringPause,
  },
  {
    site: WITH_POSTGRESQL,
    name: 'many-blinks',
    about: 'all interconnects are silent for 0.3 s, again and again',
    play: blinkOften,
  },
  {
    site: WITH_POSTGRESQL,
    name: 'blackout-crash',
    about: "the owner's daemon crashes while no node has a majority",
    play: replacedInBlackout(daemonKill),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'switch-reboot-crash',
    about: "the owner's daemon crashes while a switch reboots, and its links have no carrier",
    play: replacedInBlackout(daemonKill, switchWithoutPower),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'blackout-hang',
    about: "the owner's daemon hangs, and then no node has a majority",
    play: replacedInBlackout(daemonHang),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'blackout-restart',
    about: "the owner's daemon restarts while no node has a majority",
    play: replacedInBlackout(restart),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'repair-crash',
    about: "the owner's daemon crashes while it waits for the link of its address",
    play: crashDuringRepair,
  },
  {
    name: 'blackout-crash-ocf',
    about: 'the daemon of a group with an OCF agent crashes while no node has a majority',
    site: WITH_OCF,
    play: replacedInBlackout(daemonKill),
  },
  {
    name: 'blackout-crash-nfs',
    about: 'the daemon of an NFS server crashes while no node has a majority',
    site: { ...GUESTS, workloads: [nfs] },
    play: replacedInBlackout(daemonKill),
  },
  {
    name: 'stop-during-restart',
    about: '`systemctl stop` meets a new daemon that has not adopted the group yet',
    site: WITH_SLOW_LEDGER,
    play: stopAfter(restartUntilConfigured),
  },
  {
    name: 'stop-during-launch',
    about: '`systemctl stop` meets a new daemon that has not read its configuration yet',
    site: WITH_SLOW_LEDGER,
    play: stopAfter(restartUntilLaunched),
  },
  {
    name: 'shutdown-all',
    about: 'all machines shut down together, and the application needs 10 s to stop',
    site: WITH_SLOW_LEDGER,
    play: shutDownAll,
  },
  {
    name: 'cut-during-start',
    about: 'the majority is lost in the middle of a slow start',
    site: WITH_SLOW_LEDGER,
    play: cutDuringStart,
  },
  {
    name: 'waiting-switch-blink',
    about: 'under `wait-for-lease`, the switch of a busy database is gone for 1.2 s and for 15 s',
    site: waitingForLease(WITH_POSTGRESQL),
    play: blinkTwice,
  },
  {
    name: 'waiting-blackout-hang',
    about: 'under `wait-for-lease`, the daemon hangs, and then no node has a majority',
    site: waitingForLease(WITH_POSTGRESQL),
    play: replacedInBlackout(daemonHang),
  },
  {
    name: 'waiting-cut-during-start',
    about: 'under `wait-for-lease`, the majority is lost in the middle of a slow start',
    site: WAITING_WITH_SLOW_LEDGER,
    play: cutDuringStart,
  },
  {
    name: 'waiting-cut-during-stop',
    about: 'under `wait-for-lease`, the switch fails in the middle of a slow stop',
    site: WAITING_WITH_SLOW_LEDGER,
    play: cutDuringStop,
  },
];
