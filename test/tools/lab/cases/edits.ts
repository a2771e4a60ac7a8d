/**
 * A change or a failure touches one resource, and those that depend on it. Unless a case injects a severe fault, the
 * checker `needless-harm` proves that the application keeps its process and its epoch.
 */

import { OCF_AGENTS } from '../../sandbox/needs.ts';
import { daemonFiles } from '../daemon-command.ts';
import { awaitedLater, NOTHING_TO_HEAL } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { isolate, partition } from '../faults/network.ts';
import { restart as daemonRestart } from '../faults/operator.ts';
import { storagePause } from '../faults/storage.ts';
import type { Answer } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { GuestView } from '../recording/observer.ts';
import { nodeNumber } from '../recording/record.ts';
import { growing } from '../setups/growing.ts';
import { pgbench } from '../workloads/databases.ts';
import type { Resource } from '../workloads/workload.ts';
import type { Case } from './case.ts';
import { growDisk } from './growth.ts';
import { bearable } from './lapses.ts';
import { afterWrites } from './services.ts';
import { NATIVE } from './sites.ts';
import { groupWhen, hiccup, said, servedElsewhere, severe, viewWhen } from './steps.ts';

const UNDER_PGBENCH = { site: { setup: growing, workloads: [pgbench] } } as const;
const BROKEN = { name: 'broken', type: 'application', command: ['sh', '-c', 'echo oops; exit 3'] };
const SECOND = { name: 'second', type: 'floating-ip', address: '10.99.3.150/24', needs: [] };
const NOTIFY = {
  name: 'notify',
  type: 'steps',
  critical: false,
  needs: ['floating-ip'],
  start: ['touch', '/run/notified'],
  stop: ['sh', '-c', 'test ! -e /run/no-stop && rm -f /run/notified'],
};

/** The nodes lack the program `mail`, so this agent can neither start nor stop. */
export const MAIL = {
  name: 'mail',
  type: 'ocf',
  agent: 'heartbeat:MailTo',
  parameters: { email: 'root@localhost' },
  critical: false,
};

/** The link that says that these steps have started on a node. */
function startedMarkOf({ group }: Round, resource: string): string {
  return `${daemonFiles.state}/output/${group.name}/${resource}.log.started`;
}

/** It ends when the file `expired` appears, and does not start again while that is there. */
function exporterOf({ group }: Round): Resource {
  const expired = `${group.directories[0]}/expired`;
  return {
    name: 'exporter',
    type: 'application',
    critical: false,
    command: ['sh', '-c', `until [ -e ${expired} ]; do sleep 0.2; done; echo no licence; exit 1`],
    readiness: { command: ['test', '!', '-e', expired] },
  };
}

function apply({ site, group }: Round, resources: readonly Resource[], flags = '') {
  return site.apply([{ ...group.definition, resources }], flags);
}

function withDatabase({ group }: Round, change: object): readonly Resource[] {
  return group.definition.resources.map((resource) =>
    resource.type === 'postgresql' ? { ...resource, ...change } : resource,
  );
}

async function succeeds(round: Round, command: Promise<Answer>, says: RegExp): Promise<void> {
  const { status, output } = await command;
  round.check(`the command succeeds with ${says}`, status === 0 && says.test(output), output);
}

async function fails(round: Round, command: Promise<Answer>, says: RegExp): Promise<void> {
  const { status, output } = await command;
  round.check(`the command fails with ${says}`, status !== 0 && says.test(output), output);
}

function exporterIs(round: Round, wanted: string) {
  return groupWhen(
    round,
    round.roles().other,
    `the exporter is ${wanted}`,
    ({ served, resources }) =>
      resources.some(
        ({ resource, state }) => served && resource === 'exporter' && state === wanted,
      ),
  );
}

/** Plays `work`, and checks that no transaction has failed meanwhile. */
const unnoticed =
  (work: (round: Round) => Promise<void>): Case['play'] =>
  async (round) => {
    const { clients } = round.group;
    await afterWrites(round, 20);
    const known = clients.loadErrors.length;
    const stillWrites = await clients.holdConnection();
    await work(round);
    round.check('a connection from before still writes', await stillWrites());
    const errors = clients.loadErrors.slice(known);
    round.check('no transaction of pgbench has failed', errors.length === 0, errors.join('; '));
  };

async function editUnderLoad(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner } = round.roles();
  const patient = withDatabase(round, { 'stop-timeout': '7min' });
  await succeeds(round, apply(round, patient), /in place: restarts nothing/);
  const more = [...patient, exporterOf(round), SECOND];
  await succeeds(round, apply(round, more), /in place: starts exporter, second/);
  await site.lab.client.run(
    ['bash', '--norc', '-c', '(: </dev/tcp/10.99.3.150/1) 2>&1 | grep refused'],
    5_000,
  );

  await owner.ok(`touch ${group.directories[0]}/expired`);
  await exporterIs(round, 'failed');
  await succeeds(round, site.holdfast(`why ${group.name}`), /exporter is failed.*retries it/s);
  await owner.ok(`rm ${group.directories[0]}/expired`);
  await exporterIs(round, 'started');

  await succeeds(
    round,
    site.holdfast(`restart ${group.name} exporter`),
    /exporter .* is restarted/,
  );
  await succeeds(round, site.holdfast(`reload ${group.name} postgresql`), /is reloaded/);
  await fails(round, site.holdfast(`reload ${group.name} exporter`), /RELOAD_UNSUPPORTED/);
  await succeeds(round, apply(round, patient), /in place: stops exporter, second/);
  await succeeds(round, apply(round, group.definition.resources), /restarts nothing/);
  await growDisk(round);
}

async function applyMistakes(round: Round): Promise<void> {
  const { resources } = round.group.definition;
  const typo = withDatabase(round, { readiness: { tcp: '127.0.0.1:1' } });
  await fails(round, apply(round, typo), /PROBE_UNPROVEN.*rolled back.*is served/s);
  await fails(round, apply(round, [...resources, BROKEN]), /oops.*rolled back.*is served/s);

  const steps = { name: 'steps', type: 'steps', start: ['true'], stop: ['false'] };
  await succeeds(round, apply(round, [...resources, steps]), /in place: starts steps/);
  await fails(round, apply(round, resources), /steps: STEP_FAILED.*still served/s);
  await succeeds(round, apply(round, [...resources, { ...steps, stop: ['true'] }]), /is served/);
  await succeeds(round, apply(round, resources), /stops steps/);
}

async function editAfterAdoption(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner } = round.roles();
  const { resources } = group.definition;
  await succeeds(round, apply(round, [...resources, exporterOf(round)]), /starts exporter/);
  await (await round.inject(daemonRestart, owner))();
  await exporterIs(round, 'started');
  await succeeds(round, site.holdfast(`restart ${group.name} exporter`), /is restarted/);
  await owner.ok(`touch ${group.directories[0]}/expired`);
  await exporterIs(round, 'failed');
  await (await round.inject(daemonRestart, owner))();
  await owner.ok(`rm ${group.directories[0]}/expired`);
  await exporterIs(round, 'started');
  await succeeds(round, apply(round, resources), /stops exporter/);
}

async function restartDatabase(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner, epoch } = round.roles();
  const order = severe('restart of the database', async () => {
    await succeeds(round, site.holdfast(`restart ${group.name} postgresql`), /is restarted/);
    return async () => {};
  });
  await round.inject(order, owner);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

const PG_CTL =
  'cd /; setpriv --reuid=postgres --regid=postgres --init-groups /run/holdfast.pgbench/postgresql+bin/pg_ctl';

async function restartSmartly(round: Round): Promise<void> {
  const { owner, other, epoch } = round.roles();
  await afterWrites(round, 20);
  const data = `${round.group.directories[0]}/data`;
  const order = severe('pg_ctl -m smart restart', async () => {
    await owner.ok(`${PG_CTL} -D ${data} -l /tmp/by-hand.log -W -m smart restart`);
    return async () => {};
  });
  await round.inject(order, owner);
  await afterWrites(round, 20);
  await groupWhen(round, other, 'the group is served', ({ served }) => served);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

async function failOverInEdit(round: Round): Promise<void> {
  const { resources } = round.group.definition;
  const { owner, other, epoch } = round.roles();
  const slow = {
    name: 'slow',
    type: 'application',
    command: ['sleep', '4242'],
    readiness: { tcp: '127.0.0.1:1' },
    'start-timeout': '5min',
  };
  const runsSlow = ({ processes }: GuestView) =>
    processes.some(({ command }) => command.endsWith(slow.command.join(' ')));
  const wanted = [{ ...round.group.definition, resources: [...resources, slow] }];
  const command = awaitedLater(
    fails(round, round.site.apply(wanted, '', other), /rolled back; repeat the command/),
  );
  await groupWhen(round, other, 'the edit is under way', ({ edit }) => edit !== undefined);
  await viewWhen(round, owner, 'runs the added resource', runsSlow);
  const boot = await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
  await command();
  const { guests } = await round.site.recorder.observe();
  round.check('the added resource runs nowhere', !guests.some(runsSlow));
  await boot();
}

/** An addition that fails is rolled back, so the next owner does not retry it. */
async function failOverAfterMistakes(round: Round): Promise<void> {
  const { resources } = round.group.definition;
  const { owner, epoch } = round.roles();
  const helper = {
    name: 'helper',
    type: 'application',
    command: ['sleep', '1d'],
    'environment-file': '/etc/missing',
  };
  await fails(round, apply(round, [...resources, helper]), /etc\/missing.*rolled back/s);
  const boot = await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
  await boot();
}

/** Optional resources are killed in a blackout, and start again after it. The database keeps its process. */
async function outliveBrokenAgent(round: Round): Promise<void> {
  const { resources } = round.group.definition;
  const { owner, epoch } = round.roles();
  const exporter = {
    name: 'exporter',
    type: 'application',
    critical: false,
    needs: ['floating-ip'],
    command: ['sleep', '4246'],
  };
  await fails(
    round,
    apply(round, [...resources, exporter, MAIL]),
    /mail: OCF.*keeps the new definition/s,
  );
  const serverPid = () => owner.ok(`head -n1 ${round.group.directories[0]}/data/postmaster.pid`);
  const before = await serverPid();
  const reconnect = await round.inject(bearable(partition), owner, { lasts: 15_000 });
  const exporterRuns = async () => (await owner.exec("pgrep -xf '[^ ]*sleep 4246'")).status === 0;
  await round.until('the exporter is killed', async () => !(await exporterRuns()));
  await round.until('the exporter is back', exporterRuns);
  await reconnect();
  await exporterIs(round, 'started');
  round.check('the database keeps its process', (await serverPid()) === before);

  await succeeds(round, apply(round, resources), /stops exporter, mail/);
  const edit = severe('a second address for the database', async () => {
    await succeeds(
      round,
      apply(round, [SECOND, ...resources], '--yes'),
      /restarts postgresql.*is served/s,
    );
    await succeeds(round, apply(round, resources, '--yes'), /is served/);
    return NOTHING_TO_HEAL;
  });
  await round.inject(edit, owner);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

async function renameDatabase(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const rename = severe('rename of the database', async () => {
    const mistaken = { name: 'main', readiness: { tcp: '127.0.0.1:1' }, 'start-timeout': '3s' };
    await fails(
      round,
      apply(round, withDatabase(round, mistaken)),
      /main: .*rolled back.*is served/s,
    );
    return async () => {};
  });
  await round.inject(rename, owner);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

async function loseExporterInPause(round: Round): Promise<void> {
  const { resources } = round.group.definition;
  const { owner } = round.roles();
  const exporter = {
    name: 'exporter',
    type: 'application',
    critical: false,
    command: ['sh', '-c', 'echo $$ > /run/exporter.pid; exec sleep 4243'],
  };
  await succeeds(round, apply(round, [...resources, exporter]), /starts exporter/);
  await (await round.inject(daemonRestart, owner))();
  await exporterIs(round, 'started');
  const resume = await round.inject(storagePause, owner);
  await owner.ok('kill -KILL $(cat /run/exporter.pid)');
  await exporterIs(round, 'failed');
  await resume();
  await exporterIs(round, 'started');
  await succeeds(round, apply(round, resources), /stops exporter/);
}

async function restartAfterTypo(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner, other, epoch } = round.roles();
  const settings = `${group.directories[0]}/data/postgresql.conf`;
  const restart = `restart ${group.name} postgresql`;
  const mistyped = withDatabase(round, { directory: `${group.directories[0]}/dta` });
  await fails(round, apply(round, mistyped, '--yes'), /SERVICE_RUNNING.*dta/s);
  await owner.ok(`echo 'shared_bufers = 1GB' >> ${settings}`);
  const reload = site.holdfast(`reload ${group.name} postgresql`, other);
  await fails(round, reload, /RELOAD_FAILED.*shared_bufers/s);
  for (const command of [restart, `restart ${group.name}`])
    await fails(round, site.holdfast(command, other), /RESTART_UNSAFE.*shared_bufers/s);

  // The check of the settings opens no socket, so only a start finds that this group does not exist.
  const mistake = 'unix_socket_group = nowhere';
  await owner.ok(`sed -i "s/^shared_bufers.*/${mistake}/" ${settings}`);
  await groupWhen(round, other, 'no finding is left', ({ unsafeRestart }) => !unsafeRestart);
  const order = severe('restart of the database', async () => {
    await fails(round, site.holdfast(restart, other), /RESTART_FAILED.*Unix-domain/s);
    await owner.ok(`sed -i '/^${mistake}/d' ${settings}`);
    await succeeds(round, site.holdfast(restart, other), /is restarted/);
    return async () => {};
  });
  await round.inject(order, owner);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

/** This takes a second group without a disk, because a group with a fence would fail over instead. */
async function correctBlockedStop(round: Round): Promise<void> {
  const { site } = round;
  const withStop = (command: string) => ({
    name: 'web',
    resources: [
      { name: 'app', type: 'application', command: ['sleep', '1d'] },
      { name: 'mailer', type: 'steps', start: ['true'], stop: [command] },
    ],
  });
  const servedAfter = (former: number) =>
    round.until(`web is served after epoch ${former}`, async () =>
      (await site.currentStatus())?.groups.find(
        ({ group, served, epoch }) => group === 'web' && served && epoch > former,
      ),
    );
  await succeeds(round, site.apply([withStop('false')], ''), /web is served/);
  const { owner, epoch } = await servedAfter(0);
  const crash = hiccup('a crash in another group', async ({ node }) => {
    await node.ok("pkill -KILL -f '^[^ ]*sleep 1d$'");
    return NOTHING_TO_HEAL;
  });
  await round.inject(crash, site.lab.guest(nodeNumber(String(owner))));
  await round.until('the stop is blocked', async () =>
    (await site.holdfast('status')).output.includes('STOP_BLOCKED'),
  );
  await succeeds(round, site.apply([withStop('true')], '--no-wait'), /mailer/);
  await servedAfter(epoch);
  await succeeds(round, site.holdfast('stop web'), /web/);
  await succeeds(round, site.holdfast('delete web --yes'), /web/);
}

async function moveWithFailingStop(round: Round): Promise<void> {
  const { site, group } = round;
  const { resources } = group.definition;
  const { owner } = round.roles();
  await succeeds(round, apply(round, [...resources, NOTIFY]), /starts notify/);
  await owner.ok('touch /run/no-stop');
  const move = severe('move', async () => {
    await succeeds(round, site.holdfast(`move ${group.name} --timeout 20s`), /is served/);
    return async () => {};
  });
  await round.inject(move, owner);
  round.check('the group has moved', round.roles().owner !== owner);
  const alert = `notify of ${group.name} has not stopped, and may still run on ${owner.name}`;
  const hasAlert = async () => (await site.holdfast('status')).output.includes(alert);
  await round.until('an alert names the former owner', hasAlert);
  await round.roles().owner.ok('test -e /run/notified');
  await groupWhen(round, owner, 'the former owner is eligible', ({ preflight }) =>
    preflight.some(({ node, eligible }) => node === owner.name && eligible),
  );
  await owner.ok(`rm /run/no-stop /run/notified ${startedMarkOf(round, 'notify')}`);
  await round.until('the alert has ended', async () => !(await hasAlert()));
  await succeeds(round, apply(round, resources), /stops notify/);
}

async function failOverWithFailingStop(round: Round): Promise<void> {
  const { resources } = round.group.definition;
  const { owner, epoch } = round.roles();
  await succeeds(round, apply(round, [...resources, NOTIFY]), /starts notify/);
  await owner.ok('touch /run/no-stop');
  const heal = await round.inject(isolate, owner);
  const next = await servedElsewhere(round, owner, epoch);
  await heal();
  await said(round, owner, /is down here/);
  await owner.ok(`rm /run/no-stop /run/notified ${startedMarkOf(round, 'notify')}`);
  await succeeds(round, round.site.apply([round.group.definition], '', next), /stops notify/);
}

async function restartDaemonInFailedEdit(round: Round): Promise<void> {
  const { resources } = round.group.definition;
  const { owner, epoch } = round.roles();
  // A changed program is rolled back only if it does not use the group's storage.
  const web = { name: 'web', type: 'application', needs: [], command: ['sleep', '4244'] };
  await succeeds(round, apply(round, [...resources, web]), /starts web/);
  await fails(
    round,
    apply(round, [...resources, { ...web, command: BROKEN.command }]),
    /oops.*rolled back/s,
  );
  await (await round.inject(daemonRestart, owner))();
  await afterWrites(round, 20);
  await succeeds(round, apply(round, resources), /stops web/);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

export const EDIT_CASES: readonly Case[] = [
  {
    ...UNDER_PGBENCH,
    name: 'edits-under-pgbench',
    about: 'a timeout changes; an address and an exporter come, fail and go; the disk grows',
    play: unnoticed(editUnderLoad),
  },
  {
    ...UNDER_PGBENCH,
    name: 'mistaken-edits',
    about: 'a wrong probe, command or stop command is rolled back, and harms nothing else',
    play: unnoticed(applyMistakes),
  },
  {
    ...UNDER_PGBENCH,
    name: 'edits-after-adoption',
    about: 'an optional resource restarts and fails between restarts of the daemon',
    play: unnoticed(editAfterAdoption),
  },
  {
    ...UNDER_PGBENCH,
    name: 'restart-one-resource',
    about: 'the database restarts on command, within its epoch',
    play: restartDatabase,
  },
  {
    ...UNDER_PGBENCH,
    name: 'failover-in-an-edit',
    about: 'the owner loses its power while an added resource starts, and the edit is rolled back',
    play: failOverInEdit,
  },
  {
    ...UNDER_PGBENCH,
    name: 'smart-restart-by-hand',
    about: 'pg_ctl waits for open sessions, and then starts a server without waiting for it',
    play: restartSmartly,
  },
  {
    ...UNDER_PGBENCH,
    name: 'failover-after-mistaken-edits',
    about: 'a new resource that no node can start leaves the standbys eligible',
    play: failOverAfterMistakes,
  },
  {
    ...UNDER_PGBENCH,
    name: 'renamed-database',
    about: 'a renamed database that cannot start gets its old name back, and serves again',
    play: renameDatabase,
  },
  {
    ...UNDER_PGBENCH,
    name: 'exporter-dies-in-a-storage-pause',
    about: 'an adopted exporter is retried after the pause, and the database keeps its process',
    play: loseExporterInPause,
  },
  {
    ...UNDER_PGBENCH,
    name: 'restart-after-a-typo',
    about: 'a faulty configuration refuses a restart, and a restart that fails stays mounted',
    play: restartAfterTypo,
  },
  {
    ...UNDER_PGBENCH,
    name: 'optional-stop-fails',
    about: 'optional steps whose stop command fails do not keep the database down in a move',
    play: moveWithFailingStop,
  },
  {
    ...UNDER_PGBENCH,
    name: 'optional-stop-fails-in-a-partition',
    about: 'optional steps whose stop command fails reset no isolated owner',
    play: failOverWithFailingStop,
  },
  {
    ...UNDER_PGBENCH,
    name: 'daemon-restart-in-a-failed-edit',
    about:
      'the daemon restarts after a changed second application was rolled back, and the database runs on',
    play: unnoticed(restartDaemonInFailedEdit),
  },
  {
    site: {
      setup: growing,
      workloads: [{ ...pgbench, needs: { ...pgbench.needs, ...OCF_AGENTS } }],
    },
    name: 'broken-optional-agent',
    about:
      'the database outlives a blackout beside an agent that cannot stop, and an exporter without its disk',
    play: outliveBrokenAgent,
    recoveryLimitMs: 30_000,
  },
  {
    site: NATIVE,
    name: 'blocked-stop',
    about: 'an edit corrects the stop command that blocks a group, and the group is served again',
    play: correctBlockedStop,
    // The owner repeats a blocked stop every 10 s.
    recoveryLimitMs: 30_000,
  },
];
