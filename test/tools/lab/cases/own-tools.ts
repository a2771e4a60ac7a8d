/** An operator restarts PostgreSQL with its own tool, and the group stays where it is. */
import { NOTHING_TO_HEAL } from '../faults/fault.ts';
import { maintenance, move, restart } from '../faults/operator.ts';
import { applicationKill } from '../faults/process.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { postgresql } from '../workloads/databases.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import { answered, said, servedElsewhere, severe, statusWhen } from './steps.ts';

const DATA = '/srv/postgresql/data';
const PG_CTL = `cd /; setpriv --reuid=postgres --regid=postgres --init-groups \
  /run/holdfast.postgresql/postgresql+bin/pg_ctl -D ${DATA} -l /tmp/by-hand.log`;
const LIMIT_MS = 120_000;

async function pgCtl(round: Round, owner: Machine, verb: string): Promise<void> {
  const typed = severe(`pg_ctl ${verb}`, async () => {
    const { status, output } = await owner.exec(`${PG_CTL} ${verb}`, LIMIT_MS);
    round.check(`pg_ctl ${verb} succeeds`, status === 0, status === 0 ? '' : output);
    return NOTHING_TO_HEAL;
  });
  await round.inject(typed, owner);
}

async function staysInPlace(round: Round, disturb: (owner: Machine) => Promise<unknown>) {
  const { owner, epoch } = round.roles();
  const from = round.site.recorder.log.length;
  await disturb(owner);
  const restarted = () => {
    const lines = round.site.recorder.log.slice(from).filter(({ node }) => node === owner.id);
    const at = lines.findIndex(({ facts }) => String(facts['detail']).startsWith('restart of'));
    return at >= 0 && lines.slice(at).some(({ event }) => event.endsWith('is serving here'));
  };
  await round.until('the database is restarted in place', restarted);
  await answered(round);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

async function restartDaemon(round: Round, owner: Machine): Promise<void> {
  const from = round.site.recorder.log.length;
  await round.inject(restart, owner, { lasts: 0 });
  await said(round, owner, /was adopted/, from);
}

/** More often than the group's `restarts` allow. */
async function useOwnTools(round: Round): Promise<void> {
  for (const verb of ['restart', 'stop', 'restart', 'restart -W'])
    await staysInPlace(round, (owner) => pgCtl(round, owner, verb));
}

async function useThemAfterAdoption(round: Round): Promise<void> {
  await staysInPlace(round, async (owner) => {
    await restartDaemon(round, owner);
    await pgCtl(round, owner, 'restart');
  });
  await round.site.all.whole();
  await staysInPlace(round, async (owner) => {
    const from = round.site.recorder.log.length;
    await round.inject(restart, owner, { lasts: 0 });
    await said(round, owner, /^starting$/, from);
    await round.inject(applicationKill, owner);
  });
}

/** No monitor runs in maintenance, and the server must still be under control. */
async function useThemInMaintenance(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  const online = await round.inject(maintenance, owner);
  await statusWhen(round, owner, 'is in maintenance', ({ members }) =>
    members.some(({ mode }) => mode === 'maintenance'),
  );
  await pgCtl(round, owner, 'restart');
  const cgroup = `cat /proc/$(head -n1 ${DATA}/postmaster.pid)/cgroup`;
  await round.until('the server is in the control group', async () =>
    (await owner.exec(cgroup)).output.includes('postgresql@postgresql'),
  );
  await owner.ok(': > /tmp/by-hand.log');
  await online();
  await round.inject(move, standby, { lasts: 0 });
  await servedElsewhere(round, owner, epoch);
  const log = await owner.ok('cat /tmp/by-hand.log');
  round.check('that server has stopped gracefully', log.includes('database system is shut down'));
}

const site: SiteChoice = { ...NATIVE, workloads: [postgresql] };

export const OWN_TOOL_CASES: readonly Case[] = [
  {
    name: 'own-tools',
    about: 'pg_ctl restarts and stops the database again and again',
    site,
    play: useOwnTools,
  },
  {
    name: 'own-tools-after-adoption',
    about: 'a new daemon meets pg_ctl restart, and a crash during its own start',
    site,
    play: useThemAfterAdoption,
  },
  {
    name: 'own-tools-in-maintenance',
    about: 'a server that pg_ctl has started in maintenance stops gracefully before a move',
    site,
    play: useThemInMaintenance,
  },
];
