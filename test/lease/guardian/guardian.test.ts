/** The guardian's judgement, with ports that can be made to fail and a clock that is moved by hand. */
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { linger } from '../../../src/lease/guardian/linger.ts';

import { ITEMS, registeredStage, Stage } from './support/stage.ts';

describe('the guardian', () => {
  it('silences first, and does not wait for a device with its proof', async () => {
    const stage = new Stage();
    const device = { kind: 'delete-link', device: 'hf1' } as const;
    const address = { kind: 'delete-address', device: 'hf1', address: '192.0.2.9/24' } as const;
    await stage.register({ teardown: [device, address, ...ITEMS] });
    stage.resisting.set('delete-link', 1_000_000);
    await stage.guardian.tearDownAll();
    expect(stage.done.slice(2, 6)).toEqual([
      'delete-address',
      'block-address',
      'kill-process-group',
      'publish',
    ]);
    expect(stage.done).toContain('delete-link fails');
    expect(stage.done).toContain('unmount-lazily');
  });

  it('after the death of the daemon waits for a moment where something is served, and harms nothing', async () => {
    const stage = new Stage();
    await linger(stage.guardian, stage.clock);
    expect(stage.nowMs).toBe(1_000);
    await stage.register();
    const before = [...stage.done];
    await linger(stage.guardian, stage.clock);
    expect(stage.nowMs).toBeGreaterThan(1_000);
    expect(stage.nowMs).toBeLessThan(stage.message().serveUntilMs);
    expect(stage.done).toEqual(before);
  });

  it('renews the packet filter before it acknowledges', async () => {
    const stage = await registeredStage();
    expect(stage.done).toEqual(['open 192.0.2.9 until 1300', 'renewed']);
  });

  it('blocks the addresses of a void lease, stops nothing, and opens them with the next renewal', async () => {
    const stage = await registeredStage();
    await stage.guardian.receive({ kind: 'silence' });
    expect(stage.guardian.groups).toMatchObject([{ serveUntilMs: 0 }]);
    await stage.guardian.receive(stage.renewal({ requestId: 2 }));
    expect(stage.done.slice(2)).toEqual([
      'block 192.0.2.9',
      'open 192.0.2.9 until 1300',
      'renewed',
    ]);
  });

  it('acknowledges nothing when the packet filter fails, yet undoes it when its time comes', async () => {
    const stage = new Stage();
    stage.filterFails = true;
    // A new group has no earlier lease to go on with.
    await stage.guardian.receive(stage.message({ serveUntilMs: 0 }), stage.renewal({}));
    expect(stage.told).toMatchObject([{ refused: ['db'], requestId: 1 }]);
    await stage.guardian.tearDownAll();
    expect(stage.done).toContain('kill-process-group');
  });

  it('keeps the earlier deadline when a renewal fails', async () => {
    const stage = await registeredStage();
    stage.filterFails = true;
    await stage.register({ requestId: 2, downByMs: 9_000 });
    stage.nowMs = 1_351;
    stage.filterFails = false;
    await stage.register({ requestId: 3, downByMs: 9_500 });
    expect(stage.done).toContain('block-address');
    expect(stage.told.at(-1)).toMatchObject({ refused: ['db'], requestId: 3 });
  });

  it('refuses a serving group only when the packet filter has failed three times in a row', async () => {
    const stage = await registeredStage();
    stage.told.length = 0;
    for (const [at, fails] of [true, true, false, true, true, true].entries()) {
      stage.filterFails = fails;
      await stage.guardian.receive(stage.renewal({ requestId: 2 + at }));
    }
    expect(stage.told).toEqual([
      { kind: 'renewed', requestId: 4, refused: [] },
      { kind: 'renewed', requestId: 7, refused: ['db'] },
    ]);
  });

  it('refuses a silent group at the first failure of the packet filter', async () => {
    const stage = await registeredStage();
    stage.filterFails = true;
    await stage.guardian.receive({ kind: 'silence' }, stage.renewal({ requestId: 2 }));
    expect(stage.told.at(-1)).toEqual({ kind: 'renewed', requestId: 2, refused: ['db'] });
  });

  it('keeps an address blocked while a start may still add it', async () => {
    const stage = await registeredStage();
    const unregister = { kind: 'unregister', group: 'db', epoch: 7 } as const;
    await stage.guardian.receive({ ...unregister, keepsBlocked: true });
    await turn();
    expect([stage.guardian.groups, stage.forgotten]).toEqual([[], []]);
    await stage.guardian.receive(unregister);
    await turn();
    expect(stage.forgotten).toEqual(['192.0.2.9']);
  });

  it('kept waiting, finds what was renewed all the time, and leaves it up', async () => {
    const stage = await registeredStage();
    stage.nowMs = 1_500;
    const renewals = [1_400, 1_450, 1_700].map((downByMs, i) =>
      stage.renewal({ requestId: 2 + i, downByMs }),
    );
    stage.guardian.hear(renewals);
    for (const renewal of renewals) await stage.guardian.receive(renewal);
    expect(stage.told).toMatchObject([{ requestId: 1 }, { requestId: 4, refused: [] }]);
    expect(stage.done).not.toContain('block-address');
  });

  it('takes down what was renewed until a moment that has passed as well', async () => {
    const stage = await registeredStage();
    stage.nowMs = 1_500;
    const renewal = stage.renewal({ requestId: 2, downByMs: 1_450 });
    stage.guardian.hear([renewal]);
    await stage.guardian.receive(renewal);
    expect(stage.done).toContain('block-address');
    expect(stage.told).not.toContainEqual(expect.objectContaining({ requestId: 2 }));
  });

  it('heeds the earlier deadline again when the renewal that it heard fails', async () => {
    const stage = await registeredStage();
    stage.nowMs = 1_500;
    stage.filterFails = true;
    const renewal = stage.renewal({ requestId: 2, downByMs: 9_000 });
    stage.guardian.hear([renewal]);
    await stage.guardian.receive(renewal);
    expect(stage.done).not.toContain('block-address');
    const watched = new AbortController();
    const watching = stage.guardian.watch(watched.signal);
    watched.abort();
    await watching;
    expect(stage.done).toContain('block-address');
  });

  describe('a renewal of many groups', () => {
    const renewal = (...subjects: readonly (readonly [string, number])[]) =>
      ({ kind: 'renew', requestId: 9, serveUntilMs: 1_600, downByMs: 1_650, subjects }) as const;
    const two = async () => {
      const stage = await registeredStage();
      await stage.register({ requestId: 2, group: 'web', epoch: 8, addresses: ['192.0.2.10'] });
      stage.done.length = 0;
      return stage;
    };

    it('is one transaction of the packet filter, and one acknowledgement', async () => {
      const stage = await two();
      await stage.guardian.receive(renewal(['db', 7], ['web', 8]));
      expect(stage.done).toEqual(['open 192.0.2.9,192.0.2.10 until 1600', 'renewed']);
      expect(stage.told.at(-1)).toEqual({ kind: 'renewed', requestId: 9, refused: [] });
      stage.nowMs = 1_640; // beyond the first deadline of both
      expect(stage.guardian.trouble(0)).toBeNull();
    });

    it('does not renew what is not registered in this epoch, and says which', async () => {
      const stage = await two();
      await stage.guardian.receive(renewal(['db', 6], ['web', 8]));
      expect(stage.told.at(-1)).toMatchObject({ kind: 'renewed', refused: ['db'] });
      expect(stage.done).toContain('open 192.0.2.10 until 1600');
    });

    it('moves neither the deadline nor the address of a group that it leaves out', async () => {
      const stage = await two();
      await stage.guardian.receive(renewal(['web', 8]));
      expect(stage.done).toEqual(['open 192.0.2.10 until 1600', 'renewed']);
      expect(stage.guardian.groups).toMatchObject([{ downByMs: 1_350 }, { downByMs: 1_650 }]);
    });

    it('changes nothing while the list of one group has not arrived', async () => {
      const stage = await two();
      await stage.guardian.receive(renewal(['db', 7], ['mail', 1]));
      expect(stage.done).toEqual([]);
    });

    it('ends the grace of a frozen group, whose address is blocked until then', async () => {
      const stage = await two();
      await stage.guardian.receive({ kind: 'frozen', group: 'db', epoch: 7, downByMs: 9_000 });
      expect([stage.done, stage.guardian.groups[0]?.downByMs]).toEqual([
        ['block 192.0.2.9'],
        9_000,
      ]);
      await stage.guardian.receive(renewal(['db', 7], ['web', 8]));
      expect(stage.guardian.groups[0]?.downByMs).toBe(1_650);
    });

    describe('and a grace that awaits the thaw', () => {
      const db = { group: 'db', epoch: 7 };
      const frozen = { kind: 'frozen', ...db, downByMs: 9_000, awaitsThaw: true } as const;
      /** Any message makes the guardian look at its deadlines. */
      const isUpAt = async (stage: Stage, nowMs: number) => {
        stage.nowMs = nowMs;
        await stage.guardian.receive({ kind: 'ping' });
        return stage.guardian.groups.length > 0;
      };

      it('opens the address, and leaves the grace to guardian and watchdog', async () => {
        const stage = await registeredStage();
        await stage.guardian.receive(frozen, renewal(['db', 7]));
        expect(stage.done).toContain('open 192.0.2.9 until 1600');
        expect([await isUpAt(stage, 8_999), stage.guardian.trouble(0)]).toEqual([true, null]);
        expect(await isUpAt(stage, 9_000)).toBe(false);
      });

      it('sets the deadline that counts after the thaw', async () => {
        const stage = await registeredStage();
        await stage.guardian.receive(frozen, renewal(['db', 7]), { kind: 'thawed', ...db });
        expect([await isUpAt(stage, 1_649), await isUpAt(stage, 1_650)]).toEqual([true, false]);
      });

      it('does not hide the grace if both have waited in the pipe', async () => {
        const stage = await registeredStage();
        stage.nowMs = 5_000;
        const together = [frozen, renewal(['db', 7])];
        stage.guardian.hear(together);
        await stage.guardian.receive(...together);
        expect(await isUpAt(stage, 8_999)).toBe(true);
      });
    });

    it('covers a group without an address although the packet filter fails', async () => {
      const stage = await two();
      await stage.register({ group: 'web', epoch: 8, addresses: [] });
      stage.filterFails = true;
      const both = renewal(['db', 7], ['web', 8]);
      await stage.guardian.receive(both, both, both);
      expect(stage.told.at(-1)).toMatchObject({ kind: 'renewed', refused: ['db'] });
      stage.nowMs = 1_400;
      expect(stage.guardian.trouble(0)).toContain('group db');
    });

    it('is heard before a deadline is judged, as any other', async () => {
      const stage = await two();
      stage.nowMs = 1_500;
      const late = renewal(['db', 7], ['web', 8]);
      stage.guardian.hear([late]);
      await stage.guardian.receive(late);
      expect(stage.done).not.toContain('block-address');
      expect(stage.told.at(-1)).toMatchObject({ kind: 'renewed', refused: [] });
    });
  });

  it('does not wait for the last repetition of a proof before the group may come back', async () => {
    const stage = new Stage();
    let end = (): void => {};
    stage.repeated = new Promise((resolve) => {
      end = resolve;
    });
    await stage.register();
    stage.nowMs = 1_400;
    await stage.register({ requestId: 2, epoch: 7, downByMs: 2_000 }); // too late: it goes down
    while (stage.published.length === 0 || stage.told.at(-1)?.kind !== 'torn-down') await turn();
    await turn();
    await stage.register({ requestId: 3, epoch: 8, downByMs: 2_000 });
    expect(stage.told.at(-1)).toEqual({ kind: 'renewed', refused: [], requestId: 3 });
    let isDown = false;
    const down = stage.guardian.tearDownAll().then(() => {
      isDown = true;
    });
    while (stage.published.length < 2) await turn();
    await turn();
    expect(isDown).toBe(false); // the process must not end before its proofs are out
    end();
    await down;
  });

  it('opens no address and moves no deadline for a new list', async () => {
    const stage = new Stage();
    await stage.guardian.receive(stage.message(), stage.message({ downByMs: 9_000, teardown: [] }));
    expect(stage.done).toEqual([]);
    expect(stage.guardian.groups).toMatchObject([{ downByMs: 1_350, teardown: [] }]);
  });

  it('undoes in the written order, and publishes before it unmounts', async () => {
    const stage = await registeredStage();
    stage.done.length = 0;
    await stage.guardian.tearDownAll();
    expect(stage.done).toEqual([
      'block-address',
      'kill-process-group',
      'publish',
      'unmount-lazily',
      'torn-down',
    ]);
  });

  it('publishes nothing while a process resists, and the truth once it has given way', async () => {
    const stage = new Stage();
    stage.resisting.set('kill-process-group', 3);
    await stage.register();
    stage.done.length = 0;
    await stage.guardian.tearDownAll();
    const kills = [
      'kill-process-group fails',
      'kill-process-group fails',
      'kill-process-group fails',
    ];
    expect(stage.done.slice(0, 6)).toEqual([
      'block-address',
      ...kills,
      'kill-process-group',
      'publish',
    ]);
  });

  it('never publishes what did not come true, and says what it was', async () => {
    const stage = new Stage();
    stage.resisting.set('kill-process-group', 1_000_000);
    await stage.register();
    await stage.guardian.tearDownAll();
    expect(stage.published).toEqual([]);
    const last = stage.told.at(-1);
    expect(last?.kind === 'torn-down' && last.failures.join()).toContain('PROCESS_NOT_KILLED');
    expect(stage.done).toContain('unmount-lazily');
  });

  it('does not let a mount that hangs keep the proof back', async () => {
    const stage = new Stage();
    stage.resisting.set('unmount-lazily', 1_000_000);
    await stage.register();
    await stage.guardian.tearDownAll();
    expect(stage.published).toMatchObject([{ group: 'db', epoch: 7, secret: 's' }]);
  });

  it('registers a newer epoch over an older one, but never the other way', async () => {
    const stage = new Stage();
    await stage.register({ epoch: 8 });
    await stage.register({ requestId: 2, epoch: 7 });
    expect(stage.told).toMatchObject([
      { kind: 'renewed', refused: [] },
      { refused: ['db'], requestId: 2 },
    ]);
    await stage.register({ requestId: 3, epoch: 9 });
    expect(stage.told.at(-1)).toMatchObject({ kind: 'renewed', refused: [], requestId: 3 });
  });

  it('never registers an epoch again that it has torn down: its secret is out', async () => {
    const stage = await registeredStage();
    await stage.guardian.tearDownAll();
    stage.nowMs = 1_001;
    await stage.register({ requestId: 2, downByMs: 9_000_000 });
    expect(stage.told.at(-1)).toMatchObject({ refused: ['db'], requestId: 2 });
    await stage.register({ requestId: 3, epoch: 8, downByMs: 9_000_000 });
    expect(stage.told.at(-1)).toMatchObject({ kind: 'renewed', refused: [], requestId: 3 });
  });

  it('unregistered, has nothing to undo, and does not register that epoch again', async () => {
    const stage = await registeredStage();
    await stage.guardian.receive({ kind: 'unregister', group: 'db', epoch: 7 });
    await stage.guardian.tearDownAll();
    expect(stage.published).toEqual([]);
    await stage.register({ requestId: 3 });
    expect(stage.told.at(-1)).toMatchObject({ refused: ['db'], requestId: 3 });
  });

  it('an unregister of an older epoch leaves the newer one registered', async () => {
    const stage = new Stage();
    await stage.register({ epoch: 8 });
    await stage.guardian.receive({ kind: 'unregister', group: 'db', epoch: 7 });
    await stage.guardian.tearDownAll();
    expect(stage.published).toMatchObject([{ epoch: 8 }]);
  });

  it('one group that resists does not hold up another', async () => {
    const stage = new Stage();
    stage.resisting.set('kill-process-group', 1_000_000);
    await stage.register();
    const silent = ITEMS.filter((item) => item.kind === 'block-address');
    await stage.register({ group: 'web', teardown: silent, secret: 'w' });
    await stage.guardian.tearDownAll();
    expect(stage.published).toMatchObject([{ group: 'web', secret: 'w' }]);
  });
});

describe('the silence of an address', () => {
  const unregister = { kind: 'unregister', group: 'db', epoch: 7 } as const;

  it('ends when its group was stopped in order, or torn down', async () => {
    const stopped = new Stage();
    await stopped.register();
    await stopped.guardian.receive(unregister);
    await stopped.guardian.tearDownAll();
    expect(stopped.forgotten).toEqual(['192.0.2.9']);
    const torn = new Stage();
    await torn.register();
    await torn.guardian.tearDownAll();
    expect(torn.forgotten).toEqual(['192.0.2.9']);
  });

  it('stays after a tear-down until the daemon, which lives, unregisters the group', async () => {
    const stage = await registeredStage();
    stage.nowMs = 1_400;
    const later = { serveUntilMs: 2_300, downByMs: 2_350 };
    await stage.register({ requestId: 2, group: 'web', addresses: [], ...later });
    while (!stage.told.some(({ kind }) => kind === 'torn-down')) await turn();
    await turn();
    expect(stage.forgotten).toEqual([]);
    // The daemon has silenced and removed the address itself by then, and so guarded it again.
    await stage.guardian.receive(unregister);
    await turn();
    expect(stage.forgotten).toEqual(['192.0.2.9']);
  });

  it('stays while this machine still has the address', async () => {
    const stage = new Stage();
    stage.here.add('192.0.2.9');
    await stage.register();
    await stage.guardian.receive(unregister);
    await stage.guardian.tearDownAll();
    expect(stage.forgotten).toEqual([]);
  });

  it('stays for a group that came back before the machine was asked', async () => {
    const stage = await registeredStage();
    await stage.guardian.receive(
      unregister,
      stage.message({ epoch: 8 }),
      stage.renewal({ requestId: 3, epoch: 8 }),
    );
    expect(stage.told.at(-1)).toEqual({ kind: 'renewed', refused: [], requestId: 3 });
    await turn();
    expect(stage.forgotten).toEqual([]);
  });
});

describe('what the watchdog is told', () => {
  const GRACE_MS = 2_000;

  it('nothing is owned, or every lease is held: all is well (pain 24: a watchdog resets a healthy node)', async () => {
    const stage = new Stage();
    expect(stage.guardian.trouble(GRACE_MS)).toBeNull();
    await stage.register();
    expect(stage.guardian.trouble(GRACE_MS)).toBeNull();
    await stage.guardian.receive({ kind: 'unregister', group: 'db', epoch: 7 });
    stage.nowMs = 1_000_000;
    expect(stage.guardian.trouble(GRACE_MS)).toBeNull();
  });

  it('what ran out and is down is no trouble', async () => {
    const stage = await registeredStage();
    stage.nowMs = 2_000;
    await stage.guardian.tearDownAll();
    stage.nowMs = 1_000_000;
    expect(stage.guardian.trouble(GRACE_MS)).toBeNull();
    expect(stage.guardian.trouble(-Infinity)).toBeNull();
  });

  it('what resists is, as soon as the grace is over, and for ever if it stays', async () => {
    const stage = new Stage();
    stage.resisting.set('kill-process-group', 1_000_000);
    await stage.register();
    await stage.guardian.tearDownAll();
    stage.nowMs = 1_350 + GRACE_MS;
    expect(stage.guardian.trouble(GRACE_MS)).toBeNull();
    stage.nowMs += 1;
    expect(stage.guardian.trouble(GRACE_MS)).toBe(
      'group db epoch 7 had to be down: kill-process-group',
    );
    // A newer epoch that ends well does not excuse the older one.
    await stage.register({ epoch: 8, downByMs: 9_000 });
    stage.resisting.clear();
    await stage.guardian.tearDownAll();
    expect(stage.guardian.trouble(GRACE_MS)).toContain('epoch 7');
  });

  it('what nobody looked at in time is', async () => {
    const stage = await registeredStage();
    stage.nowMs = 1_351 + GRACE_MS;
    expect(stage.guardian.trouble(GRACE_MS)).toContain('it is not down yet');
  });

  it('a mount that hangs is not: the disk is fenced', async () => {
    const stage = new Stage();
    stage.resisting.set('unmount-lazily', 1_000_000);
    await stage.register();
    await stage.guardian.tearDownAll();
    expect(stage.guardian.trouble(-Infinity)).toBeNull();
  });
});
