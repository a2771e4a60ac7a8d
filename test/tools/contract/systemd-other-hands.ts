/** The clauses of `systemd-runner.ts` in which an operator or a package acts on a unit, or on systemd. */

import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { OK, type Outcome } from '../../../src/resources/agent.ts';
import type { SystemdAgent } from '../../../src/resources/programs/systemd/agent.ts';
import { isAlive, untilFrozen } from '../../linux/support/alive.ts';
import { contextOf, resource } from '../../resources/support/definitions.ts';
import { must, works } from '../../resources/support/shell.ts';
import { BRIEF_MS, stalledClock } from '../../resources/support/stalled-clock.ts';
import { until } from '../until.ts';
import type { AgentLab } from './resource-agent.ts';

type Stage = Pick<AgentLab, 'undo'> & {
  readonly directory: string;
  readonly agent: SystemdAgent;
  readonly newAgent: () => SystemdAgent;
  readonly systemdPid: number;
  readonly unit: (name: string, lines: readonly string[]) => string;
  readonly report: (name: string, run: () => Promise<void>) => Promise<void>;
};

const context = contextOf();
const systemctl = (...argv: readonly string[]) => must('systemctl', '--user', ...argv).trim();
const show = (key: string) => systemctl('show', '--value', `--property=${key}`, 'db');
const becomes = (state: string) => until(() => show('ActiveState') === state, { what: state });

export async function otherHands(stage: Stage): Promise<void> {
  const { directory, agent, unit, report } = stage;
  const file = (name: string) => join(directory, `db-${name}`);
  // Its clean stop lasts while the file `slow` exists, and it is not ready while `cold` exists.
  writeFileSync(
    file('script'),
    `trap 'while [ -e ${file('slow')} ]; do sleep .02; done; echo stop >> ${file('log')}; exit 0' TERM
    echo start >> ${file('log')}; while :; do sleep 600 & wait; done`,
  );
  unit('db', [`ExecStart=/bin/sh ${file('script')}`, 'ExecReload=/bin/true', 'KillMode=mixed']);
  unit('shop', ['ExecStart=/bin/sleep 600', '[Unit]', 'Requires=db.service']);
  unit('mall', ['ExecStart=/bin/sleep 600', '[Unit]', 'Wants=shop.service']);
  writeFileSync(
    file('late'),
    `while [ -e ${file('cold')} ]; do sleep .02; done; systemd-notify --ready; exec sleep 600`,
  );
  unit('late', ['Type=notify', 'NotifyAccess=all', `ExecStart=/bin/sh ${file('late')}`]);
  unit('once', [
    'Type=oneshot',
    'RemainAfterExit=yes',
    `ExecStart=/bin/sh -c 'echo start >> ${file('log')}'`,
  ]);
  const readiness = ['command', 'test', '!', '-e', file('cold')];
  const db = resource('systemd', { unit: 'db', readiness }, { name: 'db' });
  const scenario = () => textOf(file('log')).split('\n').join(' ').trim();
  const tells = (words: string) => until(() => scenario() === words, { what: words }, scenario);
  const monitor = (times: Partial<ResourceDefinition> = {}) =>
    agent.monitor({ ...db, ...times }, context);
  const slowRestart = async () => {
    writeFileSync(file('slow'), '');
    systemctl('restart', '--no-block', 'db');
    await becomes('deactivating');
  };

  const clause = (name: string, run: () => Promise<void>) =>
    report(name, async () => {
      for (const marker of ['slow', 'cold', 'log']) rmSync(file(marker), { force: true });
      await run().finally(() => agent.kill(db, context));
    });
  /** The unit runs, and is watched. */
  const owned = (name: string, run: (heard: readonly Outcome[]) => Promise<void>) =>
    clause(name, async () => {
      equal((await agent.start(db, context)).status, 0);
      await tells('start');
      const heard: Outcome[] = [];
      const watching = new AbortController();
      agent.watch(db, { ...context, signal: watching.signal }, (outcome) => heard.push(outcome));
      await run(heard).finally(() => watching.abort());
    });

  await owned('a restart by an operator is busy, and the new process is watched', async (heard) => {
    writeFileSync(file('cold'), '');
    await slowRestart();
    equal((await monitor()).code, 'RESOURCE_BUSY');
    rmSync(file('slow'));
    await tells('start stop start');
    match((await monitor()).detail, /not ready/);
    equal((await monitor({ startTimeoutMs: 0 })).code, 'APPLICATION_NOT_ANSWERING');
    rmSync(file('cold'));
    deepEqual([await monitor(), ...heard], [OK]);
    systemctl('kill', '--signal=SIGKILL', 'db');
    equal((await until(() => heard[0])).status, 7);
  });
  await owned('a stopped unit has the start timeout to come back', async (heard) => {
    systemctl('stop', 'db');
    equal((await monitor()).code, 'RESOURCE_BUSY');
    equal((await monitor({ startTimeoutMs: 0 })).status, 7);
    systemctl('start', 'db');
    deepEqual([await monitor(), ...heard], [OK]);
  });
  await owned('a process that exits with status 0 is proof all the same', async (heard) => {
    must('kill', show('MainPID'));
    equal((await until(() => heard[0])).status, 7);
    equal((await monitor()).status, 7);
    equal((await agent.start(db, context)).status, 0);
    await tells('start stop start');
  });
  await owned('reload, daemon-reload and daemon-reexec are no news', async (heard) => {
    for (const words of [['reload', 'db'], ['daemon-reload'], ['daemon-reexec']]) {
      const asked = [monitor(), monitor()];
      works('systemctl', '--user', ...words);
      for (const answer of await Promise.all([...asked, monitor()])) deepEqual(answer, OK);
    }
    deepEqual([scenario(), ...heard], ['start']);
  });
  await owned('a silent systemd only degrades a unit that passes its probe', async () => {
    const quick = { monitorTimeoutMs: 4_000 };
    process.kill(stage.systemdPid, 'SIGSTOP');
    try {
      const { status, code } = await monitor(quick);
      deepEqual([status, code], [190, 'SYSTEMD_SILENT']);
      writeFileSync(file('cold'), '');
      equal((await monitor(quick)).status, 1);
    } finally {
      process.kill(stage.systemdPid, 'SIGCONT');
    }
  });
  await clause('a start bears a systemd that is silent for longer than a monitor', async () => {
    const monitorTimeoutMs = 500;
    const silence = async () => {
      process.kill(stage.systemdPid, 'SIGSTOP');
      await clock.after(3 * monitorTimeoutMs);
      process.kill(stage.systemdPid, 'SIGCONT');
    };
    writeFileSync(file('cold'), '');
    const before = silence();
    const starting = agent.start({ ...db, monitorTimeoutMs, startTimeoutMs: 60_000 }, context);
    await before;
    await Promise.race([starting, tells('start')]);
    await silence();
    rmSync(file('cold'));
    const { status, detail } = await starting;
    equal(status, 0, detail);
  });
  await owned('a kill does not wait for a silent systemd', async () => {
    const pid = Number(show('MainPID'));
    process.kill(stage.systemdPid, 'SIGSTOP');
    const killing = agent.kill({ ...db, stopTimeoutMs: 120_000 }, context);
    await until(() => !isAlive(pid), { what: 'the unit is dead' }).finally(() =>
      process.kill(stage.systemdPid, 'SIGCONT'),
    );
    deepEqual(await killing, OK);
  });
  await owned('a stop outlasts its timeout while the storage is stalled', async () => {
    writeFileSync(file('slow'), '');
    const stalled = { ...context, storageClock: stalledClock };
    const stopping = agent.stop({ ...db, stopTimeoutMs: BRIEF_MS }, stalled);
    await becomes('deactivating');
    await clock.after(3 * BRIEF_MS);
    rmSync(file('slow'));
    deepEqual([await stopping, scenario()], [OK, 'start stop']);
  });
  await clause('a start can be frozen while it waits for its probe', async () => {
    writeFileSync(file('cold'), '');
    const starting = agent.start(db, context);
    equal(agent.suspendsStart(db, context), false);
    await until(() => agent.suspendsStart(db, context), { what: 'the unit runs' });
    deepEqual(await agent.suspend(db, context), OK);
    await untilFrozen(`/sys/fs/cgroup${show('ControlGroup')}`);
    deepEqual(await agent.resume(db, context), OK);
    rmSync(file('cold'));
    deepEqual([(await starting).status, agent.suspendsStart(db, context)], [0, false]);
  });
  await clause('a start job is frozen, and systemd does not time it out meanwhile', async () => {
    const late = resource('systemd', { unit: 'late' }, { startTimeoutMs: 4_000 });
    writeFileSync(file('cold'), '');
    const starting = agent.start(late, context);
    await until(() => agent.suspendsStart(late, context), { what: 'ExecStart runs' });
    for (const untilMs = clock.now() + 2 * late.startTimeoutMs; clock.now() < untilMs;) {
      deepEqual(await agent.suspend(late, context), OK);
      rmSync(file('cold'), { force: true });
      await clock.after(50);
    }
    equal(systemctl('show', '--value', '--property=SubState', 'late'), 'start');
    deepEqual(await agent.resume(late, context), OK);
    equal((await starting).status, 0);
    await agent.kill(late, context);
  });
  await owned('a later daemon adopts and thaws a unit that the guardian has frozen', async () => {
    for (const step of agent.freezeSteps(db, context) ?? []) await stage.undo(step);
    const events = () => textOf(`/sys/fs/cgroup${show('ControlGroup')}/cgroup.events`);
    await until(() => events().includes('frozen 1'), { what: 'the unit is frozen' });
    writeFileSync(file('cold'), '');
    const later = stage.newAgent();
    deepEqual(await later.adopt(db, context, agent.note(db, context)), OK);
    deepEqual(await later.resume(db, context), OK);
    match(events(), /frozen 0/);
    systemctl('restart', 'db');
    await tells('start stop start');
  });
  await clause('a oneshot unit does not run again until the renewal', async () => {
    const once = resource('systemd', { unit: 'once' });
    equal((await agent.start(once, context)).status, 0);
    deepEqual(await agent.suspend(once, context), OK);
    systemctl('restart', 'once');
    equal(scenario(), 'start');
    await agent.resume(once, context);
    systemctl('restart', 'once');
    equal(scenario(), 'start start');
    await agent.kill(once, context);
  });
  await owned('a new invocation is frozen, and none begins until the renewal', async () => {
    systemctl('restart', 'db');
    await tells('start stop start');
    equal((await agent.suspend(db, context)).status, 0);
    await untilFrozen(`/sys/fs/cgroup${show('ControlGroup')}`);
    await agent.resume(db, context);
    systemctl('stop', 'db');
    equal((await agent.suspend(db, context)).status, 0);
    systemctl('start', 'db');
    equal(show('ActiveState'), 'inactive');
    await agent.resume(db, context);
    systemctl('start', 'db');
    equal(show('ActiveState'), 'active');
  });
  await owned('the guardian of a later daemon ends a unit in its restart', async () => {
    systemctl('stop', 'db');
    const later = stage.newAgent();
    equal((await later.adopt(db, context, agent.note(db, context))).code, 'RESOURCE_BUSY');
    systemctl('start', 'db');
    await tells('start stop start');
    await slowRestart();
    for (const item of later.teardown(db, context)) await stage.undo(item);
    equal(show('MainPID'), '0');
  });
  await clause('a unit cannot be restarted on a mount that has lost a write', async () => {
    const [backing, mount] = [file('backing'), file('mount 100%')];
    for (const path of [backing, mount]) mkdirSync(path);
    must('mount', '-t', 'tmpfs', '-o', 'size=4m', 'none', backing);
    must('mkfs.ext4', '-q', '-O', '^has_journal', `${backing}/disk`, '32M');
    must('mount', '-o', 'loop', `${backing}/disk`, mount);
    const resources = [
      resource('filesystem', { directory: mount }, { name: 'data' }),
      resource('bind', {}, { name: 'bind', needs: ['data'] }),
    ];
    equal((await agent.start({ ...db, needs: ['bind'] }, { ...context, resources })).status, 0);
    systemctl('restart', 'db');
    equal(works('dd', 'if=/dev/zero', `of=${mount}/a`, 'bs=8M', 'count=1', 'conv=fsync'), false);
    equal(works('systemctl', '--user', 'restart', 'db'), false);
    equal((await monitor()).status, 7);
  });
  await clause('a stray unit is stopped in order, at the latest for a takeover', async () => {
    systemctl('start', 'db');
    await tells('start');
    const { code, detail } = await agent.preflight(db, context);
    deepEqual([code, detail], ['UNIT_STRAY', 'db.service is active here']);
    deepEqual(await agent.stopStray(db, context), OK);
    deepEqual(await agent.preflight(db, context), OK);
    systemctl('start', 'db');
    await tells('start stop start');
    equal((await agent.start(db, context)).status, 0);
    await tells('start stop start stop start');
  });
  await clause('a unit that a group runs or needs here is not stray', async () => {
    const mall = resource('systemd', { unit: 'mall' });
    const shop = resource('systemd', { unit: 'shop' });
    equal((await agent.start(mall, context)).status, 0);
    for (const definition of [mall, shop, db]) {
      equal((await agent.preflight(definition, context)).code, 'RESOURCE_HELD');
      await agent.stopStray(definition, context);
      notEqual((await agent.preflight(definition, context)).status, 0);
    }
    for (const definition of [mall, shop]) await agent.kill(definition, context);
  });
}
