/**
 * A group with three applications has a record of each outage that its clients see. Each case knows what it has done,
 * so it excuses less than the checker `outages`: only the polling interval of the clients.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { CauseKind } from '../../../../src/lib/outage.ts';
import { pausesOf, uncoveredMs, unservedIn } from '../checkers/outages.ts';
import type { Fault } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { ofAllNodes, switchOutage } from '../faults/network.ts';
import { move } from '../faults/operator.ts';
import { applicationHang, applicationKill } from '../faults/process.ts';
import { storagePause } from '../faults/storage.ts';
import { PUBLIC } from '../kernel/network.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { threeNodes } from '../setups/plain.ts';
import { POLLING_MS } from '../workloads/clients.ts';
import { PROGRAMS, threeApplications } from '../workloads/three-applications.ts';
import type { Case } from './case.ts';
import { UNTIL_LINKED_MS } from './client-network.ts';
import { bearable } from './lapses.ts';
import { answered, hiccup, servedAfter } from './steps.ts';

export const WITH_THREE_APPLICATIONS: SiteChoice = {
  setup: threeNodes,
  workloads: [threeApplications],
};

/** The switch of the clients' network forwards nothing, and keeps its links up. The nodes still have their majority. */
const clientsSwitch: Fault = {
  ...hiccup('clients-switch', ofAllNodes([PUBLIC])),
  reach: 'cluster',
};

type Expected = {
  readonly cause: CauseKind;
  readonly resource?: string;
  /** Holdfast cannot tell whether the clients were served. */
  readonly isUnknown?: true;
};

/** Plays an interruption, and compares the longest pause of the clients with the record. */
const recorded =
  (interrupt: (round: Round) => Promise<unknown>, expected: Expected): Case['play'] =>
  async (round) => {
    const { site, group } = round;
    const sinceAt = Date.now();
    await answered(round);
    await interrupt(round);
    await answered(round);
    const { report, outage } = await round.until('the record has an ended outage', async () => {
      const [report] = await site.outagesSince(sinceAt);
      const outage = report?.outages.find(({ startMs, endMs }) => (endMs ?? startMs) > sinceAt);
      return report && outage?.endMs != null && { report, outage };
    });
    const { cause, isPlanned, knownMs, unknownMs } = outage;
    const text = JSON.stringify({ cause, isPlanned, knownMs, unknownMs });
    const hasCause = cause.kind === expected.cause && cause.resource === expected.resource;
    round.check('the record has the cause', hasCause, text);
    round.check('only a move is planned', isPlanned === (expected.cause === 'move'));
    if (expected.isUnknown) round.check('the time is unknown', knownMs === 0);
    else round.check('the time is known', unknownMs === 0);
    const pauses = pausesOf(group.clients.writes, group.name).filter(
      ({ untilAt }) => untilAt > sinceAt,
    );
    const longest = pauses.reduce((a, b) => (b.untilAt - b.fromAt > a.untilAt - a.fromAt ? b : a));
    const lackingMs = uncoveredMs(longest, unservedIn(report));
    const lacks = `the record lacks ${lackingMs} of the ${longest.untilAt - longest.fromAt} ms that clients waited`;
    round.say(lacks);
    if (lackingMs > POLLING_MS) round.findings.timing.push(lacks);
  };

const lasting = (fault: Fault, durationMs: number) => async (round: Round) => {
  const heal = await round.inject(fault, round.roles().owner);
  await pause(durationMs);
  await heal();
};

const takeover = (fault: Fault, whom: 'owner' | 'standby') => async (round: Round) => {
  const roles = round.roles();
  await round.inject(fault, roles[whom]);
  await servedAfter(round, roles.epoch);
};

async function cutClientsOff(round: Round): Promise<void> {
  await pause(UNTIL_LINKED_MS);
  await lasting(clientsSwitch, 14_000)(round);
}

const recordCase = (name: string, about: string, play: Case['play']): Case => ({
  name: `record-${name}`,
  about,
  site: WITH_THREE_APPLICATIONS,
  play,
});

export const OUTAGE_RECORD_CASES: readonly Case[] = [
  recordCase(
    'power-loss',
    'the record of a failover covers all three applications',
    recorded(takeover(powerLoss, 'owner'), { cause: 'node-lost' }),
  ),
  recordCase(
    'move',
    'so does that of a move',
    recorded(takeover(move, 'standby'), { cause: 'move' }),
  ),
  ...Object.entries(PROGRAMS).map(([resource, program]) =>
    recordCase(
      `${resource}-kill`,
      `the record names the resource ${resource} after its crash`,
      recorded(
        (round) =>
          round.inject(applicationKill, round.roles().owner, {
            group: { ...round.group, program },
          }),
        { cause: 'failure', resource },
      ),
    ),
  ),
  recordCase(
    'switch-outage',
    'the one switch of all networks fails for longer than a lease',
    recorded(lasting(bearable(switchOutage), 10_000), { cause: 'lease' }),
  ),
  recordCase(
    'switch-blip',
    'it fails for less than a lease',
    recorded(lasting(switchOutage, 3_000), { cause: 'lease' }),
  ),
  recordCase(
    'clients-switch',
    "only the clients' switch fails, so no node can tell whether its clients are served",
    recorded(cutClientsOff, { cause: 'network', isUnknown: true }),
  ),
  recordCase(
    'hang',
    'an application hangs for one failed probe, and goes on without a restart',
    recorded(lasting(bearable(applicationHang), 7_000), {
      cause: 'failure',
      resource: 'pool',
      isUnknown: true,
    }),
  ),
  recordCase(
    'storage-pause',
    'the storage stalls, and goes on without a failover',
    recorded(lasting(storagePause, 9_000), { cause: 'storage' }),
  ),
];
