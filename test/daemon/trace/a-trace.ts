/** Traces of simulated clusters, for the tests of the replay. */
import { expect } from 'vitest';
import { Replay } from '../../../src/daemon/trace/replay.ts';
import { RETAINED_ENTRIES } from '../../../src/raft/log.ts';
import { play } from '../../tools/simulation/run.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { scriptOf } from '../../tools/simulation/script.ts';
import { groupNamed } from '../a-group.ts';

/** Fails the test at the first effect that differs from the recorded one. */
export function replayed(lines: readonly string[]): Replay {
  const replay = new Replay();
  for (const line of lines) {
    const difference = replay.feed(JSON.parse(line));
    if (difference !== null) expect(difference.replayed, line).toEqual(difference.recorded);
  }
  return replay;
}

export async function traceOf(seed: number): Promise<readonly string[]> {
  const lines: string[] = [];
  await play({ script: scriptOf({ seed, safetyMs: 8_000 }), trace: (line) => lines.push(line) });
  return lines;
}

function withPassword(name: string, password: string) {
  const group = groupNamed(name, ['node1']);
  const parameters = { environment: [`PASSWORD=${password}`], address: `db://ö:${password}@db` };
  return {
    ...group,
    resources: group.resources.map((value) =>
      value.type === 'disk' ? value : { ...value, parameters },
    ),
  };
}

/** The trace of an incident with passwords, a snapshot and a crash. */
export async function anIncident(): Promise<readonly string[]> {
  const lines: string[] = [];
  const groups = [withPassword('g', 'sesame1')];
  const cluster = new ScenarioCluster({ nodes: 3, groups, compactEvery: 3 });
  // The score's own notes are no part of a daemon's trace.
  cluster.score.trace = (line) => void ('note' in JSON.parse(line) || lines.push(line));
  cluster.start();
  expect(await cluster.clock.until(() => cluster.serving() === 'node1', 20_000)).toBe(true);
  cluster.machine('node3').powerOff();
  const { runtime, driver } = cluster.machine('node1');
  const own = { group: 'g', epoch: 1, resource: 'lun' };
  // The heartbeat and the record of outages both quote this warning.
  const warning = { code: 'APPLICATION_DEGRADED', lastedMs: 10, isSuspect: true } as const;
  runtime.post({ kind: 'health', ...own, ...warning, detail: 'it answered “sesame1”' });
  await cluster.clock.advance(500);
  runtime.post({ kind: 'broken', ...own, code: 'NOT_RUNNING', detail: 'it printed “sesame1”' });
  for (const [expectedRevision, password] of ['sesame2', 'sesame3'].entries()) {
    const definition = withPassword('h', password);
    void runtime.submit({ kind: 'define-group', definition, expectedRevision, by: 'test' }, 5_000);
  }
  // More entries than the leader keeps, so node3 will need a snapshot.
  await cluster.clock.advance(500);
  const online = {
    kind: 'set-mode',
    subject: { kind: 'cluster' },
    mode: 'online',
    by: 'test',
  } as const;
  for (let i = 0; i < RETAINED_ENTRIES; i += 1) void runtime.submit(online, 5_000);
  await cluster.clock.advance(1_500);
  expect(JSON.stringify(driver.replica.state)).toMatch(/printed “sesame1”/);
  expect(driver.replica.state.groups['h']?.revision).toBe(2);
  cluster.machine('node3').powerOn();
  await cluster.clock.advance(1_000);
  runtime.post({ kind: 'unknown' } as never);
  await cluster.clock.advance(1);
  cluster.end();
  return lines;
}
