/** Plays the daemon in a guest with 400 tasks, for `task-limits.release.test.ts`. It starts fork bombs. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { pollUntil } from '../../../src/linux/deadline.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { isPopulated } from '../../../src/linux/process/cgroup.ts';
import { run } from '../../../src/linux/process/run.ts';
import { type UndoOptions, undo } from '../../../src/linux/undo.ts';
import { adopt } from '../../../src/resources/adopt.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { OcfAgent } from '../../../src/resources/programs/ocf/agent.ts';
import { contextOf, resource } from './definitions.ts';

assert.ok(existsSync('/dev/ubda'), 'this runs only in a guest kernel');

const ROOT = '/sys/fs/cgroup';
const UNIT = `${ROOT}/system.slice/holdfast.service`;
const OCF_AGENT = `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="flag"><parameters/><actions/></resource-agent>' ;;
  start) touch /run/flag ;;
  stop) rm -f /run/flag ;;
  monitor) test -e /run/flag || exit 7 ;;
esac`;

const context = contextOf({ clusterId: 'shop' });
const options = { clock, logDirectory: '/run/output' };
const places = { root: '/run/ocf', agentsDirectory: '/run/agents' };
const bound = { clock, timeoutMs: 60_000 };
const homeOf = (base: string, { name }: ResourceDefinition) =>
  `${base}/holdfast/node1@shop/${name}@db`;
const application = (name: string, ...command: string[]) =>
  resource('application', { command }, { name });
const bomb = (name: string) => application(name, 'perl', '-e', 'defined fork or sleep 600 while 1');

async function start(agent: ResourceAgent, definition: ResourceDefinition): Promise<void> {
  for (const verb of ['prepare', 'start'] as const) {
    const { status, detail } = await agent[verb](definition, context);
    assert.equal(status, 0, detail);
  }
}

async function untilFull(cgroup: string, tasks: string): Promise<void> {
  await pollUntil(bound, () => textOf(`${cgroup}/pids.current`) === tasks);
  assert.equal(textOf(`${cgroup}/pids.current`), tasks);
  assert.equal(textOf(`${cgroup}/pids.max`), tasks);
}

// Without the controller, the cgroups lie below the unit.
const server = application('server', 'sleep', '600');
const flag = resource('ocf', { agent: 'lab:flag' }, { name: 'flag' });
mkdirSync(`${places.root}/resource.d/lab`, { recursive: true });
writeFileSync(`${places.root}/resource.d/lab/flag`, OCF_AGENT, { mode: 0o755 });
const earlier = {
  server: new ApplicationAgent(options),
  flag: new OcfAgent({ ...options, places }),
};
await start(earlier.server, server);
await start(earlier.flag, flag);
assert.equal(isPopulated(homeOf(UNIT, server)), true);

// The next daemon adopts them where they are, and tells the guardian that place.
for (const parent of [ROOT, `${ROOT}/system.slice`])
  writeFileSync(`${parent}/cgroup.subtree_control`, '+pids');
writeFileSync(`${UNIT}/pids.max`, '60');
const agent = new ApplicationAgent(options);
const adoptions = [
  await adopt(agent, server, context, earlier.server.note(server, context)),
  await adopt(
    new OcfAgent({ ...options, places }),
    flag,
    context,
    earlier.flag.note(flag, context),
  ),
];
for (const { status, detail } of adoptions) assert.equal(status, 0, detail);
const killStep = (base: string) => ({ kind: 'kill-cgroup', path: homeOf(base, server) });
assert.deepEqual(agent.teardown(server, context)[0], killStep(UNIT));

// The next start has a limit.
assert.equal((await agent.stop(server, context)).status, 0);
await start(agent, server);
assert.deepEqual(agent.teardown(server, context)[0], killStep(ROOT));
assert.equal(isPopulated(homeOf(ROOT, server)), true);

// One application gets far more than the unit's limit, but leaves room for a neighbour. Two leave room for the daemon.
const [first, second] = [bomb('first'), bomb('second')];
await start(agent, first);
await untilFull(homeOf(ROOT, first), '200');
await start(agent, second);
await untilFull(`${ROOT}/holdfast`, '300');
assert.equal((await run(['sh', '-c', '/bin/true && /bin/true'], { timeoutMs: 20_000 })).status, 0);

// The daemon stops one, and the guardian's steps end the other.
assert.equal((await agent.stop(first, context)).status, 0);
for (const step of agent.teardown(second, context))
  await undo(step, bound as unknown as UndoOptions);
for (const definition of [first, second]) assert.ok(!isPopulated(homeOf(ROOT, definition)));
assert.equal((await agent.monitor(server, context)).status, 0);

console.log('all checks hold');
process.exit(0);
