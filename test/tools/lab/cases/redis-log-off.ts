/** An operator turns Redis's log off for a bulk load, and forgets it. Later writes reach only the snapshot. */
import { NOTHING_TO_HEAL } from '../faults/fault.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { redis } from '../workloads/databases.ts';
import type { Case } from './case.ts';
import { afterWrites } from './services.ts';
import { NATIVE } from './sites.ts';
import { answered, groupWhen, severe } from './steps.ts';

const CLIENT = `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /srv/redis/data/redis.conf) \
  redis-cli -e -s /run/holdfast.redis/redis/socket`;

async function writeWithoutLog(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const logOff = severe('the log is turned off', async () => {
    await owner.ok(`${CLIENT} config set appendonly no`);
    return NOTHING_TO_HEAL;
  });
  await round.inject(logOff, owner);
  await groupWhen(round, standby, 'must not restart', ({ unsafeRestart }) => !!unsafeRestart);
  await afterWrites(round, 20);
}

async function stopAndStart(round: Round): Promise<void> {
  const { standby } = round.roles();
  await writeWithoutLog(round);
  await round.site.holdfast('stop redis', standby);
  await round.site.holdfast('start redis', standby);
  await answered(round);
}

async function shutDownAndFollowRemedy(round: Round): Promise<void> {
  const { site } = round;
  const { owner, standby } = round.roles();
  await writeWithoutLog(round);
  await owner.ok(`${CLIENT} shutdown`);
  await groupWhen(round, standby, 'is refused on every node', ({ why }) =>
    why.includes('GIVEN_UP'),
  );
  const remedy = await round.until('`why` has the remedy', async () => {
    const { output } = await site.holdfast('why redis', standby);
    return /.*to load it, (.*?`holdfast start redis`)/.exec(output.replace(/\s+/g, ' '))?.[1];
  });

  let node = standby;
  for (const [, command = ''] of remedy.matchAll(/`(.*?)`/g)) {
    const { status, output } = command.startsWith('holdfast ')
      ? await site.holdfast(command.replace('holdfast ', ''), node)
      : await node.exec(command);
    round.check(`${command} succeeds`, status === 0, status === 0 ? '' : output);
    node = site.lab.nodes.find(({ name }) => output.includes(name)) ?? node;
  }
  await answered(round);
}

const site: SiteChoice = { ...NATIVE, workloads: [redis] };

/** The checker of lost writes judges the results. */
export const REDIS_LOG_OFF_CASES: readonly Case[] = [
  {
    name: 'redis-log-off',
    about: 'a stop and a start lose no write of a Redis whose log is off',
    site,
    play: stopAndStart,
  },
  {
    name: 'redis-log-off-shutdown',
    about: 'no node starts Redis on an outdated log, and the remedy brings all writes back',
    site,
    play: shutDownAndFollowRemedy,
  },
];
