/** Relays, the state machine and model kernels. Daemons crash, replicas lag, and the log repeats and loses commands. */
import { expect, it } from 'vitest';
import { apply } from '../../../src/cluster/apply/apply.ts';
import type { Command } from '../../../src/cluster/command.ts';
import {
  type ClusterState,
  emptyState,
  firstVolumeState,
  type VolumeMember,
} from '../../../src/cluster/state.ts';
import { LockRelay } from '../../../src/daemon/volume/lock-relay.ts';
import { seededRandom } from '../../../src/lib/random.ts';
import { aVolume } from '../../volume/a-volume.ts';
import { type Call, LockKernel } from '../../volume/lock-kernel.ts';
import { aNode, ofKind, TURN_ENDED } from '../a-node.ts';

const volume = 'shared';

class Log {
  readonly sent: Command[] = [];
  state: ClusterState;

  constructor() {
    const calm = {
      addresses: {},
      isSuspended: false,
      wantsToLeave: false,
      failure: null,
    };
    const members = [1, 2].map(
      (epoch): VolumeMember => ({
        ...calm,
        node: `node${epoch}`,
        number: epoch,
        epoch,
        status: 'mounted',
        step: 'recovered',
      }),
    );
    const shared = { ...firstVolumeState(aVolume(), 1), members };
    this.state = { ...emptyState, clusterId: 'lab', volumes: { shared } };
  }

  commit(...commands: readonly Command[]): void {
    for (const command of commands) this.state = apply(this.state, 1, command).state;
  }
}

function aMachine(log: Log, name: string) {
  const kernel = new LockKernel();
  const detached = new Set<string>();
  const node = aNode({
    config: { node: name },
    volumes: { isDetached: (which) => detached.has(which) },
  });
  let now = 0;
  let relay = new LockRelay(node);
  let port = kernel.open();
  let isBehind = true;
  /** Runs one turn, and performs only so many calls of the port. */
  const turn = (calls = Infinity) => {
    now += 1000;
    const [own, effects] = [relay, relay.step(TURN_ENDED, now)];
    log.sent.push(...ofKind(effects, 'submit').map(({ command }) => command));
    for (const { answers, takesNext } of ofKind(effects, 'answer-locks')) {
      for (const answer of answers.slice(0, calls)) port.answer(answer);
      if (!takesNext || calls <= answers.length) continue;
      void port.next().then((asked) => own.step({ kind: 'lock-request', ...asked }, now));
    }
  };
  const catchUp = () => {
    node.replica.state = log.state;
    if (isBehind) relay.step({ kind: 'caught-up' }, now);
    isBehind = false;
  };
  const crash = (calls: number, snapshot: ClusterState) => {
    turn(calls);
    [relay, port, isBehind, node.replica.state] = [
      new LockRelay(node),
      kernel.open(),
      true,
      snapshot,
    ];
  };
  return { kernel, detached, turn, catchUp, crash };
}
type Machine = ReturnType<typeof aMachine>;

async function settle(log: Log, machines: readonly Machine[]): Promise<void> {
  for (let round = 0; round < 40; round += 1) {
    log.commit(...log.sent.splice(0));
    for (const machine of machines) {
      machine.catchUp();
      machine.turn();
    }
    await null;
  }
}

it.each([1, 2, 3, 4, 5])(
  'every call gets its own answer, and one process holds the lock: seed %i',
  async (seed) => {
    const random = seededRandom(seed);
    const pick = <T>(all: readonly T[]) => all[random.below(all.length)] as T;
    const log = new Log();
    const machines = [aMachine(log, 'node1'), aMachine(log, 'node2')];
    const processes = machines.flatMap(({ kernel }) =>
      [1, 2].map((owner) => ({ kernel, owner, state: 'idle', grants: 0 })),
    );
    const act = (locker: (typeof processes)[number]) => {
      if (locker.state === 'calling') return;
      const verb = pick<Call['verb']>(
        locker.state === 'holding' ? ['unlock', 'close'] : ['try', 'wait', 'wait'],
      );
      locker.state = verb === 'close' ? 'idle' : 'calling';
      const sequence = locker.kernel.call(
        1,
        { verb, owner: locker.owner },
        ({ request, result }) => {
          expect(request.sequence).toBe(sequence);
          locker.state = verb !== 'unlock' && result === 'ok' ? 'holding' : 'idle';
          locker.grants += Number(locker.state === 'holding');
          expect(processes.filter(({ state }) => state === 'holding').length).toBeLessThan(2);
        },
      );
    };
    const states = [log.state];
    const moves = [
      () => act(pick(processes)),
      () => pick(machines).turn(),
      () => pick(machines).catchUp(),
      () => log.sent.length > 0 && log.commit(pick(log.sent.slice(-4))),
      () => states.push(log.state),
      () => random.below(4) === 0 && pick(machines).crash(random.below(3), pick(states)),
    ];
    for (let step = 0; step < 30_000; step += 1) {
      pick(moves)();
      if (random.below(8) === 0) await null;
    }
    for (let round = 0; round <= processes.length; round += 1) {
      await settle(log, machines);
      processes.filter(({ state }) => state === 'holding').forEach(act);
    }
    expect(processes.filter(({ state, grants }) => state !== 'idle' || grants < 5)).toEqual([]);
  },
);

it('an expelled member gets no lock, and keeps its old ones until the next generation starts', async () => {
  const log = new Log();
  const [dead, survivor] = [aMachine(log, 'node1'), aMachine(log, 'node2')];
  const ask = async ({ kernel }: Machine, verb: Call['verb']) => {
    const results: string[] = [];
    kernel.call(1, { verb }, ({ result }) => results.push(result));
    await settle(log, [dead, survivor]);
    return results;
  };
  expect(await ask(dead, 'try')).toEqual(['ok']);
  const waited = await ask(survivor, 'wait');
  const evidence = { observer: 'node2', detail: '' } as never;
  log.commit(
    {
      kind: 'begin-generation',
      volume,
      expectedGeneration: 0,
      change: 'remove',
      node: 'node1',
      evidence,
      timings: [],
    },
    { kind: 'member-report', volume, epoch: 2, report: { kind: 'stopped', generation: 1 } },
    {
      kind: 'member-report',
      volume,
      epoch: 2,
      report: { kind: 'fenced', generation: 1, timings: [] },
    },
  );
  expect([await ask(dead, 'wait'), await ask(dead, 'cancel'), waited]).toEqual([
    ['ENOLCK'],
    ['ok'],
    [],
  ]);
  log.commit({ kind: 'start-generation', volume, expectedGeneration: 1 });
  await settle(log, [survivor]);
  expect(waited).toEqual(['ok']);
});

it('answers the users of a detached mount without the log', async () => {
  const log = new Log();
  const machine = aMachine(log, 'node1');
  const results: string[] = [];
  const call = (verb: Call['verb']) =>
    machine.kernel.call(1, { verb }, ({ result }) => results.push(`${verb} ${result}`));
  call('try');
  await settle(log, [machine]);
  log.commit = () => {};
  for (const verb of ['unlock', 'close', 'test'] as const) call(verb);
  await settle(log, [machine]);
  expect(results).toEqual(['try ok']);
  machine.detached.add(volume);
  await settle(log, [machine]);
  expect(results).toEqual(['try ok', 'unlock ENOLCK', 'test ENOLCK']);
});

it('many readers all get their locks, although no process calls again', async () => {
  const log = new Log();
  const [writer, readers] = [aMachine(log, 'node1'), aMachine(log, 'node2')];
  const results: string[] = [];
  writer.kernel.call(1, { verb: 'try' });
  await settle(log, [writer]);
  for (let owner = 1; owner <= 200; owner += 1) {
    const call = { verb: 'wait', owner, isExclusive: false } as const;
    readers.kernel.call(1, call, ({ result }) => results.push(result));
  }
  for (let round = 0; round < 12; round += 1) await settle(log, [readers]);
  expect(log.state.volumes?.[volume]?.locks?.files[0]?.waiting).toHaveLength(200);
  writer.kernel.call(1, { verb: 'unlock' });
  await settle(log, [writer, readers]);
  expect(results).toEqual(Array(200).fill('ok'));
  expect(log.state.volumes?.[volume]?.locks?.extraPasses).toBeGreaterThan(1);
  expect(log.sent).toEqual([]);
});
