/** One action of a resource at a time, each with an end, and nothing old begins. */
import { describe, expect, it } from 'vitest';
import { emptyState, type GroupState } from '../../../../src/cluster/state.ts';
import { type Action, Executor } from '../../../../src/daemon/owner/io/executor.ts';
import type { ActionEnd, ActionVerb } from '../../../../src/owner/run-types.ts';
import { OK, type ResourceAgent } from '../../../../src/resources/agent.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';
import { aNode } from '../../a-node.ts';

const never = new AbortController().signal;

function anExecutor(
  change: (clock: VirtualClock, done: string[]) => Partial<ResourceAgent>,
  hasStorage = false,
) {
  const clock = new VirtualClock();
  const did: string[] = [];
  const ends: (readonly [ActionVerb, ActionEnd])[] = [];
  const frozen: object[] = [];
  const say = (verb: ActionVerb) => async () => {
    did.push(verb);
    return OK;
  };
  const agent: ResourceAgent = {
    preflight: async () => OK,
    prepare: say('prepare'),
    start: say('start'),
    stop: say('stop'),
    kill: say('kill'),
    suspend: say('suspend'),
    resume: say('resume'),
    monitor: async () => OK,
    watch: () => undefined,
    teardown: () => [],
    ...change(clock, did),
  };
  const executor = new Executor(
    {
      clock,
      agents: new Map([['thing', agent]]),
      node: aNode({
        replica: { state: { ...emptyState, groups: { g: { epoch: 5 } as GroupState } } },
        groups: { owned: () => undefined },
      }),
      post: (event) => {
        if (event.kind === 'action-done') ends.push([event.verb, event.end]);
        if (event.kind === 'action-frozen') frozen.push(event);
      },
    },
    { storageClock: () => (hasStorage ? clock : undefined) },
  );
  const perform = (verb: ActionVerb, epoch = 5): void => executor.perform(action(verb, epoch));
  return { clock, did, ends, executor, frozen, perform };
}

function action(verb: ActionVerb, epoch: number): Action {
  const definition = {
    name: 'it',
    type: 'thing',
    needs: [],
    parameters: {},
    startTimeoutMs: 1_000,
    stopTimeoutMs: 1_000,
    monitorIntervalMs: 1_000,
    monitorTimeoutMs: 1_000,
  };
  const context = {
    group: 'g',
    node: 'node1',
    nodeNumber: 1,
    clusterId: 'c',
    epoch,
    reason: 'boot',
    previousOwner: null,
    resources: [definition],
    predecessorFenced: true,
    lastEpoch: 5,
  } as const;
  return { kind: 'act', definition, verb, timeoutMs: 1_000, context };
}

describe('an old epoch', () => {
  it('starts nothing any more, but stops what it must', async () => {
    const { clock, did, ends, perform } = anExecutor(() => ({}));
    perform('start', 4);
    perform('kill', 4);
    await clock.advance(1);
    expect(did).toEqual(['kill']);
    expect(ends.map(([, { ok, code }]) => [ok, code])).toEqual([
      [false, 'STALE_EPOCH'],
      [true, null],
    ]);
  });
});

it.each([
  ['ends soon if it may hold the storage', ['lun'], ['ACTION_INTERRUPTED']],
  ['keeps its time otherwise', [], []],
])('after its epoch, the kill of an optional resource %s', async (_, needs, codes) => {
  const { clock, ends, executor } = anExecutor((time) => ({
    kill: (_definition, { signal }) => time.after(60_000, signal).then(() => OK),
  }));
  const kill = action('kill', 5);
  const definition = { ...kill.definition, needs, critical: false } as const;
  const resources = [{ ...kill.definition, name: 'lun', type: 'disk' }, definition];
  executor.perform({
    ...kill,
    definition,
    timeoutMs: 40_000,
    context: { ...kill.context, resources },
  });
  executor.endEpoch({ group: 'g', epoch: 5 });
  await clock.advance(6_000);
  expect(ends.map(([, { code }]) => code)).toEqual(codes);
});

describe('a start that ends a little after its kill', () => {
  async function startedAgain() {
    const delaysMs = [800, 0];
    const stage = anExecutor((time, done) => ({
      start: async () => {
        await time.after(delaysMs.shift() ?? 0, never);
        done.push('start');
        return OK;
      },
    }));
    stage.perform('start');
    await stage.clock.advance(5);
    stage.perform('kill');
    await stage.clock.advance(600);
    stage.perform('start');
    return stage;
  }

  it('is undone, and does not make the next start fail', async () => {
    const { clock, did, ends } = await startedAgain();
    await clock.advance(300);
    expect(did).toEqual(['kill', 'start', 'kill', 'start']);
    expect(ends.at(-1)).toMatchObject(['start', { ok: true }]);
  });

  it('does not delay a kill of the next start', async () => {
    const { clock, did, perform } = await startedAgain();
    await clock.advance(1);
    perform('kill');
    await clock.advance(1);
    expect(did).toEqual(['kill', 'kill']);
  });
});

describe('an action that does not return', () => {
  it('ends with its deadline', async () => {
    const { clock, ends, perform } = anExecutor((time) => ({
      start: async (_definition, { signal }) => time.after(1e9, signal).then(() => OK),
    }));
    perform('start');
    await clock.advance(1_001);
    expect(ends[0]?.[1]).toMatchObject({ ok: false });
  });

  it('is interrupted by a kill, which begins when it has ended', async () => {
    const { clock, did, perform } = anExecutor((time, done) => ({
      start: async (_definition, { signal }) => {
        await time.after(1e9, signal).catch(() => time.after(10, never));
        done.push('start ended');
        return OK;
      },
    }));
    perform('start');
    await clock.advance(5);
    perform('kill');
    await clock.advance(20);
    expect(did).toEqual(['start ended', 'kill']);
  });

  it('is undone once more when it ends after its own undoing, and nothing starts before', async () => {
    const { clock, did, ends, executor, perform } = anExecutor((time, done) => ({
      start: async () => {
        await time.after(9_000, never);
        done.push('start');
        return OK;
      },
    }));
    perform('start');
    await clock.advance(5);
    perform('kill');
    await clock.advance(2_000);
    expect(did).toEqual(['kill']);
    expect(executor.busy('g', 'it')).toBe(true);
    perform('start');
    await clock.advance(501);
    expect(ends.at(-1)?.[1]).toMatchObject({ ok: false, code: 'RESOURCE_HELD' });
    await clock.advance(8_000);
    expect(did).toEqual(['kill', 'start', 'kill']);
    expect(executor.busy('g', 'it')).toBe(false);
  });

  it('is interrupted by a suspension when it makes something heard again', async () => {
    const { clock, did, perform } = anExecutor((time, done) => ({
      resume: async (_definition, { signal }) => {
        await time.after(500, signal).finally(() => done.push('resume ends'));
        return OK;
      },
    }));
    perform('resume');
    await clock.advance(1);
    perform('suspend');
    await clock.advance(1);
    expect(did).toEqual(['resume ends', 'suspend']);
  });

  it('that would make something heard for a moment only is left out', async () => {
    const { clock, did, ends, perform } = anExecutor((time, done) => ({
      suspend: async () => {
        await time.after(10, never);
        done.push('suspend');
        return OK;
      },
    }));
    perform('suspend');
    perform('resume');
    perform('suspend');
    await clock.advance(30);
    expect(did).toEqual(['suspend', 'suspend']);
    expect(ends.map(([verb, { code }]) => `${verb} ${code}`)).toContain(
      'resume ACTION_INTERRUPTED',
    );
  });

  it('that throws is a failure with a code, not an end of the daemon', async () => {
    const { clock, ends, perform } = anExecutor(() => ({
      start: async () => {
        throw new TypeError('surprise');
      },
    }));
    perform('start');
    await clock.advance(1);
    expect(ends[0]?.[1]).toMatchObject({ ok: false, code: 'INTERNAL' });
  });
});

describe('a kill that has failed', () => {
  const { context, definition } = action('kill', 5);

  async function leftBehind() {
    const made = anExecutor((time, done) => ({
      kill: async (_definition, { signal }) => {
        await time.after(done.push('kill') < 3 ? 1e9 : 10, signal);
        return OK;
      },
    }));
    made.perform('kill');
    await made.clock.advance(1_001);
    return made;
  }

  it('is repeated until it succeeds, one at a time', async () => {
    const { clock, did, executor } = await leftBehind();
    for (const kills of [2, 3, 3]) {
      executor.killLeftovers(context);
      executor.killLeftovers(context);
      await clock.advance(1_001);
      expect(did).toHaveLength(kills);
    }
    expect(executor.busy('g', 'it')).toBe(false);
  });

  it('keeps a start away while it is repeated', async () => {
    const { clock, ends, executor, perform } = await leftBehind();
    executor.killLeftovers(context);
    perform('start');
    await clock.advance(501);
    expect(ends.at(-1)).toMatchObject(['start', { code: 'RESOURCE_HELD' }]);
  });

  it('is not repeated for other parameters, or after a new start', async () => {
    const { clock, did, executor, perform } = await leftBehind();
    executor.killLeftovers({ ...context, resources: [{ ...definition, parameters: { a: 1 } }] });
    perform('start');
    await clock.advance(1);
    executor.killLeftovers(context);
    expect(did).toEqual(['kill', 'start']);
  });
});

describe('a start that is held', () => {
  /** Its start takes 100 ms of the start's own clock. */
  async function heldStart(change: Partial<ResourceAgent> = {}) {
    const bench = anExecutor((clock) => ({
      suspendsStart: (): boolean => true,
      start: async (_, { storageClock = clock, signal }) => {
        await storageClock.after(100, signal);
        return OK;
      },
      ...change,
    }));
    const hold = (isHeld: boolean) =>
      bench.executor.holdAction({ kind: 'hold-action', group: 'g', resource: 'it', isHeld });
    bench.perform('start');
    await bench.clock.advance(10);
    hold(true);
    await bench.clock.advance(120_000);
    return { ...bench, hold };
  }

  it('is frozen again and again, outlasts its timeout, and is thawed once', async () => {
    const { clock, did, ends, hold } = await heldStart();
    expect([new Set(did), did.length > 1, ends]).toEqual([new Set(['suspend']), true, []]);
    did.length = 0;
    hold(false);
    await clock.advance(500);
    expect([did, ends]).toMatchObject([['resume'], [['start', { ok: true }]]]);
  });

  it('is not thawed before a kill', async () => {
    const { clock, did, perform } = await heldStart();
    did.length = 0;
    perform('kill');
    await clock.advance(500);
    expect(did).toEqual(['kill']);
  });

  it('fails if it cannot be frozen', async () => {
    const { ends } = await heldStart({
      suspend: async () => ({ status: 1, code: 'CGROUP_FAILED', detail: '' }),
    });
    expect(ends).toMatchObject([['start', { ok: false }]]);
  });

  it('gets no more time if its agent cannot freeze a start', async () => {
    const { did, ends } = await heldStart({
      suspendsStart: () => false,
      start: () => new Promise(() => {}),
    });
    expect([did, ends]).toMatchObject([[], [['start', { code: 'ACTION_TIMED_OUT' }]]]);
  });

  it('is frozen, and told so, from the moment at which its agent can do that', async () => {
    let canFreeze = false;
    let isHeld = () => false;
    const { clock, did, ends, executor, perform } = anExecutor(() => ({
      suspendsStart: () => canFreeze,
      start: (_, context) => {
        isHeld = context.isHeld ?? isHeld;
        return new Promise(() => {});
      },
    }));
    perform('start');
    executor.holdAction({ kind: 'hold-action', group: 'g', resource: 'it', isHeld: true });
    await clock.advance(10);
    expect([did, isHeld()]).toEqual([[], false]);
    canFreeze = true;
    await clock.advance(120_000);
    expect([new Set(did), isHeld(), ends]).toEqual([new Set(['suspend']), true, []]);
  });
});

it('progress renews the time that an action has left, and not the time that it has lasted', async () => {
  const { clock, executor, perform } = anExecutor((time) => ({
    async start(_, { progress, signal }) {
      await time.after(600, signal);
      progress?.({ withinMs: 5_000 });
      await time.after(2_000, signal);
      return OK;
    },
  }));
  const action = { verb: 'start', resource: 'it' };
  perform('start');
  await clock.advance(400);
  expect(executor.waits()).toEqual([{ group: 'g', epoch: 5, action, lastedMs: 400, leftMs: 600 }]);
  await clock.advance(1_200);
  expect(executor.waits()).toMatchObject([{ lastedMs: 1_600, leftMs: 4_000 }]);
  await clock.advance(1_200);
  expect(executor.waits()).toEqual([]);
});

it('the timeout of a stop stands still while the stop is held, and nothing is frozen', async () => {
  const hanging = () => ({
    suspendsStart: (): boolean => true,
    stop: () => new Promise<never>(() => {}),
  });
  const { clock, did, ends, executor, perform } = anExecutor(hanging, true);
  const hold = (isHeld: boolean) =>
    executor.holdAction({ kind: 'hold-action', group: 'g', resource: 'it', isHeld });
  perform('stop');
  hold(true);
  await clock.advance(120_000);
  expect([did, ends]).toEqual([[], []]);
  hold(false);
  await clock.advance(5_000);
  expect(ends).toMatchObject([['stop', { code: 'ACTION_TIMED_OUT' }]]);
});

describe('an action that must freeze', () => {
  const HOLD = { kind: 'hold-action', group: 'g', resource: 'it' } as const;
  const FROZEN = { kind: 'action-frozen', group: 'g', epoch: 5, resource: 'it' };
  const freezeSteps = () => [{ kind: 'freeze-cgroup', path: 'it' } as const];
  const OUTSIDE = { freezeSteps, suspendsStart: (): boolean => true, mayActOutside: true } as const;

  /** The action ends when the test says so. */
  async function held(verb: 'start' | 'stop', change: Partial<ResourceAgent>) {
    const end = Promise.withResolvers<typeof OK>();
    const bench = anExecutor(() => ({ [verb]: () => end.promise, ...change }));
    bench.perform(verb);
    bench.executor.holdAction({ ...HOLD, isHeld: true, mustFreeze: true });
    await bench.clock.advance(500);
    return { ...bench, end };
  }

  it.each([
    ['stop', 'is a process', { freezeSteps }, [FROZEN]],
    [
      'start',
      'is no process',
      { suspendsStart: (): boolean => true },
      [{ ...FROZEN, staysActive: true }],
    ],
    ['start', 'its agent cannot freeze yet', { freezeSteps }, []],
    ['stop', 'its agent cannot freeze', {}, []],
    ['start', 'may act outside its cgroup', OUTSIDE, []],
    ['stop', 'may act outside its cgroup', OUTSIDE, []],
  ] as const)('the run hears the truth about the %s of what %s', async (verb, _, agent, told) => {
    expect((await held(verb, agent)).frozen).toEqual(told);
  });

  it('a frozen stop outlasts its timeout, and is thawed by the release', async () => {
    const { clock, did, ends, executor } = await held('stop', { freezeSteps });
    await clock.advance(120_000);
    executor.holdAction({ ...HOLD, isHeld: false });
    await clock.advance(100);
    expect([did.at(-2), did.at(-1), ends]).toEqual(['suspend', 'resume', []]);
  });

  it.each([
    ['has succeeded leaves no freeze behind', OK, 'resume'],
    ['has failed thaws nothing', { ...OK, status: 1 }, 'suspend'],
  ] as const)('a frozen stop that %s', async (_, outcome, last) => {
    const { clock, did, end, ends } = await held('stop', { freezeSteps });
    end.resolve(outcome);
    await clock.advance(100);
    expect([did.at(-1), ends.length]).toEqual([last, 1]);
  });

  it.each([
    [{ freezeSteps }, undefined],
    [{ freezeSteps: () => [] }, true],
    [OUTSIDE, true],
  ])('a suspension says whether the resource stays active', async (agent, staysActive) => {
    const { clock, ends, perform } = anExecutor(() => agent);
    perform('suspend');
    await clock.advance(1);
    expect(ends.map(([, end]) => end.staysActive)).toEqual([staysActive]);
  });
});
