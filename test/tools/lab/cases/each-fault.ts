/** Each fault once and alone, because a few minutes of drawn rounds leave some out. */
import type { Fault } from '../faults/fault.ts';
import { FAULTS } from '../faults/index.ts';
import {
  apply,
  applyStorage,
  maintenance,
  move,
  standby as standbyMode,
} from '../faults/operator.ts';
import type { Round } from '../loop/round.ts';
import { type SiteChoice, traitsOf } from '../loop/site.ts';
import { type Case, schedule } from './case.ts';
import { REPLICATED_ON_THREE } from './replicated.ts';
import { NATIVE } from './sites.ts';
import { said, servedAfter, servedElsewhere, statusWhen } from './steps.ts';

/** A drawn command may be refused or lost. On a cluster that is well, none may be. */
async function giveCommands(round: Round): Promise<void> {
  const first = round.roles();
  await round.inject(move, first.standby, { lasts: 0 });
  round.check(
    'the move reaches its target',
    (await servedAfter(round, first.epoch)) === first.standby,
  );

  const second = round.roles();
  const online = await round.inject(standbyMode, second.owner);
  await servedElsewhere(round, second.owner, second.epoch);
  await online();

  const third = round.roles();
  const undo = await round.inject(apply, third.owner);
  await said(round, third.owner, /^history: edited/);
  await undo();
  await round.inject(applyStorage, third.owner);
  await servedAfter(round, third.epoch);

  await round.inject(maintenance, third.standby);
  await statusWhen(round, third.other, 'shows the maintenance', ({ members }) =>
    members.some(({ mode }) => mode === 'maintenance'),
  );
}

const fitsOn = (site: SiteChoice, { fits }: Fault): boolean => fits?.(traitsOf(site)) ?? true;

const alone = (site: SiteChoice, { name, hitsOnlyStandby }: Fault): Case => ({
  site,
  name: `only-${name}`,
  about: `${name}, alone`,
  async play(round) {
    await schedule(`${name} ${hitsOnlyStandby ? 'standby' : 'owner'} for 1000`)(round);
    round.check('the fault has an effect', round.faults.length + round.background.length > 0);
  },
});

export const EACH_FAULT: readonly Case[] = [
  {
    site: NATIVE,
    name: 'commands',
    about: "each of an operator's commands has its effect",
    play: giveCommands,
  },
  {
    site: NATIVE,
    name: 'jobs-collide',
    about: 'a restart cancels a stop, and a kill meets the next restart',
    play: schedule(
      'stop owner for 3000; after 20 restart it; after 4000 restart it; at daemon-starts daemon-kill it',
    ),
  },
  ...FAULTS.filter((fault) => fitsOn(NATIVE, fault)).map((fault) => alone(NATIVE, fault)),
  ...FAULTS.filter((fault) => !fitsOn(NATIVE, fault) && fitsOn(REPLICATED_ON_THREE, fault)).map(
    (fault) => alone(REPLICATED_ON_THREE, fault),
  ),
];
