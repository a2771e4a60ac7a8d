/**
 * Writes the steps of a driver as lines of JSON. A checkpoint line holds the whole driver. A step line
 * holds the time, the event and the outputs. Replay can begin at any checkpoint.
 */
import { RECORD_LEVEL } from '../../cluster/level.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { Driver } from '../driver.ts';
import type { Output } from '../effects.ts';
import type { Step } from '../world.ts';
import { toImage } from './image.ts';
import { Mask } from './mask.ts';
import type { TraceSink } from './trace-file.ts';

/** `atMs` is on the monotonic clock of the node. The fields of type `unknown` are images. */
export type TraceLine = { readonly node: NodeId; readonly atMs: Millis } & (
  | { readonly version: string; readonly checkpoint: unknown }
  | { readonly event: unknown; readonly outputs: readonly unknown[] | null }
  /** A remark of the simulation, such as a fault. */
  | { readonly note: string }
);

/** An idle, healthy cluster has none of these outputs. */
const NOTABLE: readonly Output['kind'][] = [
  'applied',
  'leadership',
  'link-changed',
  'local',
  'act',
];

export class Recorder {
  readonly #driver: Driver;
  readonly #sink: TraceSink;
  readonly #version: string;
  readonly #mask = new Mask('record');

  constructor(driver: Driver, sink: TraceSink, version: string) {
    this.#driver = driver;
    this.#sink = sink;
    this.#version = version;
  }

  /** Call it right after each step. */
  record(step: Step): void {
    const { atMs, event, outputs } = step;
    const head = { node: this.#driver.config.node, atMs };
    const isReplaced = this.#sink.isOpen && readsMaskedData(step);
    if (this.#sink.isOpen && !isReplaced) {
      const images = outputs && outputImages(outputs, this.#mask);
      const line: TraceLine = { ...head, event: toImage(event, this.#mask), outputs: images };
      const isNotable = outputs?.some(({ kind }) => NOTABLE.includes(kind)) ?? true;
      this.#sink.append(JSON.stringify(line), isNotable);
    }
    if (outputs !== null && (this.#sink.wantsCheckpoint || isReplaced)) {
      this.#mask.forgetIfLarge();
      const checkpoint = toImage(this.#driver, this.#mask, new Map());
      const line: TraceLine = { ...head, version: this.#version, checkpoint };
      this.#sink.begin(JSON.stringify(line));
    }
  }
}

/**
 * A replay could not repeat such a step, so a checkpoint replaces it. It checks or installs the chunks of a snapshot,
 * or makes the first records of outages from the text of the history.
 */
function readsMaskedData({ event, outputs }: Step): boolean {
  if (event.kind === 'message' && event.message.kind === 'snapshot' && event.message.last)
    return true;
  return (outputs ?? []).some((output) =>
    output.kind === 'applied'
      ? output.before.level < RECORD_LEVEL && output.after.outages !== undefined
      : output.kind === 'persist' && output.batch.snapshot !== null,
  );
}

/** Leaves out the two whole states in `applied`. Its lines of history show the change. */
export function outputImages(outputs: readonly Output[], mask: Mask): readonly unknown[] {
  return outputs.map((output) => {
    if (output.kind !== 'applied') return toImage(output, mask);
    const { before: _before, after: _after, ...change } = output;
    return toImage(change, mask);
  });
}
