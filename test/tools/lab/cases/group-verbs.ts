/** `holdfast stop`, `start`, `restart` and `delete`, typed as an operator types them. */
import { powerLoss } from '../faults/machine.ts';
import { groupRestart } from '../faults/operator.ts';
import type { Round } from '../loop/round.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import { answered, hasAddress, runsApplication, servedAfter, severe } from './steps.ts';

/** Tells the checkers that the outage is intended. */
const plannedOutage = severe('group-verbs', async () => async () => {});

async function type(round: Round, argv: string, expected: RegExp, status = 0): Promise<void> {
  const answer = await round.site.holdfast(argv);
  const isAsExpected = answer.status === status && expected.test(answer.output);
  round.check(`holdfast ${argv} prints ${expected}`, isAsExpected, answer.output.trim());
  if (status === 0)
    round.check('its progress shows no error code', !/\b[A-Z]+_[A-Z_]+\b/.test(answer.output));
}

async function checkDown(round: Round): Promise<void> {
  const { guests } = await round.site.recorder.observe();
  const isDown = guests.every((view) => !hasAddress(round, view) && !runsApplication(round, view));
  round.check('no node has its address or its application', isDown);
}

/** The final audit of the round shows that the deleted group has kept each acknowledged write. */
async function typeEachVerb(round: Round): Promise<void> {
  const { name } = round.group;
  await round.inject(plannedOutage, round.roles().owner);
  await type(round, `stop ${name}`, /is stopped/);
  await checkDown(round);
  await type(round, `restart ${name}`, /holdfast start/, 1);
  await type(round, `start ${name}`, /is served on/);
  await answered(round);

  const before = round.roles();
  await type(round, `restart ${name}`, new RegExp(`is served on ${before.owner.name}`));
  await servedAfter(round, before.epoch);

  await type(round, `delete ${name} < /dev/null`, /NOT_CONFIRMED/, 1);
  await answered(round);
  await type(round, `delete ${name} --yes`, /is deleted/);
  await checkDown(round);
  await type(round, `start ${name}`, /UNKNOWN_GROUP/, 1);
  await type(round, `apply --rollback ${name}`, /is served on/);
  await answered(round);
}

async function loseOwnerInRestart(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const stopping = round.nextEntry(({ event }) => /is stopping here$/.test(event), round.limitMs);
  await round.inject(groupRestart, owner, { lasts: 0 });
  round.check('the restart has begun', (await stopping) !== null);
  await round.inject(powerLoss, owner, { lasts: 'stays' });
  await servedAfter(round, epoch);
}

export const GROUP_VERB_CASES: readonly Case[] = [
  {
    site: NATIVE,
    name: 'group-verbs',
    about: 'a group is stopped, started, restarted, deleted and brought back with all its data',
    play: typeEachVerb,
  },
  {
    site: NATIVE,
    name: 'owner-dies-in-restart',
    about: 'the owner loses its power in the middle of a restart, and another node serves',
    play: loseOwnerInRestart,
  },
];
