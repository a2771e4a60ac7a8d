/**
 * Feeds the lines of a trace into drivers, and compares each output with the recorded one. A trace of the
 * simulation holds several nodes, and each gets its own driver.
 *
 * Replay performs nothing, so it is safe on any machine. To step through an incident, set a breakpoint in
 * `#compare` with a condition on `atMs`.
 */
import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../lib/assert.ts';
import type { NodeId } from '../../lib/ids.ts';
import { Driver } from '../driver.ts';
import type { NodeEvent } from '../events.ts';
import { fromImage } from './image.ts';
import { Mask } from './mask.ts';
import { outputImages, type TraceLine } from './recorder.ts';

export type StepLine = Extract<TraceLine, { readonly event: unknown }>;

export type Difference = {
  readonly step: StepLine;
  /** The steps of the same node just before, oldest first. */
  readonly before: readonly StepLine[];
  /** The place of the first differing output in its step, from 0. */
  readonly index: number;
  /** Null: that side has no output at this place. */
  readonly recorded: unknown;
  readonly replayed: unknown;
};

const STEPS_BEFORE = 12;

export class Replay {
  steps = 0;
  effects = 0;
  /** The releases that wrote the trace. */
  readonly versions = new Set<string>();
  /** The errors of steps that threw in the recording, and threw again here. */
  readonly crashes: string[] = [];
  readonly #nodes = new Map<NodeId, { readonly driver: Driver; readonly before: StepLine[] }>();
  readonly #mask = new Mask('replay');

  /** Null: the line shows no difference. Throws if the line does not belong to a trace. */
  feed(line: TraceLine): Difference | null {
    if ('note' in line) return null;
    const known = this.#nodes.get(line.node);
    if ('checkpoint' in line) {
      const driver = fromImage(line.checkpoint);
      assert(driver instanceof Driver, 'the checkpoint holds no driver');
      this.#nodes.set(line.node, { driver, before: [] });
      this.versions.add(line.version);
      return null;
    }
    assert(known !== undefined, 'no checkpoint comes before this line');
    const found = this.#compare(known.driver, line);
    if (found !== null) return { ...found, step: line, before: known.before };
    if (known.before.push(line) > STEPS_BEFORE) known.before.shift();
    this.steps += 1;
    this.effects += line.outputs?.length ?? 0;
    return null;
  }

  #compare(driver: Driver, { atMs, event, outputs }: StepLine) {
    let replayed: readonly unknown[];
    try {
      replayed = outputImages(driver.step(fromImage(event) as NodeEvent, atMs), this.#mask);
    } catch (cause) {
      const error = String(cause instanceof Error ? cause.stack : cause);
      if (outputs === null) this.crashes.push(error);
      replayed = [outputs === null ? CRASH : { ...CRASH, error }];
    }
    const expected = outputs ?? [CRASH];
    // JSON has no negative zero, so both sides take the same way.
    const actual: readonly unknown[] = JSON.parse(JSON.stringify(replayed));
    for (let index = 0; index < Math.max(expected.length, actual.length); index += 1) {
      if (isDeepStrictEqual(expected[index], actual[index])) continue;
      return { index, recorded: expected[index] ?? null, replayed: actual[index] ?? null };
    }
    return null;
  }
}

/** Stands for the outputs of a step that threw. */
const CRASH = { kind: 'crash' };
