/** The laboratory itself, and what kernel and storage hold without Holdfast. Every other scenario rests on these. */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import { boot } from './scripted/boot.ts';
import { leftovers } from './scripted/leftovers.ts';
import { takeoverByHand } from './scripted/takeover-by-hand.ts';

it.each([boot, leftovers, takeoverByHand])('$name: $about', async (scenario) => {
  expect((await play(scenario)).failed).toEqual([]);
});
