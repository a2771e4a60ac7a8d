/** The judge of lost lines, and its negative controls. */
import { expect, it } from 'vitest';
import { lostLines } from './judges.ts';

const LINE = 'node3-append-7 1';
const WRITER = { name: 'node3-append-7', notes: [{ value: 1, beganAt: 0, endedAt: 1 }] };

it.each([
  ['by itself', `${LINE}\n`],
  ['after a write that a kill has cut', `node3-append-4 9\nnode3-app${LINE}\n`],
  ['after the zeros that a crash has left', `\0\0\0${LINE}\n`],
])('a line is found %s', (_, text) => {
  expect(lostLines([WRITER], text)).toEqual([]);
});

it.each([
  ['is missing', 'node3-append-7 2\n'],
  ['is only the start of another one', `${LINE}0\n`],
  ['is cut itself', `${LINE}node3-append-8 1\n`],
  ['is overwritten in part', `node1-${LINE.slice(6)}\n`],
])('a line is lost if it %s', (_, text) => {
  expect(lostLines([WRITER], text)).toEqual([LINE]);
});
