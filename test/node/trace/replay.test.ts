/** Recorded histories give the same effects again, and their traces hold no secret. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fromImage, toImage } from '../../../src/node/trace/image.ts';
import { Mask } from '../../../src/node/trace/mask.ts';
import { Recorder } from '../../../src/node/trace/recorder.ts';
import { Replay } from '../../../src/node/trace/replay.ts';
import { RETAINED_ENTRIES } from '../../../src/raft/log.ts';
import { holdfast } from '../../cli/holdfast.ts';
import { HOOK } from '../../mutants/call.ts';
import { Cluster } from '../../simulation/cluster.ts';
import { play } from '../../simulation/run.ts';
import { scriptOf } from '../../simulation/script.ts';
import { groupNamed, MemoryCluster } from '../memory-cluster.ts';
import { LineSink } from './line-sink.ts';

const SEEDS = process.env['HOLDFAST_LONG'] === '1' ? 60 : 3;
const directory = mkdtempSync(join(tmpdir(), 'holdfast-replay-'));
afterAll(() => rmSync(directory, { recursive: true }));

function replayed(lines: readonly string[]): Replay {
  const replay = new Replay();
  for (const line of lines) {
    const difference = replay.feed(JSON.parse(line));
    if (difference !== null) expect(difference.replayed, line).toEqual(difference.recorded);
  }
  return replay;
}

it.each(Array.from({ length: SEEDS }, (_, i) => i + 1))(
  'seed %i of the simulation replays from each of its checkpoints',
  { timeout: 180_000 },
  async (seed) => {
    const lines: string[] = [];
    await play({ script: scriptOf({ seed, safetyMs: 8_000 }), trace: (line) => lines.push(line) });
    expect(replayed(lines).steps).toBeGreaterThan(1_000);
  },
);

it('a history with volumes replays', { timeout: 180_000 }, async () => {
  const lines: string[] = [];
  const cluster = new Cluster(scriptOf({ seed: 2, family: 'volume', nodes: 3, groups: 1 }).setting);
  cluster.score.trace = (line) => lines.push(line);
  cluster.start();
  cluster.clock.schedule(800, () => cluster.machine('node1').freeze(true));
  cluster.clock.schedule(1_300, () => cluster.machine('node1').thaw());
  cluster.clock.schedule(1_500, () => void cluster.machine('node3').restartDaemon(50));
  await cluster.clock.advance(2_500);
  cluster.end();
  expect(cluster.expulsions).toBe(1);
  expect(replayed(lines).steps).toBeGreaterThan(1_000);
});

it('a mask forgets its aliases when they have piled up', () => {
  const mask = new Mask('record');
  const alias = (text: string) => mask.field('parameters', { text });
  const [first, second] = [alias('one'), alias('two')];
  mask.forgetIfLarge();
  expect(alias('two')).toEqual(second);
  alias('x'.repeat(1024 * 1024));
  mask.forgetIfLarge();
  expect(alias('two')).toEqual(first);
});

describe('an image', () => {
  const copy = (value: unknown) =>
    fromImage(JSON.parse(JSON.stringify(toImage(value, new Mask('record'), new Map()))));

  it('keeps what JSON lacks', () => {
    const shared = { never: -Infinity, missing: undefined, $: 'same' };
    const value = { map: new Map([[1, shared]]), set: new Set(['a']), shared };
    const back = copy(value) as typeof value;
    expect(back).toStrictEqual(value);
    expect(back.map.get(1)).toBe(back.shared);
  });

  it('refuses a callback, and a class that it does not know', () => {
    expect(() => copy({ done: () => undefined })).toThrow('only data');
    expect(() => copy(new (class Stranger {})())).toThrow('add Stranger');
  });
});

describe('an incident with passwords, a snapshot and a crash', () => {
  const lines: string[] = [];
  const file = join(directory, 'incident.ndjson');

  function withPassword(name: string, password: string) {
    const group = groupNamed(name, ['node1']);
    const parameters = { environment: [`PASSWORD=${password}`], address: `db://ö:${password}@db` };
    return { ...group, resources: group.resources.map((one) => ({ ...one, parameters })) };
  }

  beforeAll(async () => {
    const groups = [withPassword('g', 'sesame1')];
    const cluster = new MemoryCluster({ nodes: 3, groups, compactEvery: 3 });
    const recorders = new Map<object, Recorder>();
    cluster.traced = ({ driver }, step) => {
      const sink = new LineSink((line) => lines.push(line));
      if (!recorders.has(driver)) recorders.set(driver, new Recorder(driver, sink, '0.0.1'));
      recorders.get(driver)?.record(step);
    };
    cluster.start();
    expect(await cluster.clock.until(() => cluster.serving() === 'node1', 20_000)).toBe(true);
    cluster.host('node3').powerOff();
    const { runtime, driver } = cluster.host('node1');
    const own = { group: 'g', epoch: 1, resource: 'lun' };
    runtime.post({ kind: 'broken', ...own, code: 'NOT_RUNNING', detail: 'it printed “sesame1”' });
    for (const [expectedRevision, password] of ['sesame2', 'sesame3'].entries()) {
      const definition = withPassword('h', password);
      void runtime.submit(
        { kind: 'define-group', definition, expectedRevision, by: 'test' },
        5_000,
      );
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
    cluster.host('node3').powerOn();
    await cluster.clock.advance(1_000);
    runtime.post({ kind: 'unknown' } as never);
    await cluster.clock.advance(1);
    cluster.end();
    writeFileSync(file, `${lines.join('\n')}\n{"torn`);
  });

  it('leaves no password, no output of a program and no secret of an epoch in the trace', () => {
    const decoded = (_: string, base64: string) => Buffer.from(base64, 'base64').toString();
    const text = lines.join().replace(/"bytes","of":"([^"]*)"/g, decoded);
    for (const there of ['"kind":"snapshot"', 'create-cluster', 'environment', 'NOT_RUNNING']) {
      expect(text.includes(there), there).toBe(true);
    }
    expect(/sesame|node\d-\d-\d/.exec(text)?.[0]).toBe(undefined);
  });

  it('replays up to the same crash', () => {
    expect(replayed(lines).crashes).toEqual([expect.stringContaining('driver.ts')]);
  });

  it('is listed without its heartbeats, unless they are asked for', async () => {
    const { code, stdout } = await holdfast(['replay', file, '--list']);
    expect(stdout).toMatch(/node1 broken group=g epoch=1/);
    expect(stdout).toMatch('effects are the same as recorded');
    expect(code).toBe(0);
    const all = await holdfast(['replay', file, '--all', '--node', 'node2']);
    const heartbeats = (text: string) => text.split('node2 heartbeat').length;
    expect(heartbeats(all.stdout)).toBeGreaterThan(5 * heartbeats(stdout));
    expect(all.stdout).not.toMatch('node1 broken');
  });

  it('shows the first effect that a changed rule alters, and the events before it', async () => {
    const mutant = {
      NODE_OPTIONS: `--import ${HOOK}`,
      HOLDFAST_MUTANT: 'renewal-without-the-guardian',
    };
    const { code, stdout } = await holdfast(['replay', file], mutant);
    expect(stdout).toMatch(
      /differs after \d+ events(.*\n){12,}Effect \d of the last event differs/,
    );
    expect(stdout).toMatch(/recorded: no effect\n *replayed: act /);
    expect(code).toBe(1);
  });

  it('is replayed after a damaged file, which is reported', async () => {
    writeFileSync(join(directory, '00000001-20260101T000000Z.ndjson.gz'), 'garbage');
    writeFileSync(
      join(directory, '00000002-20260101T000100Z.ndjson.gz'),
      gzipSync(lines.join('\n')),
    );
    const { code, stdout, stderr } = await holdfast(['replay', directory]);
    expect(stdout).toMatch('effects are the same as recorded');
    expect(stderr).toMatch(/TRACE_UNREADABLE[\s\S]*00000001-/);
    expect(code).toBe(1);
  });
});

it.each(['/nowhere/trace', '/dev/null', '/etc/passwd'])(
  '%s is refused with a code',
  async (path) => {
    const { code, stdout } = await holdfast(['--json', 'replay', path]);
    expect(stdout).toMatch('TRACE_UNREADABLE');
    expect(code).not.toBe(0);
  },
);
