/** Acts on a stage as a reader of docs/install/replicated.md. */
import { expect, onTestFinished } from 'vitest';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { commandsUnder, TWO_NODES } from '../first-hour/manual.ts';
import { ownerOf, sqlOn, timeMove, typeAll } from './runbook.ts';
import { Stage, type StageOptions } from './stage.ts';

export const GUIDE = 'Deploy it on two machines';
export const inShare = (text: string): string => `cd /lab; ${text}`;

/** Two servers and a witness, until the test ends. */
export async function openStage(options: StageOptions = {}): Promise<Stage> {
  const stage = await Stage.open({ nodes: 2, needs: POSTGRESQL, ...options });
  onTestFinished(() => stage.close());
  return stage;
}

/** Types the guide from its recipe on, because a stage is a cluster already. The database then lets `sqlOn` in. */
export async function followGuide(stage: Stage): Promise<void> {
  const commands = commandsUnder(GUIDE, TWO_NODES);
  const first = commands.findIndex(({ text }) => text.startsWith('holdfast recipe'));
  await typeAll(stage, commands.slice(first), inShare);
  const psql = "su - postgres -c 'psql -h /run/holdfast.db/postgresql'";
  await stage.ok(await ownerOf(stage), `echo "alter user postgres password 'secret'" | ${psql}`);
}

/** The owner serves these rows of `orders`, and so does the other leg after a move. */
export async function expectOnBothLegs(stage: Stage, rows: string): Promise<void> {
  expect(await sqlOn(stage, 'table orders')).toBe(rows);
  const other = (await ownerOf(stage)) === 1 ? 2 : 1;
  await timeMove(stage, 'db', other);
  expect(await ownerOf(stage)).toBe(other);
  expect(await sqlOn(stage, 'table orders')).toBe(rows);
}
