/** The three recipes of a routed network, and what happens when the provider's API fails. */
import { setTimeout as pause } from 'node:timers/promises';
import { assertDefined } from '../../../../src/lib/assert.ts';
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import { NOTHING_TO_HEAL } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { move } from '../faults/operator.ts';
import { apiOutage, arpAnswers, lateApiCall } from '../faults/routed.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice, SiteGroup } from '../loop/site.ts';
import { routed } from '../setups/routed.ts';
import { balanced, bgp, provider } from '../workloads/routed.ts';
import { type Case, schedule } from './case.ts';
import { statusWhen } from './steps.ts';

export const ROUTED: SiteChoice = { setup: routed, workloads: [balanced, bgp, provider] };

/** Without its storage, the old owner cannot learn of its successor, and keeps its application frozen. */
export const loseOtherNodes: Case['play'] = schedule(
  'storage-cut owner for 15000; isolate owner for 15000',
);

/** Longer than the interval of the probe for duplicates. */
const ARP_ANSWERS_MS = 12_000;

const providerGroup = ({ site }: Round): SiteGroup =>
  assertDefined(
    site.groups.find(({ name }) => name === provider.name),
    'the group of the provider',
  );

const hasAlert = (level: string, pattern: RegExp) => (status: ClusterStatus) =>
  status.verdict.dangers.some((alert) => alert.level === level && pattern.test(alert.text));

async function isServedAgain(round: Round, { name, clients }: SiteGroup): Promise<void> {
  const sinceAt = Date.now();
  await round.until(`the clients of ${name} are served`, () => clients.isAnsweredSince(sinceAt));
}

async function failApiBesideRightRoute(round: Round): Promise<void> {
  const group = providerGroup(round);
  const { owner, standby } = round.roles(group);
  await isServedAgain(round, group);
  const { failedWrites } = group.clients;
  await round.inject(apiOutage, owner);
  await statusWhen(round, standby, 'warns', hasAlert('warning', /^route of provider is degraded/));
  await isServedAgain(round, group);
  round.check('no client has noticed', group.clients.failedWrites === failedWrites);
}

async function failApiInFailover(round: Round): Promise<void> {
  const group = providerGroup(round);
  const { owner, standby } = round.roles(group);
  const repair = await round.inject(apiOutage, owner);
  await round.inject(powerLoss, owner);
  const isCutOff = hasAlert('critical', /^clients are cut off from provider/);
  await statusWhen(round, standby, 'says that clients are cut off', isCutOff);
  await repair();
  await isServedAgain(round, group);
}

async function drillWithoutApi(round: Round): Promise<void> {
  const group = providerGroup(round);
  const { owner } = round.roles(group);
  await round.inject(apiOutage, owner);
  const inject = async () => {
    const { status, output } = await round.site.holdfast(`group drill ${group.name}`);
    round.check('the drill fails', status === 1 && output.includes('DRILL_FAILED'), output);
    return NOTHING_TO_HEAL;
  };
  await round.inject({ ...move, name: 'drill', inject }, owner, { group });
}

async function takeRouteAway(round: Round): Promise<void> {
  const group = providerGroup(round);
  const { owner } = round.roles(group);
  const { failedWrites } = group.clients;
  await round.inject(lateApiCall, owner);
  await statusWhen(round, owner, 'finds the wrong route', hasAlert('critical', /cut off/));
  await round.until('a client has lost its way', () => group.clients.failedWrites > failedWrites);
  await isServedAgain(round, group);
}

async function failOverBesideArpAnswers(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  await round.inject(arpAnswers, owner);
  const probe = `busybox arping -D -c 1 -w 2 -I eth3 ${providerGroup(round).address}`;
  round.check('a probe gets an answer', (await standby.exec(probe)).status === 1);
  await pause(ARP_ANSWERS_MS);
  const dangers = (await round.site.currentStatus())?.verdict.dangers;
  round.check('no alert is raised', dangers?.length === 0, JSON.stringify(dangers));
  const lostAt = Date.now();
  await round.inject(powerLoss, owner);
  const isServing = ({ event }: { event: string }) => /is serving here$/.test(event);
  await round.nextEntry(isServing, round.limitMs);
  const tookMs = Date.now() - lostAt;
  if (tookMs >= round.site.all.timeouts.leaseMs)
    round.findings.timing.push(`the failover has waited for the whole lease: ${tookMs} ms`);
}

const CASES: Readonly<Record<string, readonly [about: string, play: Case['play']]>> = {
  'power-loss': ['each recipe follows a failover', schedule('power-loss owner stays')],
  isolate: ['each recipe leaves an owner that has lost the other nodes', loseOtherNodes],
  arp: ['a network that answers ARP causes no alert and no wait', failOverBesideArpAnswers],
  'api-outage': ['an outage of the API stops nothing', failApiBesideRightRoute],
  'late-call': ['a route that leads elsewhere is repaired', takeRouteAway],
  'cut-off': ['an alert tells of a route that cannot be claimed', failApiInFailover],
  drill: ['so does a drill', drillWithoutApi],
};

export const ROUTED_CASES: readonly Case[] = Object.entries(CASES).map(([name, [about, play]]) => ({
  site: ROUTED,
  name: `routed-${name}`,
  about,
  play,
}));
