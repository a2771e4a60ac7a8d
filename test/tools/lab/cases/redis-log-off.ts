/** An operator turns Redis's log off for a bulk load, and forgets it. Later writes reach only the snapshot. */
import { NOTHING_TO_HEAL } from '../faults/fault.ts';
import type { Round } from '../loop/round.ts';
import { redis } from '../workloads/databases.ts';
import type { Case } from './case.ts';
import { afterWrites } from './services.ts';
import { NATIVE } from './sites.ts';
import { answered, groupWhen, severe } from './steps.ts';

const CLIENT = `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /srv/redis/data/redis.conf) \
  redis-cli -e -s /run/holdfast.redis/redis/socket`;

/** The checker of lost writes judges the result. */
async function stopAndFollowRemedy(round: Round): Promise<void> {
  const { site } = round;
  const { owner, standby } = round.roles();
  const logOff = severe('the log is turned off', async () => {
    await owner.ok(`${CLIENT} config set appendonly no`);
    return NOTHING_TO_HEAL;
  });
  await round.inject(logOff, owner);
  await groupWhen(round, standby, 'must not restart', ({ unsafeRestart }) => !!unsafeRestart);
  await afterWrites(round, 20);
  await site.holdfast('stop redis', standby);
  await site.holdfast('start redis', standby);
  const remedy = await round.until('`why` has the remedy', async () => {
    const { output } = await site.holdfast('why redis', standby);
    return /to load it, (.*?`holdfast start redis`)/.exec(output.replace(/\s+/g, ' '))?.[1];
  });

  let node = standby;
  for (const [, command = ''] of remedy.matchAll(/`(.*?)`/g)) {
    const { status, output } = command.startsWith('holdfast ')
      ? await site.holdfast(command.replace('holdfast ', ''), node)
      : await node.exec(command);
    round.check(`${command} succeeds`, status === 0, output.trim());
    node = site.lab.nodes.find(({ name }) => output.includes(name)) ?? node;
  }
  await answered(round);
}

export const REDIS_LOG_OFF: Case = {
  name: 'redis-log-off',
  about: 'Redis does not start on an outdated log, and the remedy brings all writes back',
  site: { ...NATIVE, workloads: [redis] },
  play: stopAndFollowRemedy,
};
