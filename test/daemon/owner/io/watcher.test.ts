/** The watcher reports a proof at once, a suspicion when it has lasted, and no application that waits for its disk. */
import { describe, expect, it } from 'vitest';
import { CATCH_UP_MS, Watcher } from '../../../../src/daemon/owner/io/watcher.ts';
import { SLOT_MS } from '../../../../src/lib/clock.ts';
import {
  NOT_RUNNING,
  OK,
  type Outcome,
  type ResourceAgent,
} from '../../../../src/resources/agent.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';
import { groupNamed } from '../../a-group.ts';

type Monitor = (clock: VirtualClock) => Outcome | Promise<Outcome>;

const REFUSED: Outcome = { status: 1, code: 'APPLICATION_NOT_ANSWERING', detail: 'it says no' };
const SLOW: Outcome = { status: 1, code: 'DISK_SLOW', detail: '' };
const BEGIN_MS = new VirtualClock().now();
const elapsedMs = (time: VirtualClock) => time.now() - BEGIN_MS;
const hangs: Monitor = (time) => time.after(1e9).then(() => OK);
const until =
  (endMs: number, outcome: Outcome): Monitor =>
  (time) =>
    elapsedMs(time) < endMs ? outcome : OK;

/** Watches the resources that have a monitor here. Each has an interval of 200 ms and a timeout of 1 s. */
function aWatcher(
  monitors: Readonly<Record<string, Monitor>>,
  changes: Record<string, object> = {},
) {
  const clock = new VirtualClock();
  const broken: { resource: string; code: string; detail: string }[] = [];
  const health: string[] = [];
  const told = new Map<string, (outcome: Outcome) => void>();
  const agent: Partial<ResourceAgent> = {
    monitor: async ({ name }) => (await monitors[name]?.(clock)) ?? OK,
    watch: ({ name }, _context, changed) => told.set(name, changed),
  };
  const resources = groupNamed('g', []).resources.map((resource) => ({
    ...resource,
    ...changes[resource.name],
  }));
  const watcher = new Watcher({
    clock,
    agents: new Map(resources.map(({ type }) => [type, agent as ResourceAgent])),
    post: (event) => {
      if (event.kind === 'broken') broken.push(event);
      if (event.kind !== 'health') return;
      const { resource, code, detail, isStalled } = event;
      const text = code === null ? resource : `${resource}: ${code} ${detail}`.trim();
      health.push(`${text}${isStalled ? ', stalled' : ''}`);
    },
  });
  const context = {
    group: 'g',
    node: 'node1',
    nodeNumber: 1,
    clusterId: 'c',
    epoch: 1,
    reason: 'boot',
    previousOwner: null,
    resources,
    predecessorFenced: true,
    lastEpoch: 1,
  } as const;
  for (const definition of resources)
    if (definition.name in monitors) watcher.watch({ kind: 'watch', definition, context });
  return { clock, broken, health, told, watcher };
}

describe('regular monitors', () => {
  async function beginnings(monitorIntervalMs: number): Promise<readonly number[]> {
    const timesMs: number[] = [];
    const slow: Monitor = async (time) => {
      timesMs.push(time.now());
      await time.after(7);
      return OK;
    };
    await aWatcher({ app: slow }, { app: { monitorIntervalMs } }).clock.advance(300_000);
    return timesMs;
  }
  const pausesOf = (timesMs: readonly number[]) =>
    timesMs.slice(1).map((ms, at) => ms - (timesMs[at] ?? 0) - 7);

  it.each([1_000, 1_050, 10_000])('share their wake-ups with an interval of %i ms', async (ms) => {
    const timesMs = await beginnings(ms);
    expect(new Set(timesMs.map((atMs) => atMs % SLOT_MS))).toEqual(new Set([0]));
  });

  it.each([200, 500, 1_000, 1_050, 10_000])('vary, and keep an interval of %i ms', async (ms) => {
    const pausesMs = pausesOf(await beginnings(ms));
    expect(new Set(pausesMs).size).toBeGreaterThan(1);
    expect(Math.max(...pausesMs)).toBeLessThanOrEqual(ms);
    expect(Math.min(...pausesMs)).toBeGreaterThan(0.6 * ms);
  });
});

describe('a proof', () => {
  it('is reported once, at the first answer, though the storage hangs', async () => {
    const { clock, broken, health } = aWatcher({ app: () => NOT_RUNNING, lun: hangs });
    await clock.advance(200);
    expect([broken.length, health]).toEqual([1, []]);
    await clock.advance(5_000);
    expect(broken).toMatchObject([{ code: 'NOT_RUNNING' }]);
  });

  it('comes at once as news, and not after the watch has ended', () => {
    const { told, broken, watcher } = aWatcher({ lun: () => OK, app: () => OK });
    told.get('lun')?.({ status: 1, code: 'DISK_FENCED', detail: '' });
    watcher.unwatch('g', 'app');
    told.get('app')?.(NOT_RUNNING);
    expect(broken).toMatchObject([{ code: 'DISK_FENCED' }]);
  });
});

describe('a suspicion', () => {
  it('shows as degraded, and is reported with the last words of the probe', async () => {
    let tries = 0;
    const { clock, broken, watcher } = aWatcher({
      app: () => ({ ...REFUSED, detail: `no ${++tries}` }),
    });
    await clock.advance(2_000);
    expect([broken, watcher.degraded('g', 'app')?.detail]).toEqual([[], 'no 2']);
    await clock.advance(10_000);
    expect(broken).toMatchObject([{ code: REFUSED.code, detail: 'no 3, 3 times in a row' }]);
    expect(broken).toMatchObject([{ lastedMs: expect.toSatisfy((ms: number) => ms > 2_000) }]);
  });

  it('counts when an application hangs for good on healthy storage', async () => {
    const { clock, broken } = aWatcher({ app: hangs, lun: () => OK, data: () => OK });
    await clock.advance(3_300);
    expect(broken).toMatchObject([{ resource: 'app', code: 'MONITOR_TIMED_OUT' }]);
  });

  it.each([
    { monitorTimeoutMs: 5_000, passesMs: 10_000 },
    { monitorTimeoutMs: 10, passesMs: 2_000 },
  ])(
    'may last $passesMs ms with a timeout of $monitorTimeoutMs ms',
    async ({ monitorTimeoutMs, passesMs }) => {
      const app = { monitorTimeoutMs, monitorIntervalMs: 5 };
      const passing = aWatcher({ app: until(passesMs, REFUSED) }, { app });
      const lasting = aWatcher({ app: until(passesMs + 10, REFUSED) }, { app });
      for (const { clock } of [passing, lasting]) await clock.advance(passesMs + 100);
      expect([passing.broken.length, lasting.broken.length]).toEqual([0, 1]);
      expect(passing.health).toEqual([`app: ${REFUSED.code} it says no`, 'app']);
    },
  );

  it('in a burst of news counts once, and the monitor is asked at once', async () => {
    const { clock, broken, told, health } = aWatcher({ app: until(500, REFUSED) });
    for (let news = 0; news < 10; news += 1) {
      told.get('app')?.(REFUSED);
      await clock.advance(1);
    }
    expect(health).toHaveLength(1);
    await clock.advance(10_000);
    expect(broken).toEqual([]);
  });
});

describe('a stall of the storage', () => {
  it('is told and taken back within a second, and breaks nothing', async () => {
    const lun = { monitorIntervalMs: 30_000 };
    const { clock, broken, health } = aWatcher({ lun: until(90_000, SLOW) }, { lun });
    await clock.advance(91_000);
    expect([broken, health]).toEqual([[], ['lun: DISK_SLOW, stalled', 'lun']]);
  });

  it('excuses the application while it lasts, and while the application catches up', async () => {
    const { clock, broken } = aWatcher({ lun: until(60_000, SLOW), app: () => REFUSED });
    await clock.advance(60_000 + CATCH_UP_MS + 1_900);
    expect(broken).toEqual([]);
    await clock.advance(3_000);
    expect(broken).toMatchObject([{ resource: 'app' }]);
  });

  it.each([3_500, 20_000])(
    'excuses an application that notices it first, if it lasts %i ms',
    async (endMs) => {
      const { clock, broken } = aWatcher(
        {
          lun: (time) => time.after(Math.max(0, endMs - elapsedMs(time))).then(() => OK),
          app: until(endMs, REFUSED),
        },
        { lun: { monitorIntervalMs: 30_000, monitorTimeoutMs: 4_000 } },
      );
      await clock.advance(40_000);
      expect(broken).toEqual([]);
    },
  );

  it('is not proven absent by a question that began before the probe failed', async () => {
    const answersLate: Monitor = (time) =>
      elapsedMs(time) > 250 ? SLOW : time.after(900).then(() => OK);
    const app = { monitorIntervalMs: 500, failureThreshold: 1 };
    const { clock, broken } = aWatcher({ lun: answersLate, app: () => REFUSED }, { app });
    await clock.advance(10_000);
    expect(broken).toEqual([]);
  });

  it('is not what a silent gateway causes', async () => {
    const { clock, broken } = aWatcher({
      ip: () => ({ ...SLOW, code: 'GATEWAY_SILENT' }),
      app: hangs,
    });
    await clock.advance(10_000);
    expect(broken).toMatchObject([{ resource: 'app' }]);
  });
});

it('what is degraded is told once, shown, and taken back', async () => {
  const busy: Outcome = { status: 190, code: 'RESOURCE_BUSY', detail: 'recovering' };
  const { clock, broken, health, watcher } = aWatcher({ app: until(20_000, busy) });
  await clock.advance(19_000);
  expect(watcher.degraded('g', 'app')).toEqual(busy);
  await clock.advance(2_000);
  expect(health).toEqual(['app: RESOURCE_BUSY recovering', 'app']);
  expect([broken, watcher.degraded('g', 'app')]).toEqual([[], null]);
});

it('questions come at uneven intervals, never later than asked for', async () => {
  const asked: number[] = [];
  const { clock } = aWatcher({
    lun: (time) => {
      asked.push(elapsedMs(time));
      return OK;
    },
  });
  await clock.advance(30_000);
  const pauses = asked.slice(1).map((at, i) => Math.round(at - (asked[i] ?? 0)));
  expect(new Set(pauses).size).toBeGreaterThan(5);
  expect(Math.max(...pauses)).toBeLessThanOrEqual(200);
});

describe('for the record of outages, a dead application', () => {
  const WARNING: Outcome = { status: 190, code: 'APPLICATION_DEGRADED', detail: '' };
  const diesAfter = (before: Outcome) =>
    aWatcher({ app: (time) => (elapsedMs(time) < 60_000 ? before : NOT_RUNNING) });

  it.each([OK, WARNING])('counts from the last check, whose status was $status', async (before) => {
    const { clock, broken } = diesAfter(before);
    await clock.advance(61_000);
    const uncheckedMs = expect.toSatisfy((ms: number) => ms > 0 && ms <= 200);
    expect(broken).toMatchObject([{ lastedMs: 0, uncheckedMs }]);
  });

  it('counts from now if its agent tells of it', async () => {
    const { clock, broken, told } = diesAfter(OK);
    await clock.advance(1_000);
    told.get('app')?.(NOT_RUNNING);
    expect(broken).toEqual([expect.not.objectContaining({ uncheckedMs: expect.anything() })]);
  });
});
