/** PostgreSQL with a running standby: each way of losing a node heals by itself. */
import { setTimeout as pause } from 'node:timers/promises';
import { SETTLE_MS } from '../../../../src/owner/change.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { localPsql } from '../psql.ts';
import { isReplayed } from '../recording/log-tail.ts';
import { replicatedOnThree, replicatedOnTwo } from '../setups/replicated.ts';
import { pgbenchArchived } from '../workloads/archived.ts';
import { type Case, schedule } from './case.ts';

export const REPLICATED_ON_TWO: SiteChoice = {
  setup: replicatedOnTwo,
  workloads: [pgbenchArchived],
};
export const REPLICATED_ON_THREE: SiteChoice = { ...REPLICATED_ON_TWO, setup: replicatedOnThree };

/** Plays the schedule, and checks how the group has come back. */
const expecting =
  (text: string, expected: { readonly moves: boolean; readonly copies: boolean }): Case['play'] =>
  async (round: Round) => {
    const { site, group } = round;
    const before = round.roles().owner.id;
    await schedule(text)(round);
    await round.recover();
    const hasCopied = site.recorder.log.some(
      (entry) => entry.event === 'history: mirror-synced' && !isReplayed(entry),
    );
    round.check('the legs pair again only if the stream was lost', hasCopied === expected.copies);
    round.check(
      'the group moves only if it must',
      (site.ownerOf(group).node !== before) === expected.moves,
    );
  };

/** Empties a table in the standby's files, before any query there has read it. Its server does not notice that. */
export async function emptyTableOfStandby(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const { name } = round.group;
  const psql = `cd /; ${localPsql(name)} -q`;
  await owner.ok(`${psql} -c 'create table planted as select 1' -c checkpoint`);
  const file = await owner.ok(`${psql} -c "select pg_relation_filepath('planted')"`);
  // The standby restarts, so its buffers do not have the table.
  await schedule('stream-end owner')(round);
  await round.recover();
  await standby.ok(`truncate --size=0 /srv/${name}/data/${file.trim()}`);
}

/** The receiver ends without another read, because the standby's kernel has buffered the stream meanwhile. */
export async function failOverWithoutLastWal(round: Round): Promise<void> {
  const { standby } = round.roles();
  const receiver = (await standby.ok(`pgrep -f '^postgres: walreceiver'`)).trim();
  await standby.ok(`kill -STOP ${receiver}`);
  await pause(500);
  await schedule('isolate owner stays')(round);
  await standby.ok(`kill -TERM ${receiver}; kill -CONT ${receiver}`);
}

const FAILS_OVER = { moves: true, copies: true };
const GOES_ALONE = { moves: false, copies: true };

const caseOf = (
  name: string,
  about: string,
  play: Case['play'],
  site = REPLICATED_ON_TWO,
): Case => ({
  name: `replicated-${name}`,
  about,
  site,
  play,
});

export const REPLICATED_CASES: readonly Case[] = [
  caseOf(
    'power-loss',
    'the standby is promoted, and the old primary follows it',
    expecting('power-loss owner stays', FAILS_OVER),
  ),
  caseOf('move', 'a switchover exchanges the roles', expecting('move standby', FAILS_OVER)),
  caseOf('crash', 'a primary that crashes is not restarted', async (round) => {
    // The workload has just restarted the server. Until that change has settled, a failure is retried in place.
    await pause(SETTLE_MS);
    await expecting('application-kill owner', FAILS_OVER)(round);
  }),
  caseOf(
    'standby-dies',
    'the primary goes on alone',
    expecting('power-loss standby stays', GOES_ALONE),
  ),
  caseOf(
    'standby-hangs',
    'so it does if the standby flushes nothing',
    expecting('standby-hang standby for 6000', GOES_ALONE),
  ),
  caseOf(
    'restarts',
    'both servers outlive their daemons',
    expecting('rolling-restart owner', { moves: false, copies: false }),
  ),
  caseOf('blackout', 'all nodes lose power, and the archive has every row', async (round) => {
    round.site.checksArchive = true;
    await schedule('blackout owner for 1000')(round);
  }),
  caseOf(
    'isolate',
    'a primary that is cut off acknowledges nothing',
    expecting('isolate owner stays', FAILS_OVER),
    REPLICATED_ON_THREE,
  ),
  caseOf(
    'disk-hangs',
    'a primary whose disk hangs makes way',
    expecting('storage-cut owner stays', FAILS_OVER),
    REPLICATED_ON_THREE,
  ),
];
