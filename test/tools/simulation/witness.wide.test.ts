/** Two servers and a witness on the virtual clock: what each single fault does to the clients. */

import { describe, expect, it } from 'vitest';
import { rebootWaitsFor } from '../../../src/operator/api/reboot-wait.ts';
import {
  createOperatorView,
  type OperatorViewOptions,
} from '../../../src/operator/operator-view.ts';
import { strike as blow } from './directed.ts';
import { expectGuaranteesKept } from './expect-promises.ts';
import { ask, setRole } from './faults/operators.ts';
import { scenarioScript } from './scenarios.ts';
import { scriptOf } from './script.ts';
import { daemonOf, SETTLE_MS, statusOf, twoServers } from './two-servers.ts';
import { WITNESS_ADDRESS } from './witness.ts';

describe('two servers and a witness', () => {
  it('write the record only until it names what both have', async () => {
    const { cluster, first, pass } = await twoServers();
    const { text } = cluster.witness;
    await pass();
    expect(cluster.witness.text).toBe(text);
    expect(JSON.parse(text).signed.index).toBe(statusOf(first).commitIndex);
  });

  it('fail over without waiting longer than the old lease', async () => {
    const { cluster, first, second, pass } = await twoServers();
    first.powerOff();
    expect(await pass(cluster.timeouts.leaseMs + 50)).toEqual(['', 'node2']);
    expect(statusOf(second)).toMatchObject({ quorate: true, witness: { countedBy: 'node2' } });
  });

  it.each(['power-loss', 'daemon-killed', 'isolated'])(
    'serve without a pause when the other one fails: %s',
    async (fault) => {
      const { first, second, pass, strike } = await twoServers();
      const { term } = statusOf(first);
      const end = strike(fault, second);
      expect(await pass()).toEqual(['node1']);
      end?.();
      expect(await pass()).toEqual(['node1']);
      expect(statusOf(first)).toMatchObject({ term, witness: { countedBy: null } });
    },
  );

  it.each(['witness-gone', 'witness-answers-lost'])('serve on and tell it: %s', async (fault) => {
    const { second, pass, strike } = await twoServers();
    const rebootWaits = () =>
      rebootWaitsFor(daemonOf(second).driver.replica.state, statusOf(second), 'node2');
    expect(rebootWaits()).toBeNull();
    const end = strike(fault);
    expect(await pass(2_000)).toEqual(['node1']);
    expect(rebootWaits()).toContain('majority');
    expect(statusOf(second).verdict.line).toBe(
      'served; redundancy lost: the witness fails: WITNESS_UNREACHABLE',
    );
    end?.();
    await pass();
    expect(statusOf(second).verdict.line).toBe('served');
  });

  it('keep leader and group while commands take seconds, and still get them done', async () => {
    const { cluster, first, second, pass, strike } = await twoServers();
    const { term } = statusOf(first);
    const end = strike('isolated', second);
    await pass();
    end?.();
    cluster.witness.trouble.swapsLateMs = 3_000;
    cluster.witness.trouble.readsLateMs = 3_000;
    const isReleased = () => statusOf(first).witness?.countedBy === null;
    expect(isReleased()).toBe(false);
    expect(await pass(20_000)).toEqual(['node1']);
    expect([statusOf(first).term, isReleased()]).toEqual([term, true]);
    expect(statusOf(first).verdict.line).toContain('the witness fails');
    cluster.witness.heal();
    await pass(5_000);
    expect(statusOf(first).verdict.line).toBe('served');
  });

  it('serve nothing when one server is lost and the swaps are late', async () => {
    const { second, pass, strike } = await twoServers();
    strike('witness-swaps-late', second, 900);
    second.powerOff();
    expect(await pass()).toEqual(['node1', '']);
  });

  it('replace a record that was put back', async () => {
    const { first, pass, strike } = await twoServers();
    const { witness } = daemonOf(first).driver;
    const before = witness.healthyVoter;
    strike('witness-put-back', first, 0);
    expect(await pass()).toEqual(['node1']);
    expect(witness.healthyVoter).not.toBe(before);
    first.powerOff();
    expect(await pass()).toEqual(['', 'node2']);
  });

  it('replace a record that has signed an entry which no leader has made', async () => {
    const { cluster, first, pass } = await twoServers();
    const record = JSON.parse(cluster.witness.text);
    const signed = { index: 1, term: 1e6 };
    cluster.witness.text = JSON.stringify({ ...record, sequence: record.sequence + 1, signed });
    expect(await pass(2 * SETTLE_MS)).toEqual(['node1']);
    first.powerOff();
    expect(await pass()).toEqual(['', 'node2']);
  });

  it('wait for the server that went on alone, and say so', async () => {
    const { first, second, pass } = await twoServers();
    first.powerOff();
    await pass();
    second.powerOff();
    first.powerOn();
    expect(await pass()).toEqual(['']);
    expect(statusOf(first).verdict.dangers[0]?.command).toBe('holdfast problems WITNESS_AHEAD');
    second.powerOn();
    expect(await pass()).toHaveLength(2);
  });

  it('start one server with only the witness', async () => {
    const { first, second, pass } = await twoServers();
    first.powerOff();
    second.powerOff();
    second.powerOn();
    // It has never heard the owner, so it first waits for the boot grace.
    expect(await pass(3 * SETTLE_MS)).toEqual(['', 'node2']);
  });

  it('give no vote to a server that knows that it is outdated', async () => {
    const { cluster, first, second, pass, strike } = await twoServers();
    const old = await second.log.open(cluster.clock).load();
    const end = strike('witness-gone');
    ask(first, { kind: 'set-witness', address: WITNESS_ADDRESS, by: 'test' });
    await pass(200);
    second.rollBack(old);
    for (let ms = 0; ms < SETTLE_MS && !second.log.isCondemned; ms += 1) await pass(1);
    expect(second.log.isCondemned).toBe(true);
    first.powerOff();
    await pass(20);
    end?.();
    expect(await pass()).toEqual(['']);
    first.powerOn();
    expect(await pass()).toEqual(['', 'node1']);
  });

  it('reboot no server while the other one misses the witness', async () => {
    const { cluster, first, pass } = await twoServers();
    cluster.witness.hiddenFrom = 'node2';
    await pass(2_000);
    const { state } = daemonOf(first).driver.replica;
    expect(rebootWaitsFor(state, statusOf(first), 'node1')).toContain('majority');
    expect(statusOf(first).witness?.problem?.detail).toContain('node2');
    cluster.witness.hiddenFrom = null;
    await pass();
    expect(statusOf(first).verdict.line).toBe('served');
  });

  it('refuse a new witness that is silent or foreign, and take their own back', async () => {
    const { cluster, first, second, pass } = await twoServers();
    const view = createOperatorView(daemonOf(second).runtime, {} as OperatorViewOptions);
    const use = async (address: string | null, withinMs = 200) => {
      const code = view.setWitness({ address }, 'test').then(
        () => 'accepted',
        (error) => error.code,
      );
      await cluster.clock.advance(withinMs);
      return await code;
    };
    expect(await use(null)).toBe('accepted');
    const own = cluster.witness.text;
    cluster.witness.text = own.replace(first.peerId, 'stranger');
    expect(await use(WITNESS_ADDRESS)).toBe('WITNESS_FOREIGN');
    // A copy of the cluster has the same node keys, but another identity.
    cluster.witness.text = own.replace('"generation":"', '"generation":"copy');
    expect(await use(WITNESS_ADDRESS)).toBe('WITNESS_FOREIGN');
    cluster.witness.text = own;
    cluster.witness.hiddenFrom = 'node2';
    expect(await use(WITNESS_ADDRESS, 5_100)).toBe('WITNESS_UNREACHABLE');
    expect(await use('nonsense')).toBe('INVALID_DEFINITION');
    expect(statusOf(first).witness).toBeUndefined();

    cluster.witness.hiddenFrom = 'node1';
    expect(await use(WITNESS_ADDRESS, SETTLE_MS)).toBe('accepted');
    const problem = { detail: expect.stringContaining('node1') };
    expect(statusOf(second).witness).toMatchObject({ votes: false, problem });
    expect((await view.snapshot({})).data.isWitnessWell).toBe(false);
    cluster.witness.hiddenFrom = null;
    await pass();
    expect(statusOf(second).witness).toMatchObject({ votes: true, problem: null });
  });

  it('let a slow witness vote once the lease is long enough', async () => {
    const { first, pass, strike } = await twoServers();
    strike('witness-swaps-late', first, 300);
    ask(first, { kind: 'set-witness', address: 'disk:naa.6002', by: 'test' });
    await pass(100);
    expect(statusOf(first).witness?.votes).toBe(false);
    const longerLease = 0;
    strike('timeouts-changed', first, longerLease);
    await pass(5_000);
    expect(statusOf(first).witness).toMatchObject({ votes: true, problem: null });
  });

  it('become three servers and two again without a pause', async () => {
    const { first, second, pass, strike } = await twoServers();
    const voters = () => daemonOf(first).driver.raft.status().configuration.voters;
    strike('join');
    expect(await pass()).toEqual(['node1']);
    expect(voters()).toEqual(['node1', 'node2', 'node3']);
    setRole(first, second.name, 'leaving');
    expect(await pass()).toEqual(['node1']);
    expect(voters()).toEqual(['node1', 'node3', expect.stringMatching(/^witness:/)]);
    ask(first, { kind: 'set-witness', address: null, by: 'test' });
    await pass();
    expect(voters()).toEqual(['node1', 'node3']);
  });

  it('never depend on one server and the witness alone', async () => {
    const { first, second, pass } = await twoServers();
    setRole(first, second.name, 'learner');
    expect(await pass()).toEqual(['node1']);
    const { raft } = daemonOf(first).driver;
    const changes = raft
      .entriesAfter(0)
      .flatMap((entry) => (entry.kind === 'configuration' ? [entry.configuration.voters] : []));
    expect(changes.at(-1)).toEqual(['node1']);
    expect(changes).not.toContainEqual(['node1', expect.stringMatching(/^witness:/)]);
  });

  it('replace a dead server without a pause', async () => {
    const { first, second, pass, strike } = await twoServers();
    second.powerOff();
    setRole(first, second.name, 'leaving');
    expect(await pass()).toEqual(['node1']);
    strike('join');
    expect(await pass()).toEqual(['node1']);
    first.powerOff();
    expect(await pass()).toEqual(['', 'node3']);
  });

  it.each(['lone pauses', 'equal pauses'] as const)(
    'never both answer after a thaw: %s',
    async (name) => {
      await expectGuaranteesKept(scenarioScript(name, 1));
    },
  );

  // The simulation must tell the daemon that its disk has free space again, also when all faults end at once.
  it('serve on one server whose disk was full until the faults ended', async () => {
    const script = scriptOf({ seed: 2, family: 'witness', groups: 2, safetyMs: 2_000, faults: [] });
    const strikes = [0, 1].map((host) => blow(1_000, 'log-full', 60_000, { host }));
    await expectGuaranteesKept({ ...script, strikes });
  });
});
