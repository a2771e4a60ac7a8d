/** Types the guide and the repairs of docs/install/replicated.md on two servers, and checks the data as a client. */
import { beforeAll, expect, it } from 'vitest';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { commandsUnder, MOST_COMMANDS, TWO_NODES } from '../first-hour/manual.ts';
import { follow, ownerOf, SOON, sqlOn, timeMove } from './runbook.ts';
import { Stage } from './stage.ts';
import { expectOnBothLegs, followGuide, GUIDE } from './with-standby.ts';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ nodes: 2, needs: POSTGRESQL });
  return () => stage.close();
});

const redundant = () =>
  stage.waitForGroup('db', 'is redundant', ({ mirrors }) => mirrors?.[0]?.state === 'redundant');

it('the guide forms its cluster with the commands that the scenario first-mirror types', () => {
  const typed = (heading: string) =>
    commandsUnder(heading, TWO_NODES).map(({ on, text }) => `${on}# ${text}`);
  const ofMirror = typed('Deploy it on a mirror').map((line) =>
    line.replace(' qemu-utils dmsetup', ''),
  );
  const ours = typed(GUIDE);
  const recipe = ours.findIndex((line) => line.includes('holdfast recipe'));
  expect(ours.slice(0, recipe)).toEqual(ofMirror.slice(0, recipe));
  // The last command is a switchover, which only checks the result.
  expect(ours.length - 1).toBeLessThanOrEqual(MOST_COMMANDS);
});

it('the guide leads to a database on both nodes', async () => {
  await followGuide(stage);
  await sqlOn(stage, 'create table orders as select 42 as id');
  await expectOnBothLegs(stage, '42');
});

it("doctor reaches the other node's server", async () => {
  await redundant();
  const { findings } = JSON.parse(
    (await stage.run(2, 'holdfast doctor --json 2>/dev/null')).output,
  );
  const ours = findings.filter(({ check }: { check: string }) => check === 'replication');
  expect(ours).toMatchObject([{ level: 'good' }, { level: 'good' }]);
});

it('a restore brings back the rows of the backup on both legs, and no later ones', async () => {
  expect(await ownerOf(stage)).toBe(1);
  await follow(stage, 'Back up a database');
  await sqlOn(stage, 'update orders set id = 43');
  await follow(stage, 'Restore a backup');
  await expectOnBothLegs(stage, '42');
});

it('an empty disk gets a copy only after `mirror replace`', async () => {
  await timeMove(stage, 'db', 1);
  await redundant();
  const node2 = stage.daemons.cluster.node(2);
  await node2.stop();
  await stage.ok(2, 'mount -t tmpfs -o mode=755 new /srv/db');
  await node2.start();
  const status = async () => (await stage.run(1, 'holdfast status')).output;
  await expect.poll(status, SOON).toContain('REPLICA_WRONG_DIRECTORY');
  expect(await stage.ok(2, 'ls /srv/db')).toBe('');
  await follow(stage, 'Replace a disk or a node');
  await expectOnBothLegs(stage, '42');
});
