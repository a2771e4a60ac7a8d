/** Types the commands of docs/runbooks.md on real daemons with a real PostgreSQL, and checks the data as a client. */
import { beforeAll, expect, it } from 'vitest';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { type Command, commandsUnder } from '../first-hour/manual.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

const NODES = [1, 2, 3];
const PSQL = `PGPASSWORD=secret psql -XAt -h ${floatingAddress(0)} -U postgres`;

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ lunSizeMb: 600, needs: POSTGRESQL });
  return () => stage.close();
});

const sql = (statement: string): Promise<string> => stage.client(`${PSQL} -c '${statement}'`);

async function type(commands: readonly Command[]): Promise<void> {
  for (const { on, text, shows } of commands) {
    const node = on === 'owner' ? (await stage.group('db'))?.owner : on;
    const id = Number(node?.replace('node', ''));
    // These nodes have no systemd. Cutting their power is the harsher way to switch them off.
    if (text === 'systemctl poweroff') {
      await stage.lab.guest(id).powerOff();
      continue;
    }
    const output = await stage.ok(id, text);
    for (const line of shows) expect(output).toContain(line);
  }
}

it('the database serves a table', async () => {
  await stage.apply([await stage.serviceGroup('db', 0, { type: 'postgresql' })]);
  await stage.served('db', 1);
  const psql = 'psql -h /run/holdfast.db/postgresql';
  await stage.ok(1, `echo "alter user postgres password 'secret'" | su - postgres -c '${psql}'`);
  await sql('create table orders as select 42 as id');
  expect(await sql('table orders')).toBe('42');
});

it('a restore brings back the rows of the backup, and no later ones', async () => {
  await type(commandsUnder('Back up a database'));
  await sql('update orders set id = 43');
  await type(commandsUnder('Restore a database'));
  expect(await sql('table orders')).toBe('42');
});

it('after pg_upgrade, another node serves the rows from the new database', async () => {
  const identifier = 'select system_identifier from pg_control_system()';
  const before = await sql(identifier);
  // Debian has one major version for each release. pg_upgrade also works between equal versions.
  const commands = commandsUnder('Upgrade a database to a new major version').map((command) => ({
    ...command,
    text: command.text.replaceAll('/17/', '/15/'),
  }));
  await type(commands);
  expect((await stage.served('db')).owner).not.toBe('node1');
  expect(await sql(identifier)).not.toBe(before);
  expect(await sql('table orders')).toBe('42');
});

it('after a power-down, the group stays stopped until the cluster is set online', async () => {
  await type(commandsUnder('Power the cluster down'));
  await Promise.all(NODES.map((id) => stage.bootAgain(id)));
  await stage.daemons.whole();
  expect(await stage.group('db')).toMatchObject({ phase: 'unowned' });
  await type(commandsUnder('Power the cluster up'));
  expect(await sql('table orders')).toBe('42');
});
