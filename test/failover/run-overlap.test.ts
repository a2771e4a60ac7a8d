/** An application that may start while its predecessor elsewhere may still run. */
import { describe, expect, it } from 'vitest';
import { GroupRun } from '../../src/failover/group-run/group-run.ts';
import type { RunClass, RunEffect } from '../../src/failover/group-run/run-types.ts';

const CLASSES: Readonly<Record<string, RunClass>> = {
  disk: 'disk',
  filesystem: 'mount',
  'virtual-mac': 'address',
  'floating-ip': 'address',
};
const NEEDS = [
  ['lun', 'disk', []],
  ['data', 'filesystem', ['lun']],
  ['mac', 'virtual-mac', []],
  ['ip', 'floating-ip', ['mac']],
  ['server', 'application', ['data', 'ip']],
] as const;
const times = { startTimeoutMs: 9, stopTimeoutMs: 9, monitorIntervalMs: 9, monitorTimeoutMs: 9 };
const VISIBLE_FROM_MS = 500;

class Bench {
  readonly run = new GroupRun({
    group: 'web',
    epoch: 2,
    node: 'n2',
    incarnation: 1,
    resources: NEEDS.map(([name, type, needs]) => ({
      name,
      type,
      needs,
      parameters: {},
      ...times,
    })),
    classOf: ({ type }) => CLASSES[type] ?? 'application',
    overlaps: () => true,
    visibleFromMs: VISIBLE_FROM_MS,
    restarts: { count: 1, windowMs: 1_000 },
    killTimeoutMs: 50,
  });

  /** Every action ends well at once, but those of `hangs`. Answers what was done. */
  step(event: Parameters<GroupRun['step']>[0], now = 0, hangs = ''): readonly string[] {
    const done: string[] = [];
    const todo: RunEffect[] = [...this.run.step(event, now)];
    for (let effect = todo.shift(); effect !== undefined; effect = todo.shift()) {
      if (effect.kind !== 'act') continue;
      const { resource, verb } = effect;
      done.push(`${verb} ${resource}`);
      if (resource === hangs && verb === 'start') continue;
      const end = {
        ok: true,
        code: null,
        detail: '',
        startedMs: now,
        endedMs: now,
        spawnedMs: null,
      };
      todo.push(...this.run.step({ kind: 'action-done', resource, verb, end }, now));
    }
    return done;
  }

  state(name: string): string | undefined {
    return this.run.resources().find((one) => one.name === name)?.state;
  }
}

describe('an application that may overlap with its predecessor', () => {
  const lease = { kind: 'lease', state: 'serve' } as const;

  it('starts on the fenced disk during the rest of the old lease; its address does not', () => {
    const bench = new Bench();
    const early = [...bench.step({ kind: 'begin' }), ...bench.step(lease)];
    expect(early).toContain('start server');
    expect(early).toContain('prepare ip');
    expect(early).not.toContain('start mac');
    expect(bench.run.phase).toBe('starting');
    expect(bench.step({ kind: 'deadline' }, VISIBLE_FROM_MS)).toEqual(['start mac', 'start ip']);
    expect(bench.run.phase).toBe('serving');
  });

  it('is seen from the earliest moment that was told, and no later one puts it off', () => {
    const bench = new Bench();
    bench.step({ kind: 'begin' });
    bench.step(lease);
    expect(bench.step({ kind: 'predecessors', untilMs: 300 }, 100)).toEqual([]);
    expect(bench.step({ kind: 'predecessors', untilMs: 400 }, 150)).toEqual([]);
    expect(bench.run.nextDeadlineMs).toBe(300);
    expect(bench.step({ kind: 'deadline' }, 300)).toEqual(['start mac', 'start ip']);
  });

  it('waits for the mount', () => {
    const bench = new Bench();
    bench.step({ kind: 'begin' }, 0, 'data');
    bench.step(lease, 0, 'data');
    expect(bench.state('data')).toBe('starting');
    expect(bench.state('server')).toBe('prepared');
  });

  it('waits for a lease of its own', () => {
    const bench = new Bench();
    bench.step({ kind: 'begin' });
    expect(bench.state('data')).toBe('started');
    expect(bench.state('server')).toBe('prepared');
  });

  it('stands still when that lease runs out before it was ever seen', () => {
    const bench = new Bench();
    bench.step({ kind: 'begin' });
    bench.step(lease);
    expect(bench.step({ kind: 'lease', state: 'suspend' }, 300)).toEqual(['suspend server']);
  });
});
