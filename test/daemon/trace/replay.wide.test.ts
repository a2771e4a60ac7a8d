/** Recorded histories give the same effects again, and their traces hold no secret. */

import { beforeAll, describe, expect, it } from 'vitest';
import { fromImage, toImage } from '../../../src/daemon/trace/image.ts';
import { Mask } from '../../../src/daemon/trace/mask.ts';
import { Cluster } from '../../tools/simulation/cluster.ts';
import { scriptOf } from '../../tools/simulation/script.ts';
import { anIncident, replayed } from './a-trace.ts';

it('a history with volumes replays', async () => {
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
  let lines: readonly string[];

  beforeAll(async () => {
    lines = await anIncident();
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
});
