/** A directory in PostgreSQL's settings that the administrator has made on the owner alone. */
import { expect, it } from 'vitest';
import { loseOwner, ownerOf, SOON, serveDatabase, sqlOn } from './runbook.ts';
import type { Stage } from './stage.ts';
import { followGuide, openStage } from './with-standby.ts';

async function output(stage: Stage, command: string): Promise<string> {
  return (await stage.run(1, `holdfast ${command}`)).output.replace(/\s+/g, ' ');
}

it('status, why and plan name the setting, the path and the node, and a failover passes that node', async () => {
  const stage = await openStage({ nodes: 3, lunSizeMb: 600 });
  for (const id of [1, 3]) await stage.ok(id, 'install -d -o postgres /var/log/shop-db');
  await serveDatabase(stage, "logging_collector = on\nlog_directory = '/var/log/shop-db'");
  const lack = /node2[^.]*directory \/var\/log\/shop-db of the setting log_directory/;
  await expect.poll(() => output(stage, 'status'), SOON).toMatch(lack);
  for (const command of ['why db', "cluster plan --if 'node1 dies'", 'move db node2'])
    expect(await output(stage, command), command).toMatch(lack);
  expect(await loseOwner(stage)).toBe(3);
  expect(await sqlOn(stage, 'select 42')).toBe('42');
});

it('the standby of a replicated database needs a directory beside its data, which nothing copies', async () => {
  const stage = await openStage();
  await followGuide(stage);
  const owner = await ownerOf(stage);
  const other = owner === 1 ? 2 : 1;
  const directory = `${await sqlOn(stage, 'show data_directory')}/../words`;
  const create = `install -d -o postgres ${directory}`;
  await stage.ok(
    owner,
    `${create}; echo "shop.words = '${directory}'" >> ${directory}/../data/postgresql.conf`,
  );
  await expect
    .poll(() => output(stage, 'status'), SOON)
    .toMatch(new RegExp(`node${other}: SERVICE_NEED_MISSING .*/words of the setting shop.words`));
  await stage.ok(other, create);
  await expect.poll(() => output(stage, 'status'), SOON).not.toContain('SERVICE_NEED_MISSING');
});
