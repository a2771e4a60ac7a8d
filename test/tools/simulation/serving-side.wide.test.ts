/** Two servers and a witness: the side that can serve goes on, and a side that cannot still takes commands. */
import { describe, expect, it } from 'vitest';
import type { Cluster } from './cluster.ts';
import { setMode } from './faults/operators.ts';
import type { Machine } from './machine.ts';
import { daemonOf, SETTLE_MS, statusOf, twoServers } from './two-servers.ts';

const signedIndex = ({ witness }: Cluster): number => JSON.parse(witness.text).signed.index;
const lastIndex = (machine: Machine): number => daemonOf(machine).driver.raft.status().lastIndex;

/** node2 serves. Its writes were slow during the move, so node1 still leads. */
async function standbyLeads() {
  const servers = await twoServers();
  const { cluster, second, pass, strike } = servers;
  const end = strike('log-stalls', second, 30);
  strike('move');
  expect(await pass()).toEqual(['node1', '', 'node2']);
  end?.();
  expect(cluster.leader()?.name).toBe('node1');
  return servers;
}

describe('the leadership', () => {
  it('follows the group without a pause, so the end of the standby costs none either', async () => {
    const { cluster, second, pass, strike } = await twoServers();
    strike('move');
    for (let ms = 0; ms < SETTLE_MS && cluster.answering('g1')[0] !== second; ms += 1)
      await pass(1);
    expect(await pass()).toEqual(['node2']);
    expect(cluster.leader()?.name).toBe('node2');
    strike('daemon-killed');
    expect(await pass()).toEqual(['node2']);
  });

  it('stays after a slow write, and follows after the next quick one', async () => {
    const { cluster, first, pass } = await standbyLeads();
    setMode(first, { kind: 'node', node: 'node1' }, 'online');
    expect(await pass(100)).toEqual(['node2']);
    expect(cluster.leader()?.name).toBe('node2');
  });

  it('leaves an owner for its restart, and returns once', async () => {
    const { cluster, first, second, pass } = await twoServers();
    const { term } = statusOf(second);
    const restarted = first.restartDaemon(300);
    expect(await pass(2 * SETTLE_MS)).toEqual(['node1']);
    await restarted;
    expect([cluster.leader()?.name, statusOf(second).term]).toEqual(['node1', term + 2]);
  });

  // Otherwise the successor believes that the witness bars the owner, and keeps it during a split.
  it.each([1, 10, 20, 40])(
    'leaves with the first entry of the successor acknowledged, if a write takes %i ms',
    async (syncMs) => {
      const { cluster, first, second } = await twoServers();
      first.log.syncMs = syncMs;
      void first.restartDaemon(300);
      expect(await cluster.clock.until(() => first.daemon === null, 2 * SETTLE_MS, 1)).toBe(true);
      const { followers } = daemonOf(second).driver.raft.status();
      expect(followers.find(({ node }) => node === 'node1')?.matchIndex).toBe(lastIndex(second));
    },
  );
});

describe('a dead card', () => {
  it('in a standby that leads leaves the group in its epoch', async () => {
    const { second, pass, strike } = await standbyLeads();
    const epoch = statusOf(second).groups[0]?.epoch;
    strike('card-dead');
    await pass(500);
    expect(await pass()).toEqual(['node2']);
    expect(statusOf(second)).toMatchObject({ leader: 'node2', groups: [{ epoch, served: true }] });
  });

  it('in an owner that leads lets the standby take over when the repair has failed', async () => {
    const { cluster, first, second, pass, strike } = await twoServers();
    strike('card-dead');
    expect(await pass()).toEqual(['node1']);
    // A signature under this command would bar the standby.
    setMode(first, { kind: 'node', node: 'node1' }, 'online');
    await cluster.clock.advance(3 * SETTLE_MS);
    expect(statusOf(second)).toMatchObject({ groups: [{ owner: 'node2', served: true }] });
  });

  it('that works again in time costs the owner no lease', async () => {
    const { first, pass, strike } = await twoServers();
    const { term } = statusOf(first);
    const end = strike('card-dead');
    expect(await pass()).toEqual(['node1']);
    end?.();
    expect(await pass()).toEqual(['node1']);
    expect(statusOf(first).term).toBe(term);
  });

  it('in the standby leaves a witness that comes back late to the owner', async () => {
    const { second, pass, strike } = await standbyLeads();
    const end = strike('witness-gone');
    strike('card-dead');
    await pass();
    end?.();
    await pass();
    expect(statusOf(second)).toMatchObject({ leader: 'node2', groups: [{ served: true }] });
  });
});

describe('a lone server', () => {
  it.each(['ineligible', 'in standby'])(
    'that is %s waits, and then takes commands',
    async (why) => {
      const { first, second, pass } = await twoServers();
      if (why === 'ineligible') second.illness = { ...second.illness, cardDead: true };
      else setMode(first, { kind: 'node', node: 'node2' }, 'standby');
      await pass();
      first.powerOff();
      await pass(500);
      expect(statusOf(second).why).toContain('can serve no group');
      await pass();
      setMode(second, { kind: 'cluster' }, 'maintenance');
      await pass(100);
      expect(statusOf(second)).toMatchObject({ quorate: true, mode: 'maintenance' });
    },
  );

  it('that is ineligible does not wait for a server whose daemon is proven gone', async () => {
    const { second, pass, strike } = await twoServers();
    second.illness = { ...second.illness, cardDead: true };
    await pass();
    strike('daemon-killed');
    await pass(500);
    expect(statusOf(second).leader).toBe('node2');
  });

  it('without groups does not wait', async () => {
    const { first, second, pass } = await twoServers({ groups: 0 });
    first.powerOff();
    await pass(300);
    expect(statusOf(second).leader).toBe('node2');
  });

  it('that has gone on alone keeps its majority when it stops serving', async () => {
    const { first, second, pass } = await twoServers();
    const { term } = statusOf(first);
    second.powerOff();
    await pass(300);
    setMode(first, { kind: 'group', group: 'g1' }, 'standby');
    setMode(first, { kind: 'node', node: 'node1' }, 'standby');
    expect(await pass()).toEqual(['node1', '']);
    expect(statusOf(first)).toMatchObject({ quorate: true, term });
  });

  it('that shuts down has nothing signed, so the other one can start alone', async () => {
    const { cluster, first, second, pass } = await twoServers();
    const shared = lastIndex(second);
    second.powerOff();
    await pass(300);
    const down = first.shutDaemonDown(60_000);
    expect(await pass()).toEqual(['node1', '']);
    await down;
    expect(signedIndex(cluster)).toBe(shared);
    second.powerOn();
    expect(await pass(3 * SETTLE_MS)).toEqual(['', 'node2']);
  });

  it('that shuts down commits its stop if a power fence would switch it off', async () => {
    const { cluster, first, second, pass } = await twoServers({ powerFence: true });
    second.powerOff();
    await pass(300);
    const down = first.shutDaemonDown(4 * SETTLE_MS);
    expect(await pass()).toEqual(['node1', '']);
    await down;
    second.powerOn();
    await cluster.clock.advance(2 * SETTLE_MS);
    expect(cluster.checkers.power.orders).toBe(0);
    expect(statusOf(second).why).toContain('WITNESS_AHEAD');
    await cluster.clock.advance(3 * SETTLE_MS);
    expect([statusOf(second).groups[0]?.served, cluster.checkers.power.orders]).toEqual([true, 0]);
  });

  it('that is stopping its group takes the witness, so the stop ends in no kill', async () => {
    const { first, second, pass } = await standbyLeads();
    second.illness = { ...second.illness, hangStop: 'app' };
    const run = daemonOf(second).driver.groups.owned('g1')?.run;
    void second.shutDaemonDown(60_000);
    await pass(20);
    first.killDaemon();
    await pass(1_000);
    expect([run?.phase, run?.suspended]).toEqual(['stopping', false]);
  });
});
