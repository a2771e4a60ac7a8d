/** The guardian moves one deadline for all groups of a common lease. */
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';

import { Stage } from './support/stage.ts';

describe('the guardian of a common lease', () => {
  const renewal = (downByMs: number) =>
    ({ kind: 'renew-common', requestId: 2, serveUntilMs: downByMs - 50, downByMs }) as const;
  const deadlines = ({ guardian }: Stage) =>
    Object.fromEntries(guardian.groups.map(({ group, downByMs }) => [group, downByMs]));

  /** db and web have a common lease until 1400. */
  async function twoGroups(): Promise<Stage> {
    const stage = new Stage();
    await stage.arm();
    await stage.arm({ group: 'web', addresses: ['192.0.2.8'] });
    await stage.guardian.receive({
      ...renewal(1_400),
      subjects: Object.entries({ db: 7, web: 7 }),
    });
    stage.done.length = 0;
    return stage;
  }

  it('renews all its groups without their names, and opens the filter first', async () => {
    const stage = await twoGroups();
    await stage.guardian.receive(renewal(1_500));
    expect(stage.done).toEqual(['gate for 192.0.2.9,192.0.2.8 until 1450', 'armed']);
    expect(deadlines(stage)).toEqual({ db: 1_500, web: 1_500 });
  });

  it('tears all its groups down at the deadline, and a late renewal saves none', async () => {
    const stage = await twoGroups();
    stage.nowMs = 1_400;
    expect(stage.guardian.trouble(-1)).toContain('group db');
    await stage.guardian.receive(renewal(1_700));
    await turn();
    expect(stage.told).toContainEqual(expect.objectContaining({ kind: 'refused', requestId: 2 }));
    expect(stage.published.map(({ group }) => group)).toEqual(['db', 'web']);
  });

  it('keeps its groups if a valid renewal has waited in the pipe', async () => {
    const stage = await twoGroups();
    stage.nowMs = 1_600;
    const waiting = [renewal(1_500), renewal(1_700)];
    stage.guardian.hear(waiting);
    await stage.guardian.receive(...waiting);
    expect(deadlines(stage)).toEqual({ db: 1_700, web: 1_700 });
  });

  it.each([
    { kind: 'disarm', requestId: 3, group: 'db', epoch: 7 },
    { kind: 'tear-down', group: 'db', epoch: 7 },
    { kind: 'renew', requestId: 3, serveUntilMs: 1_000, downByMs: 3_000, subjects: [['db', 7]] },
  ] as const)(
    'ends it with a $kind of one group, and the other keeps its deadline',
    async (message) => {
      const stage = await twoGroups();
      await stage.guardian.receive(message, renewal(1_500));
      expect(stage.done).toContain('refused');
      expect(deadlines(stage)['web']).toBe(1_400);
    },
  );

  it('lets one group leave: its address stays open until its deadline, and no longer', async () => {
    const stage = await twoGroups();
    await stage.guardian.receive({ kind: 'leave-common', group: 'db' }, renewal(1_500));
    expect(stage.done).toEqual([
      'open 192.0.2.9 until 1350',
      'gate for 192.0.2.8 until 1450',
      'changed 192.0.2.9',
      'armed',
    ]);
    stage.nowMs = 1_400;
    await stage.guardian.receive(renewal(1_600));
    await turn();
    expect(stage.published.map(({ group }) => group)).toEqual(['db']);
    expect(deadlines(stage)).toEqual({ web: 1_600 });
  });

  it('lets a group join, which keeps its own deadline until the filter is open', async () => {
    const stage = await twoGroups();
    await stage.arm({ group: 'mail', addresses: ['192.0.2.7'], downByMs: 1_420 });
    stage.filterFails = true;
    await stage.guardian.receive({ ...renewal(1_500), joined: [['mail', 7]] });
    expect(deadlines(stage)).toEqual({ db: 1_400, web: 1_400, mail: 1_420 });
    stage.filterFails = false;
    await stage.guardian.receive(renewal(1_500));
    expect(stage.done.slice(-2)).toEqual(['changed 192.0.2.7', 'armed']);
    expect(deadlines(stage)).toEqual({ db: 1_500, web: 1_500, mail: 1_500 });
  });

  it('begins no list with groups that join, because a new guardian lacks the others', async () => {
    const stage = new Stage();
    await stage.arm();
    await stage.guardian.receive({ ...renewal(1_500), joined: [['db', 7]] });
    expect(stage.done.at(-1)).toBe('refused');
  });

  it('moves no deadline if the filter fails, or if a listed group is not armed', async () => {
    const stage = await twoGroups();
    stage.filterFails = true;
    await stage.guardian.receive(renewal(1_500));
    stage.filterFails = false;
    await stage.guardian.receive({
      ...renewal(1_500),
      subjects: Object.entries({ db: 7, web: 8 }),
    });
    expect(stage.done).toEqual(['refused', 'refused']);
    expect(deadlines(stage)).toEqual({ db: 1_400, web: 1_400 });
  });
});
