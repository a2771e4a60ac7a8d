/** What the operator is told about a planned interruption, and about one that fails. The cluster is simulated. */
import { beforeEach, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { recordOf } from '../../../src/cluster/outages/records.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { plannedText } from '../../../src/operator/api/alerts.ts';
import type { ClusterEvent } from '../../../src/operator/api/operator.ts';
import { entryText } from '../../../src/operator/explain/entry.ts';
import { whyGroup } from '../../../src/operator/explain/why.ts';
import { notificationOf } from '../../../src/operator/notify/notification.ts';
import { eventsOf } from '../../../src/operator/status/observe.ts';
import { outagesIn, withParts } from '../../../src/operator/status/outages.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { OK, type ResourceAgent } from '../../../src/resources/agent.ts';
import { failed } from '../../../src/resources/outcome.ts';
import { startChecked } from '../../tools/simulation/expect-promises.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';

const START_MS = 400;
const BY = { by: 'a test' } as const;

let cluster: ScenarioCluster;
let failsOn: readonly string[];
let events: ClusterEvent[];

const observer = () => cluster.machine('node3');
const state = () => observer().driver.replica.state;
const status = () => clusterStatus(observer().runtime, '1');
const outages = () => outagesIn(recordOf(state(), 'g'), 0).slice(1).map(withParts);
const why = () => assertDefined(whyGroup(status(), state().history, 'g', outages()), 'the answer');
const order = (command: Command) => void observer().runtime.submit(command, Infinity);
const guard = () => ({ group: 'g', expectedEpoch: state().groups['g']?.epoch ?? 0 });
const setMode = (mode: 'standby' | 'online') =>
  order({ kind: 'set-mode', subject: { kind: 'group', group: 'g' }, mode, ...BY });

/** Changes one action of a type's agent on each node. */
function wrap(
  type: string,
  verb: 'start' | 'stop',
  change: (own: ResourceAgent['start']) => ResourceAgent['start'],
): void {
  for (const { runtime } of cluster.machines) {
    const agent = assertDefined(runtime.world.agents.get(type), type);
    Object.assign(agent, { [verb]: change(agent[verb].bind(agent)) });
  }
}

/** Runs until the group serves in a later epoch. Returns each change of whether its critical alert was planned. */
async function markings(): Promise<readonly boolean[]> {
  const { expectedEpoch } = guard();
  const marks: boolean[] = [];
  for (let step = 0; step < 400; step += 1) {
    await cluster.clock.advance(50);
    const { verdict, groups } = status();
    const alert = verdict.dangers.find(({ level }) => level === 'critical');
    const isPlanned = alert?.isPlanned === true;
    if (alert !== undefined && marks.at(-1) !== isPlanned) marks.push(isPlanned);
    if (isPlanned)
      expect([alert.text, why().answer[0], plannedText(verdict)]).toEqual([
        expect.stringMatching(/^planned: g is not served/),
        expect.stringMatching(/^planned: g is not served/),
        'not served: g (planned)',
      ]);
    if (groups[0]?.served && groups[0].epoch > expectedEpoch) return marks;
  }
  return expect.unreachable(cluster.story());
}

function notifications(): readonly string[] {
  const sender = { cluster: 'lab', from: 'node3' };
  return events.flatMap((event) =>
    event.kind === 'history' ? (notificationOf(event.entry, sender)?.text ?? []) : [],
  );
}

beforeEach(async () => {
  failsOn = [];
  cluster = new ScenarioCluster({ nodes: 3, leaseMs: 6_000, trusting: true });
  events = [];
  cluster.watched = (node, news) => events.push(...(node === 'node3' ? eventsOf(news) : []));
  startChecked(cluster);
  await cluster.clock.advance(5_000);
  wrap('application', 'start', (start) => async (definition, context) => {
    await cluster.clock.after(START_MS, context.signal);
    if (failsOn.includes(context.node)) return failed('APPLICATION_EXITED', 'wrong password');
    return await start(definition, context);
  });
});

it('a restart is planned from its beginning to its end, and reads like no failure', async () => {
  order({ kind: 'release', ...guard(), to: null, reason: 'restart', ...BY });
  expect(await markings()).toEqual([true]);
  expect(why().answer).toContain('It was restarted there, as planned.');
  expect(JSON.stringify(why())).not.toMatch(/could not keep|hand it over/);
  expect(notifications()).toContainEqual(expect.stringContaining('planned interruption: restart'));
});

it('a move is an outage from the moment at which it fails', async () => {
  failsOn = ['node2'];
  order({ kind: 'release', ...guard(), to: 'node2', reason: 'move', ...BY });
  expect(await markings()).toEqual([true, false]);
  expect(notifications().slice(-4, -1)).toEqual([
    expect.stringContaining('planned interruption: move: node1 -> node2'),
    expect.stringContaining('unplanned outage: the group failed on node2'),
    expect.stringMatching(/unplanned outage: failover: node2 -> node\d/),
  ]);
});

it("an operator's start is planned, also if the group was down before its stop", async () => {
  failsOn = ['node1', 'node2', 'node3'];
  cluster.machine('node1').powerOff();
  await cluster.clock.until(() => state().groups['g']?.failures.length === 1, 20_000);
  setMode('standby');
  await cluster.clock.advance(5_000);
  failsOn = [];
  const subject = { kind: 'group', group: 'g' } as const;
  order({ kind: 'forget-failures', subject, throughEpoch: state().lastEpoch, ...BY });
  setMode('online');
  expect(await markings()).toEqual([true]);
});

it('a failover is never planned', async () => {
  cluster.machine('node1').powerOff();
  expect(await markings()).toEqual([false]);
});

it('a move that kills holders of the file system names them, and does not say "cleanly"', async () => {
  const detail = 'killed 284 (sh, uid 0) with SIGTERM';
  const stopText = () =>
    entryText(
      assertDefined(
        state().history.findLast(({ event }) => event === 'stopped'),
        'a stop',
      ),
    );
  order({ kind: 'release', ...guard(), to: 'node2', reason: 'move', ...BY });
  await markings();
  expect(stopText()).toMatch(/^node1 reported that it stopped the group cleanly/);
  wrap('filesystem', 'stop', (stop) => async (definition, context) => {
    await stop(definition, context);
    return { ...OK, detail, hasKilled: true };
  });
  order({ kind: 'release', ...guard(), to: 'node1', reason: 'move', ...BY });
  await markings();
  expect(stopText()).toContain(
    `node2 reported that it stopped the group; to stop data, it ${detail}`,
  );
  expect(JSON.stringify(why())).toContain(detail);
});

it('the restart of a resource is planned to its end, which the log tells before the heartbeat', async () => {
  const { resources = [] } = state().groups['g']?.definition ?? {};
  const resource = resources.find(({ type }) => type === 'application')?.name ?? '';
  order({ kind: 'order-resource', group: 'g', resource, verb: 'restart', ...BY });
  const marks = new Set<boolean | undefined>();
  for (let step = 0; step < 400; step += 1) {
    await cluster.clock.advance(5);
    for (const { level, isPlanned } of status().verdict.dangers)
      if (level === 'critical') marks.add(isPlanned);
  }
  expect([...marks]).toEqual([true]);
  expect(status().groups[0]?.served).toBe(true);
});
