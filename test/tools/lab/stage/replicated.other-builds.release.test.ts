/** Types the major upgrade of docs/install/replicated.md, from PostgreSQL 15 to 18. */
import { expect, it } from 'vitest';
import { provideBuild } from '../../sandbox/builds.ts';
import { commandsUnder } from '../first-hour/manual.ts';
import { follow, sqlOn, timeMove, typeAll } from './runbook.ts';
import { expectOnBothLegs, followGuide, openStage } from './with-standby.ts';

const NEW = '/usr/lib/postgresql/18';

it('a replicated database is upgraded on one leg, and the other leg follows', async () => {
  const build = provideBuild('postgresql-18');
  const stage = await openStage();
  await followGuide(stage);
  await sqlOn(stage, 'create table orders as select 42');
  await timeMove(stage, 'db', 1);
  expect(await sqlOn(stage, 'show server_version')).toMatch(/^15/);

  for (const id of [1, 2]) await stage.ok(id, `mkdir ${NEW}; mount --bind ${build} ${NEW}`);
  await stage.ok(1, 'holdfast stop db');
  const upgrade = commandsUnder('Upgrade a database to a new major version')
    .filter(({ text }) => text.includes('data.new') && !text.startsWith('mv'))
    .map((command) => ({ ...command, on: 'node1' }));
  await typeAll(stage, upgrade, (text) => text.replaceAll('/17/', '/18/'));
  await follow(stage, 'Upgrade to a new major version');

  await expectOnBothLegs(stage, '42');
  expect(await sqlOn(stage, 'show server_version')).toMatch(/^18/);
});
