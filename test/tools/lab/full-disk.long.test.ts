import { expect, it, onTestFinished } from 'vitest';
import { problemText } from '../../../src/operator/explain/problem-line.ts';
import { POSTGRESQL } from '../sandbox/needs.ts';
import { FailoverLab } from './failover-lab.ts';
import type { Lab } from './lab.ts';
import { FLOATING_IP, GROUP } from './lab-config.ts';
import { openLab } from './open-lab.ts';
import { holdfastCommand } from './program.ts';
import { localPsql } from './psql.ts';

const DIRECTORY = '/srv/postgresql';
const PSQL = `cd /; ${localPsql(GROUP)}`;
const LIMIT_MS = 120_000;

async function database(lab: Lab): Promise<object> {
  const resources = [
    { type: 'disk', ...(await lab.diskParameters(0)) },
    { name: 'data', type: 'filesystem', directory: DIRECTORY },
    { type: 'floating-ip', address: `${FLOATING_IP}/24` },
    { type: 'postgresql', directory: `${DIRECTORY}/data` },
  ];
  return { name: GROUP, preferred: ['node1'], resources };
}

it('a full disk moves nothing, and a group that fails everywhere backs off until it is repaired', async () => {
  const say = (): void => undefined;
  const lab = await openLab('native', { nodes: 3, luns: 1, needs: POSTGRESQL, say });
  onTestFinished(() => lab.down());
  const groups = [await database(lab)];
  const all = await FailoverLab.start({ lab, say, groups, clients: false, bundled: true });
  const { id, epoch } = await all.served();
  const owner = lab.guest(id);
  const holdfast = async (argv: string) => owner.ok(await holdfastCommand(argv), LIMIT_MS);
  const told = async (words: RegExp) => {
    const { groups: seen } = await all.waitForStatus(
      (id % 3) + 1,
      ({ verdict }) =>
        [verdict.line, ...verdict.dangers.map(problemText)].some((text) => words.test(text)),
      `says ${words}`,
    );
    return seen[0];
  };
  await owner.ok(`${PSQL} -c 'create table kept as select 42'`, LIMIT_MS);

  await owner.ok(
    `cd ${DIRECTORY}; set -- $(df -k --output=used,avail . | tail -n 1)
     fallocate -l $(($2 - ($1 + $2) * 8 / 100))K dump`,
  );
  await told(/^served; .* is degraded: FILESYSTEM_FILLING: it has reached 90 % of \d+\.\d [MG]iB/);

  await owner.exec(`cat /dev/zero > ${DIRECTORY}/dump2; sync -f ${DIRECTORY}`, LIMIT_MS);
  const writes = ['a', 'b', 'c', 'd'].map(
    (role) => `-c 'select pg_switch_wal()' -c 'create role ${role}'`,
  );
  await owner.exec(`${PSQL} ${writes.join(' ')}`, LIMIT_MS);
  // PostgreSQL may have survived its PANIC.
  await owner.exec(`kill -QUIT $(head -n 1 ${DIRECTORY}/data/postmaster.pid)`);
  await told(
    new RegExp(
      `is not served, and .* is full \\(\\d+ % is in dump\\): add or free space on node${id}`,
    ),
  );
  await owner.ok(`rm ${DIRECTORY}/dump ${DIRECTORY}/dump2`);
  expect(await told(/^served$/)).toMatchObject({ epoch, failures: [] });

  // The forgotten slot keeps most of the disk, so it stands out beside a dump that takes the rest.
  await owner.ok(`${PSQL} -c "select pg_create_physical_replication_slot('old_replica', true)"`);
  await owner.ok(
    `while [ $(df --output=pcent ${DIRECTORY} | tr -dc 0-9) -lt 60 ]; do
       ${PSQL} -c 'insert into kept values (1)' -c 'select pg_switch_wal()' > /dev/null
     done
     ${PSQL} -c checkpoint
     cd ${DIRECTORY}; set -- $(df -k --output=used,avail . | tail -n 1)
     fallocate -l $(($2 - ($1 + $2) * 8 / 100))K dump`,
    LIMIT_MS,
  );
  await told(/FILESYSTEM_FILLING: .*; \d+ % is pg_wal, kept by slot old_replica/);
  expect(await holdfast(`why ${GROUP}`)).toContain('pg_drop_replication_slot');
  await owner.ok(
    `rm ${DIRECTORY}/dump; ${PSQL} -c "select pg_drop_replication_slot('old_replica')"`,
  );
  await told(/^served$/);

  const settings = `${DIRECTORY}/data/postgresql.conf`;
  await owner.ok(
    `echo nonsense here >> ${settings}; kill -INT $(head -n 1 ${DIRECTORY}/data/postmaster.pid)`,
  );
  const backingOff = await told(/failed on all 3 nodes: .*; next try in/);
  // The first owner has a second try if it had served for a minute.
  expect(backingOff?.epoch).toBeLessThanOrEqual(epoch + 3);
  const order = /`holdfast (maintenance [^`]+)`/.exec(backingOff?.why ?? '')?.[1] ?? '';
  const [, repairer] = /is up to \S+ on node(\d)/.exec(await holdfast(order)) ?? [];
  expect(await told(/is in maintenance, up to/)).toMatchObject({ served: false });
  await lab.guest(Number(repairer)).ok(`sed -i /^nonsense/d ${settings}`);
  await holdfast(`start --no-wait ${GROUP}`);
  await told(/^served; \S+ needs repeated repairs/);
  await holdfast(`cleanup ${GROUP}`);
  expect(await told(/^served$/)).toMatchObject({ owner: `node${repairer}` });
  expect(await lab.guest(Number(repairer)).ok(`${PSQL} -c 'table kept'`, LIMIT_MS)).toContain('42');
}, 450_000);
