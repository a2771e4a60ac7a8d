/** The laboratory itself, and what kernel and storage hold without Holdfast. Every other story rests on these. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { LIMIT, resultOf } from './result-of.ts';
import { boot } from './scenarios/boot.ts';
import { halfSentWrite } from './scenarios/half-sent-write.ts';
import { leftovers } from './scenarios/leftovers.ts';
import { takeoverByHand } from './scenarios/takeover-by-hand.ts';

it.each([boot, leftovers, takeoverByHand])('$name: $about', async (scenario) => {
  expect((await play(scenario)).failed).toEqual([]);
});

it(halfSentWrite.about, LIMIT, async ({ signal }) => {
  expect(await resultOf(halfSentWrite.name, signal)).toMatchObject({ ok: true });
});
