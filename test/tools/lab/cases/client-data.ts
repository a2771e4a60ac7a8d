/** What a client has sent stays in the output of its server. */
import { applicationKill } from '../faults/process.ts';
import type { Round } from '../loop/round.ts';
import { postgresql } from '../workloads/databases.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import { answered } from './steps.ts';

const CARD = '4111-CANARY-1111';
const PSQL =
  'cd /; setpriv --reuid=postgres --regid=postgres --init-groups psql -X -h /run/holdfast.postgresql/postgresql';
const REPORT = 'mkdir /tmp/report; cd /tmp/report; tar xf ../report.tar.gz';

async function crashAfterFailedStatement(round: Round): Promise<void> {
  const { site } = round;
  const { owner, standby } = round.roles();
  const hasCard = (text: string) => text.includes(CARD);
  await owner.exec(`${PSQL} -c "insert into missing values ('${CARD}')"`);
  await round.inject(applicationKill, owner);
  await answered(round);
  await round.until('the history has the crash, and points to the output', async () =>
    /SIGKILL.*holdfast\s+logs/s.test((await site.holdfast('history', standby)).output),
  );
  const { output: logs } = await site.holdfast('logs postgresql --lines 500', standby);
  round.check('the output of the server has the statement', hasCard(logs));

  for (const command of ['status', 'history', 'why postgresql'])
    round.check(`${command} lacks it`, !hasCard((await site.holdfast(command, standby)).output));
  round.check("the daemons' logs lack it", !hasCard(JSON.stringify(site.recorder.log)));
  await site.holdfast('debug report /tmp/report.tar.gz', standby);
  await standby.ok(REPORT);
  const { status, output } = await standby.exec(`grep -rla ${CARD} /tmp/report /var/lib/holdfast`);
  round.check("a standby's report and Raft log lack it", status === 1, output);
}

export const CLIENT_DATA_CASES: readonly Case[] = [
  {
    name: 'statement-in-history',
    about:
      'a statement that a server has printed before its crash reaches no record of the cluster',
    site: { ...NATIVE, workloads: [postgresql] },
    play: crashAfterFailedStatement,
  },
];
