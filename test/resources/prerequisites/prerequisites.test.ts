/** When a survey runs, and what the eligibility of a node makes of it. */

import { expect, it } from 'vitest';
import { emptyState, firstState } from '../../../src/cluster/state.ts';
import type { NodeEvent } from '../../../src/daemon/events.ts';
import type { Executor } from '../../../src/daemon/owner/io/executor.ts';
import { Leftovers } from '../../../src/daemon/owner/io/leftovers.ts';
import { PreflightProbe } from '../../../src/daemon/owner/io/preflight-probe.ts';
import type { Ports } from '../../../src/daemon/world.ts';
import { OK } from '../../../src/resources/agent.ts';
import type { HostFacts } from '../../../src/resources/prerequisites/host-facts.ts';
import {
  FIRST_WAIT_MS,
  Prerequisites,
  SURVEY_AGAIN_MS,
  SURVEY_EVERY_MS,
} from '../../../src/resources/prerequisites/prerequisites.ts';
import { aNode } from '../../daemon/a-node.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { MemoryDataRecords } from '../support/memory-data-records.ts';
import { aHost } from './a-host.ts';

const resources = [
  resource('floating-ip', { address: '192.0.2.10/24', device: 'eth0', ports: ['80'] }),
  resource('application', { command: ['db'], user: 'db' }),
];
const needs = contextOf({ resources });
const TAKEN = { takenPorts: async () => new Set([80]) };

function aMachine(changes: Partial<HostFacts> = {}) {
  const clock = new VirtualClock();
  const machine = { changes, rounds: 0, log: [] as string[] };
  const facts = () => {
    machine.rounds += 1;
    return aHost(machine.changes);
  };
  const prerequisites = new Prerequisites({ clock, facts, log: (line) => machine.log.push(line) });
  /** What the check after the next one finds. */
  const codesAfter = async (ms: number) => {
    await clock.advance(ms);
    await prerequisites.ofStandby(needs);
    await clock.advance(1);
    return (await prerequisites.ofStandby(needs)).lacks.map(({ code }) => code);
  };
  return { clock, machine, prerequisites, codesAfter };
}

it('groups share their facts, which are read seldom, and sooner while something lacks', async () => {
  const { machine, prerequisites, codesAfter } = aMachine();
  await prerequisites.ofStandby({ ...needs, group: 'other' });
  expect(await codesAfter(0)).toEqual([]);
  machine.changes = TAKEN;
  expect([await codesAfter(SURVEY_AGAIN_MS), machine.rounds]).toEqual([[], 1]);
  expect(await codesAfter(SURVEY_EVERY_MS)).toEqual(['PORT_IN_USE']);
  expect(await codesAfter(SURVEY_AGAIN_MS)).toEqual(['PORT_IN_USE']);
  machine.changes = {};
  expect(await codesAfter(SURVEY_AGAIN_MS)).toEqual([]);
  expect(machine.log).toEqual([expect.stringContaining('of db: PORT_IN_USE: a program listens')]);
});

it('a name service that hangs delays only the first check, and is asked once', async () => {
  const { clock, machine, prerequisites, codesAfter } = aMachine({
    ids: () => new Promise(() => {}),
  });
  const first = prerequisites.ofStandby(needs);
  await clock.advance(FIRST_WAIT_MS);
  expect(await first).toEqual({ lacks: [] });
  expect([await codesAfter(SURVEY_EVERY_MS), machine.rounds]).toEqual([[], 1]);
});

it('a group that has left does not find its own port', async () => {
  const { machine, prerequisites, codesAfter } = aMachine(TAKEN);
  prerequisites.ofOwner(needs);
  machine.changes = {};
  expect(await codesAfter(1)).toEqual([]);
});

it.each([
  [
    'a likely lack is only a warning',
    TAKEN,
    {
      code: null,
      warning: 'PORT_IN_USE',
      detail: 'a program listens on TCP port 80 of all addresses',
    },
  ],
  [
    'a certain lack makes the node ineligible',
    { ids: async () => 'unknown' },
    { code: 'USER_UNKNOWN', detail: 'db' },
  ],
])('%s', async (_, changes, verdict) => {
  const { clock, prerequisites } = aMachine(changes);
  const groups = { db: firstState({ group: 'db', preferred: [], resources }) };
  const events: NodeEvent[] = [];
  const ports = {
    clock,
    prerequisites,
    post: (event: NodeEvent) => events.push(event),
    dataRecords: () => new MemoryDataRecords(),
    agents: new Map(resources.map(({ type }) => [type, { preflight: async () => OK }])),
    node: aNode({ replica: { state: { ...emptyState, groups } } }),
  };
  await new PreflightProbe(
    ports as unknown as Ports,
    { busy: () => false } as unknown as Executor,
    new Leftovers(ports as unknown as Ports),
  ).check('db');
  expect(events).toEqual([{ kind: 'preflight-checked', group: 'db', ...verdict }]);
});
