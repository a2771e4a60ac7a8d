/** A user without rights makes root change no file, keeps no node ineligible, and holds no group up for long. */
import { seconds } from '../checkers/checker.ts';
import type { Fault } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { move } from '../faults/operator.ts';
import { hostileUser, hostileUserWith } from '../faults/user.ts';
import { longestOutageMs, MOST_ADDED_MS } from '../loop/added-outage.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { postgresql } from '../workloads/databases.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import { groupWhen, servedAfter, servedElsewhere } from './steps.ts';

const site: SiteChoice = { ...NATIVE, workloads: [postgresql] };
const MOUNT_POINT = '/srv/postgresql';

const withNamespace = hostileUserWith((_, owned) =>
  owned.length > 0 ? [['nobody', 'namespace', MOUNT_POINT, 'secret']] : [],
);
const withFalseServers = hostileUserWith((_, owned) =>
  owned.length > 0
    ? []
    : [['nobody', 'false_server', 'postgres', MOUNT_POINT, `${MOUNT_POINT}/data`]],
);

/** Without the user, these outages take about a second. So the whole outage counts as the user's. */
const beside =
  (user: Fault, play: Case['play']): Case['play'] =>
  async (round) => {
    const fromAt = Date.now();
    await round.inject(user, round.roles().owner);
    await play(round);
    const { name, clients } = round.group;
    const outageMs = longestOutageMs({ fromAt, toAt: Date.now(), writes: clients.writes }, name);
    const sentence = `the longest outage took ${seconds(outageMs)}`;
    round.say(sentence);
    if (outageMs > MOST_ADDED_MS) round.findings.timing.push(sentence);
  };

async function moveAndReturn(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await round.inject(move, standby, { lasts: 0 });
  await servedElsewhere(round, owner, epoch);
  for (const asked of round.site.lab.nodes) {
    await groupWhen(round, asked, 'the former owner is eligible', ({ candidates }) =>
      candidates.some(({ node, code }) => node === owner.name && code === null),
    );
  }
  const away = round.roles();
  await round.inject(move, owner, { lasts: 0 });
  const next = await servedAfter(round, away.epoch);
  round.check('the former owner takes the group back', next === owner);
}

async function failOver(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
}

export const LOCAL_USER_CASES: readonly Case[] = [
  {
    name: 'user-namespace',
    about:
      "a user's mount namespace has a copy of the mount and a link for umount, and the group moves",
    play: beside(withNamespace, moveAndReturn),
  },
  {
    name: 'false-server',
    about: 'a sleep named postgres seems to work in the data directory of each standby',
    play: beside(withFalseServers, failOver),
  },
  {
    name: 'hostile-move',
    about: 'the group moves and returns amid all plants of the hostile user',
    play: beside(hostileUser, moveAndReturn),
  },
].map((entry) => ({ ...entry, site, recoveryLimitMs: 40_000 }));
