/** Which role each route of the dashboard needs. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ALL, ROLES, type Role } from '../../src/dashboard/page/roles.ts';
import { answer } from '../../src/dashboard/routes.ts';

type Asked = Parameters<typeof answer>[2];
type Row = readonly [route: string, least: Role, scope: string, body?: object];

const GROUP = { kind: 'group', group: 'web' };
const NODE = { kind: 'node', node: 'node1' };
const GUARDED: readonly Row[] = [
  ['GET /v1/groups/NAME/why', 'look', 'web'],
  ['GET /v1/volumes/NAME/why', 'look', 'web'],
  ['GET /v1/groups/NAME/outages/recent', 'look', 'web'],
  ['GET /v1/groups/NAME/outages/day', 'look', 'web'],
  ['GET /v1/groups/NAME/outages/month', 'look', 'web'],
  ['GET /v1/groups/NAME/outages/year', 'look', 'web'],
  ['GET /v1/volumes/NAME/timeline', 'look', 'web'],
  ['GET /v1/groups/NAME/output', 'move', 'web'],
  ['POST /v1/groups/NAME/move', 'move', 'web', { to: 'node1' }],
  ['POST /v1/groups/NAME/cleanup', 'move', 'web'],
  ['POST /v1/groups/NAME/start', 'move', 'web'],
  ['POST /v1/groups/NAME/stop', 'move', 'web'],
  ['POST /v1/groups/NAME/restart', 'move', 'web'],
  ['POST /v1/groups/NAME/orders', 'move', 'web', { verb: 'restart', resource: 'app' }],
  ['POST /v1/groups/NAME/delete', 'define', 'web'],
  ['GET /v1/groups/NAME/definition', 'define', 'web'],
  ['POST /v1/groups/NAME/definition', 'define', 'web', { text: '', dryRun: true, yes: false }],
  ['POST /v1/mode', 'move', 'web', { subject: GROUP, mode: 'online' }],
  ['POST /v1/mode', 'define', 'web', { subject: GROUP, mode: 'maintenance' }],
  ['POST /v1/mode', 'move', ALL, { subject: NODE, mode: 'standby' }],
  ['POST /v1/mode', 'define', ALL, { subject: NODE, mode: 'maintenance' }],
];
/** These leave out the groups that the user may not see. */
const OPEN = ['status', 'status/digest', 'history', 'latency', 'orders', 'members/NAME/why'].map(
  (path) => `GET /v1/${path}`,
);

async function reachesDaemon([route, , , body]: Row, role: Role, group: string): Promise<boolean> {
  const [method = '', path = ''] = route.replace('NAME', 'web').split(' ');
  const reached = new Error('the daemon was asked');
  const ask = () => Promise.reject(reached);
  const user = { name: 'ann', look: [], move: [], define: [], [role]: [group] };
  const asked = { daemon: { get: ask, post: ask, status: ask }, user, body } as unknown as Asked;
  try {
    await answer(method, path, asked);
  } catch (error) {
    if (error === reached) return true;
    expect(error).toMatchObject({ code: 'ROLE_MISSING' });
  }
  return false;
}

it.for(GUARDED)('%s needs the role %s for %s', async (row) => {
  const [, least, scope] = row;
  for (const role of ROLES) {
    const isEnough = ROLES.indexOf(role) >= ROLES.indexOf(least);
    expect(await reachesDaemon(row, role, scope), role).toBe(isEnough);
    expect(await reachesDaemon(row, role, ALL), `${role} for all`).toBe(isEnough);
    expect(await reachesDaemon(row, role, 'other'), `${role} for another group`).toBe(false);
  }
});

it('no route is missing from these lists', () => {
  const source = readFileSync(new URL('../../src/dashboard/routes.ts', import.meta.url), 'utf8');
  expect(new Set(source.match(/(?<=')[A-Z]+ \/[^']+/g))).toEqual(
    new Set([...OPEN, ...GUARDED.map(([route]) => route)]),
  );
});
