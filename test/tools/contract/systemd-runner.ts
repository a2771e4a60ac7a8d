/**
 * Runs the contract of `ResourceAgent` on units of a real systemd, and prints a line of JSON for each clause:
 * `node systemd-runner.ts DIRECTORY`. The systemd is a user's instance in mount and pid namespaces of its own
 * (`unshare --mount --pid --fork --kill-child --mount-proc`), so that the host's own is not touched and
 * nothing outlives this process.
 */
import { deepEqual, equal, match } from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { mounts } from '../../../src/linux/mounts.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { startLongLived } from '../../../src/linux/process/long-lived.ts';
import { undo } from '../../../src/linux/undo.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import { SystemdAgent } from '../../../src/resources/programs/systemd/agent.ts';
import { contextOf, resource } from '../../resources/support/definitions.ts';
import { must, works } from '../../resources/support/shell.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';
import { type AgentLab, RESOURCE_AGENT_CONTRACT, reset } from './resource-agent.ts';
import { otherHands } from './systemd-other-hands.ts';

const [directory] = process.argv.slice(2);
if (directory === undefined) throw new Error('usage: systemd-runner.ts DIRECTORY');
const report = reporting();

/** A user's instance refuses to run where no system instance seems to, and wants version 2 groups. */
function setTheStage(at: string): string {
  const hierarchy = mounts().find(({ type }) => type === 'cgroup2')?.directory ?? '';
  if (hierarchy !== '/sys/fs/cgroup') must('mount', '--bind', hierarchy, '/sys/fs/cgroup');
  must('mount', '-t', 'tmpfs', 'none', '/run');
  mkdirSync('/run/systemd/system', { recursive: true });
  mkdirSync('/run/user', { mode: 0o700 });
  process.env['XDG_RUNTIME_DIR'] = '/run/user';
  process.env['XDG_CONFIG_HOME'] = join(at, 'config');
  // Below our own group, which the tests' runner removes even if this process is killed.
  const own = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '/';
  const cgroup = join('/sys/fs/cgroup', own, basename(at));
  mkdirSync(cgroup);
  return cgroup;
}

function unit(name: string, lines: readonly string[]): string {
  const place = join(directory ?? '', 'config/systemd/user');
  mkdirSync(place, { recursive: true });
  writeFileSync(join(place, `${name}.service`), ['[Service]', ...lines, ''].join('\n'));
  return name;
}

function removeTree(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) removeTree(join(path, entry.name));
  }
  rmdirSync(path);
}

const cgroup = setTheStage(directory);
const told = join(directory, 'told');
const deaf = join(directory, 'deaf');
unit('daemon', [`ExecStart=/bin/sh -c 'env > ${told}; exec sleep 600'`, 'Restart=always']);
unit('stubborn', [
  `ExecStart=/bin/sh -c 'trap "" TERM; : > ${deaf}; while :; do sleep 1; done'`,
  'TimeoutStopSec=600',
]);
unit('ticking', [
  `ExecStart=/bin/sh -c 'while :; do echo tick >> ${directory}/ticks; sleep 0.02; done'`,
]);
/** A unit that is ready after 5 s, and sends this message meanwhile. */
function slowUnit(name: string, message: string): void {
  const script = `for i in $(seq 10); do systemd-notify "${message}"; sleep .5; done`;
  writeFileSync(`${directory}/${name}`, `${script}; systemd-notify --ready; exec sleep 600`);
  unit(name, [
    'Type=notify',
    'NotifyAccess=all',
    'TimeoutStartSec=1',
    `ExecStart=/bin/sh ${directory}/${name}`,
  ]);
}
slowUnit('extending', 'EXTEND_TIMEOUT_USEC=20000000');
slowUnit('telling', 'STATUS=step $i');
unit('stuck', ['Type=notify', 'ExecStart=/bin/sleep 600']);
unit('holdfast', ['ExecStart=/bin/sleep 600', 'ExecStop=/bin/sleep 600']);
unit('leaky-1.0', [
  `ExecStart=/bin/sh -c '(trap "" TERM; : > ${deaf}-child; exec sleep 600) & exec sleep 600'`,
  'KillMode=process',
]);
unit('crashing', ['ExecStart=/bin/sleep 600', 'KillSignal=SIGUSR1']);
unit('configured', [
  'ExecStart=/bin/sleep 600',
  'EnvironmentFile=-/etc/default/absent',
  'EnvironmentFile=-/etc/two words',
]);
const unitFiles = join(directory, 'config/systemd/user');
const dropIn = join(unitFiles, 'configured.service.d/more memory.conf');
mkdirSync(dirname(dropIn));
writeFileSync(dropIn, '[Service]\nNice=1\n');
unit('broken', ['ExecStart=/bin/false', 'Type=oneshot']);
unit('enabled', ['ExecStart=/bin/sleep 600', '[Install]', 'WantedBy=default.target']);
const enter = `echo $$ > ${cgroup}/cgroup.procs && exec /lib/systemd/systemd --user`;
const systemd = await startLongLived({
  argv: ['sh', '-c', enter],
  output: { kind: 'file', path: join(directory, 'systemd.log') },
});
const systemctl = ['systemctl', '--user'];
await until(() => works(...systemctl, 'is-system-running', '--wait'), { what: 'systemd answers' });
must(...systemctl, 'enable', 'enabled.service');

const runtimeDirectory = '/run/user/systemd/user';
// A unit that was started a moment ago may still be read from a busy disk.
const newAgent = () => new SystemdAgent({ clock, systemctl, runtimeDirectory });
const agent = newAgent();
const filter = new PacketFilter({ clusterId: 'systemd', clock });
const context = contextOf({ clean: false });
const on = (name: string, stopTimeoutMs = 20_000) =>
  resource('systemd', { unit: name }, { name, stopTimeoutMs });
const lab: AgentLab = {
  agent,
  definition: on('daemon'),
  context,
  lease: async () => {},
  undo: (item) =>
    undo(item, { filter, clock, timeoutMs: 20_000, signal: new AbortController().signal }),
  newAgent,
  holds: true,
};

try {
  for (const clause of RESOURCE_AGENT_CONTRACT) {
    await report(clause.name, async () => {
      await reset(lab);
      await clause.run(lab);
    });
  }
  await reset(lab);
  await report(
    'a unit is told why it starts, and is not restarted behind the back of policy',
    async () => {
      equal((await agent.start(lab.definition, context)).status, 0);
      await until(() => existsSync(told) && readFileSync(told, 'utf8').includes('HOLDFAST'), {
        what: 'it has told',
      });
      match(readFileSync(told, 'utf8'), /^HOLDFAST_REASON=failover$/m);
      const heard: Outcome[] = [];
      const watching = new AbortController();
      agent.watch(lab.definition, { ...context, signal: watching.signal }, (outcome) =>
        heard.push(outcome),
      );
      must(...systemctl, 'kill', '--signal=SIGKILL', 'daemon.service');
      await until(() => heard.length > 0, { what: 'its end is told' });
      equal(heard[0]?.code, 'UNIT_FAILED');
      equal((await agent.monitor(lab.definition, context)).status, 7);
      watching.abort();
      equal((await agent.start(lab.definition, context)).status, 0, 'and it starts again');
      equal((await agent.stop(lab.definition, context)).status, 0);
    },
  );
  await report('what the guardian has torn down is the unit that it was before', async () => {
    const dropIns = () => must(...systemctl, 'show', '--property=DropInPaths', 'daemon.service');
    equal((await agent.start(lab.definition, context)).status, 0);
    match(dropIns(), /holdfast/);
    for (const item of agent.teardown(lab.definition, context)) await lab.undo(item);
    equal(dropIns().trim(), 'DropInPaths=');
    equal(existsSync(join(runtimeDirectory, 'daemon.service.d')), false);
  });
  await report('a suspended unit stands still, and runs on', async () => {
    const ticks = join(directory, 'ticks');
    const size = () => (existsSync(ticks) ? statSync(ticks).size : 0);
    equal((await agent.start(on('ticking'), context)).status, 0);
    await until(() => size() > 0, { what: 'it ticks' });
    await agent.suspend(on('ticking'), context);
    const still = size();
    equal((await agent.monitor(on('ticking'), context)).status, 0);
    await clock.after(500);
    equal(size(), still);
    await agent.resume(on('ticking'), context);
    await until(() => size() > still, { what: 'it ticks again' });
    equal((await agent.stop(on('ticking'), context)).status, 0);
  });
  await report('a unit that does not obey is killed after the timeout of its stop', async () => {
    const stubborn = on('stubborn', 2_000);
    equal((await agent.start(stubborn, context)).status, 0);
    await until(() => existsSync(deaf), { what: 'it hears nothing' });
    const outcome = await agent.stop(stubborn, context);
    equal(outcome.status, 0, outcome.detail);
    match(outcome.detail, /killed/);
    equal((await agent.monitor(stubborn, context)).status, 7);
  });
  await report(
    'a stop leaves no process of the unit, and is not clean after a kill or a crash',
    async () => {
      // Each call of systemctl in the stop has this timeout too, and a reload is slow on a busy machine.
      const leaky = on('leaky-1.0', 5_000);
      equal((await agent.start(leaky, context)).status, 0);
      const show = (key: string) =>
        must(...systemctl, 'show', '--value', `--property=${key}`, 'leaky-1.0.service').trim();
      match(show('DropInPaths'), /holdfast/);
      const home = `/sys/fs/cgroup${show('ControlGroup')}`;
      await until(() => existsSync(`${deaf}-child`), { what: 'its child hears nothing' });
      const { byForce, detail } = await agent.stop(leaky, context);
      equal(byForce, true, detail);
      equal(textOf(`${home}/cgroup.procs`), '');
      equal((await agent.start(on('crashing'), context)).status, 0);
      equal((await agent.stop(on('crashing'), context)).byForce, true);
    },
  );
  await report('a unit that fails says so, one that is enabled or unknown is refused', async () => {
    equal((await agent.start(on('broken'), context)).code, 'UNIT_FAILED');
    await agent.kill(on('broken'), context);
    equal((await agent.preflight(on('enabled'), context)).code, 'UNIT_ENABLED');
    equal((await agent.start(on('enabled'), context)).code, 'UNIT_ENABLED');
    equal((await agent.preflight(on('absent'), context)).code, 'UNIT_NOT_FOUND');
    equal((await agent.preflight(on('-x'), context)).code, 'RESOURCE_MISCONFIGURED');
  });
  await report('a unit has the same local files whether or not it runs here', async () => {
    const files = [
      join(unitFiles, 'configured.service'),
      dropIn,
      '/etc/default/absent',
      '/etc/two words',
    ];
    deepEqual(await agent.localFiles(on('configured'), context), files);
    equal((await agent.start(on('configured'), context)).status, 0);
    deepEqual(await agent.localFiles(on('configured'), context), files);
    await agent.kill(on('configured'), context);
  });
  await report('a unit that asks for time or changes its status is left alone', async () => {
    const heard: unknown[] = [];
    const listening = contextOf({ progress: ({ detail }) => heard.push(detail) });
    const units = ['extending', 'telling', 'stuck'].map((name) => ({
      ...on(name),
      startTimeoutMs: 4_000,
    }));
    const outcomes = await Promise.all(units.map((unit) => agent.start(unit, listening)));
    for (const definition of units) await agent.kill(definition, context);
    deepEqual(
      outcomes.map(({ code }) => code),
      [null, null, 'START_TIMED_OUT'],
    );
    match(heard.join(), /step \d/);
  });
  await otherHands({
    directory,
    agent,
    newAgent,
    unit,
    report,
    undo: lab.undo,
    systemdPid: systemd.mark.pid,
  });
  await report('at a shutdown a unit waits until the daemon or the guardian ends it', async () => {
    const units = ['daemon', 'ticking', 'stubborn'];
    must(...systemctl, 'start', 'holdfast');
    for (const name of units) equal((await agent.start(on(name), context)).status, 0);
    must(
      ...systemctl,
      'stop',
      '--no-block',
      '--job-mode=replace-irreversibly',
      'holdfast',
      ...units,
    );
    for (const name of units) equal((await agent.monitor(on(name), context)).status, 0);
    deepEqual(await agent.stop(on('daemon'), context), { status: 0, code: null, detail: '' });
    equal((await agent.kill(on('ticking'), context)).status, 0);
    for (const item of agent.teardown(on('stubborn'), context)) await lab.undo(item);
    for (const name of units) equal((await agent.monitor(on(name), context)).status, 7);
  });
} finally {
  process.kill(systemd.mark.pid, 'SIGKILL');
  writeFileSync(join(cgroup, 'cgroup.kill'), '1');
  await until(() => !/populated 1/.test(readFileSync(join(cgroup, 'cgroup.events'), 'utf8')), {
    what: 'nothing runs',
  });
  removeTree(cgroup);
}
process.exit(0);
