/** Explains why the demo has failed, to a person who sees Holdfast for the first time. */
import { durationText } from '../lib/duration.ts';
import { detailOf } from '../lib/error.ts';
import { TimedOut } from './until.ts';

/** The message of a timeout is left out, because it may end with the nodes' logs, which are JSON. */
export function failureLines(error: unknown, { patient }: { patient: boolean }): readonly string[] {
  if (!(error instanceof TimedOut)) return [`the demo failed: ${detailOf(error)}`];
  const retry = patient ? 'run the demo again' : 'use longer timeouts with the option `--patient`';
  return [
    `the demo gave up after ${durationText(error.limitMs)}. It was waiting for this: ${error.what}.`,
    `The usual cause is a machine that is too busy. Stop other work, and ${retry}.`,
    'If it also fails on an idle machine, add `--json`, and report the output as a bug.',
  ];
}
