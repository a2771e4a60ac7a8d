/** The data of a service vanish or are replaced, its first start is cut short, or nodes do not fit its data. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { renderStatus } from '../../../src/cli/render/status.ts';
import { terminalOf } from '../../../src/cli/render/terminal.ts';
import type { Command } from '../../../src/cluster/command.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { whyGroup } from '../../../src/operator/explain/why.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { Cluster } from './cluster.ts';
import { expectGuaranteesKept, startChecked } from './expect-promises.ts';
import { ask } from './faults/operators.ts';
import { faultNamed } from './faults.ts';
import type { Sabotage } from './sabotage.ts';
import { scenarioScript } from './scenarios.ts';
import { REFUSAL } from './service-agent.ts';

const by = 'test';
const accept = { kind: 'accept-data', group: 'g', resource: null, mayBeEmpty: false, by } as const;
const upToData: Command = { kind: 'set-up-to', group: 'g', resource: 'data', by };
const online: Command = {
  kind: 'set-mode',
  subject: { kind: 'group', group: 'g' },
  mode: 'online',
  by,
};

let cluster: Cluster;

const status = () => clusterStatus(cluster.machine('node3').runtime, '1');
const group = () => status().groups[0];
const order = (command: Command) => ask(cluster.machine('node3'), command);
const isServed = () => group()?.served === true && cluster.running('g').length === 1;
const isRefusedByAll = () =>
  group()?.failures.length === 3 && /^(GIVEN_UP|GROUP_RESTS)/.test(group()?.why ?? '');
const records = () => cluster.history.filter(({ event }) => event === 'data-recorded');

function create(...sabotage: readonly Sabotage[]): Cluster {
  const { setting } = scenarioScript('lost data', 2);
  cluster = new Cluster({ ...setting, leaseMs: 300, pulse: false, keepsHistory: true }, sabotage);
  return cluster;
}

async function until(holds: () => boolean): Promise<void> {
  expect(await cluster.clock.until(holds, 10_000), JSON.stringify(group())).toBe(true);
}

/** The fault strikes the serving node. Returns the end of the fault. */
async function begin(fault: string): Promise<(() => void) | undefined> {
  await until(isServed);
  const machine = cluster.machine('node1');
  const target = { cluster, machine, other: machine, group: 'g', amount: 0 };
  return faultNamed(fault).begin(target) ?? undefined;
}

/** The same, and the server ends. */
async function strike(fault: string): Promise<() => void> {
  const end = await begin(fault);
  await begin('application-dies');
  return assertDefined(end, 'the end of the fault');
}

function printedStatus(): string {
  const answer = {
    clusterId: 'lab',
    answeredBy: 'node3',
    stale: false,
    appliedIndex: 1,
    data: status(),
  };
  return renderStatus(terminalOf({}, {}), answer).join(' ').replace(/\s+/g, ' ');
}

describe.each([
  { fault: 'data-vanish', code: 'SERVICE_DATA_MISSING', mayBeEmpty: true },
  { fault: 'data-swapped', code: 'SERVICE_DATA_DIFFERENT', mayBeEmpty: false },
  { fault: 'data-rolled-back', code: 'SERVICE_DATA_DIFFERENT', mayBeEmpty: false },
])('$fault', ({ fault, code, mayBeEmpty }) => {
  it('is refused with the whole reason and the remedy, until the data are back', async () => {
    startChecked(create());
    const bringBack = await strike(fault);
    await until(isRefusedByAll);
    expect(printedStatus()).toMatch(
      new RegExp(`g failed on all 3 nodes: ${code}: .* -> holdfast why g`),
    );
    const why = JSON.stringify(whyGroup(status(), cluster.history, 'g'));
    for (const text of [REFUSAL, code, '`holdfast data accept g']) expect(why).toContain(text);
    expect(group()?.why).toContain(REFUSAL);
    bringBack();
    await until(isServed);
    expect(records()).toHaveLength(1);
  });

  it('is accepted with one order', async () => {
    startChecked(create());
    await strike(fault);
    await until(isRefusedByAll);
    order({ ...accept, mayBeEmpty });
    await until(isServed);
    expect(records()).toHaveLength(2);
  });

  it('is reported by the checker if the agent ignores the record', async () => {
    create('ignore-data-record').start();
    onTestFinished(() => cluster.end());
    await strike(fault);
    await until(() => cluster.violations.length > 0);
    expect(cluster.violations[0]?.rule).toBe('a service runs on its own data');
  });
});

it.each([
  ['before the data exist', () => cluster.history.some(({ event }) => event === 'fenced')],
  ['before they are recorded', () => cluster.serviceData.has('g')],
  ['when they are recorded', () => records().length > 0],
])('a power loss in the first start, %s, needs no operator', async (_, isDue) => {
  startChecked(create());
  await until(isDue);
  expect(group()?.phase).not.toBe('serving');
  cluster.machine('node1').powerOff();
  await until(isServed);
  expect(records()).toHaveLength(1);
});

it('a group that would not start again stays on a node in standby, until its data are back', async () => {
  startChecked(create());
  const bringBack = await begin('data-swapped');
  await until(() => status().verdict.line.includes('g would not survive a restart'));
  const { epoch } = assertDefined(group(), 'the group');
  order({ kind: 'set-mode', subject: { kind: 'node', node: 'node1' }, mode: 'standby', by });
  expect(await cluster.clock.until(() => !isServed(), 3_000)).toBe(false);
  expect(group()).toMatchObject({ owner: 'node1', epoch });
  bringBack?.();
  await until(() => isServed() && group()?.owner !== 'node1');
});

it('a group that every node has refused can be mounted for the repair', async () => {
  startChecked(create());
  await strike('data-vanish');
  await until(isRefusedByAll);
  order(upToData);
  await until(() => group()?.upTo?.isUp === true);
});

it('a standby with another version is a danger, although the other standby fits', async () => {
  startChecked(create());
  cluster.machine('node2').illness.serviceVersion = '16';
  await until(() => isServed() && status().verdict.line.includes('node2 cannot take g'));
  expect(printedStatus()).toContain('node2 cannot take g: SERVICE_VERSION_UNFIT (postgresql 15)');
});

it('a failover passes the standby that lacks a locale, and takes it when no other is left', async () => {
  startChecked(create());
  await until(isServed);
  const lacking = cluster.machine('node2');
  faultNamed('locale-missing').begin({
    cluster,
    machine: lacking,
    other: lacking,
    group: 'g',
    amount: 0,
  });
  await until(() => status().verdict.line.includes('may not work on node2'));
  expect(printedStatus()).toContain('g may not work on node2: SERVICE_NEED_MISSING (locale de_DE)');
  cluster.machine('node1').illness.failStart = 'app';
  await begin('application-dies');
  await until(() => isServed() && group()?.owner === 'node3');
  cluster.machine('node3').illness.failStart = 'app';
  cluster.machine('node3').kernel?.kill('g/app');
  await until(() => isServed() && group()?.owner === 'node2');
});

it('data that fit no node can be mounted, upgraded and accepted', async () => {
  startChecked(create());
  await until(isServed);
  for (const { illness } of cluster.machines) illness.serviceVersion = '16';
  await until(
    () => group()?.preflight.filter(({ code }) => code === 'SERVICE_VERSION_UNFIT').length === 2,
  );
  order(upToData);
  await until(() => group()?.upTo?.isUp === true);
  order(accept);
  order(online);
  await until(isServed);
  expect(records().at(-1)?.detail).toBe('app, version 16');
});

it('the promises hold when data are lost among other faults', async () => {
  await expectGuaranteesKept(scenarioScript('lost data', 1));
});
