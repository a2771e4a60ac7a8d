/**
 * Faults that the owner still has, each as the shortest script that shows it. Each test expects the broken rule, and so
 * proves that the random test can see the fault. Its fix must turn the expectation into "no violation".
 */
import { expect, it } from 'vitest';
import { play } from './play.ts';
import type { Extra } from './resources.ts';
import { RULES } from './rules.ts';
import type { Script, Strike } from './script.ts';

function strike(fault: Strike['fault'], more: Partial<Strike> = {}): Strike {
  const usual = { resource: 'app', mistake: null, lastsMs: 15_000, afterSteps: null } as const;
  return { fault, ...usual, afterMs: 20_000, ...more };
}

function script(isBearable: boolean, extras: readonly Extra[], ...strikes: Strike[]): Script {
  return { seed: 1, hasDisk: true, hasPowerFence: false, isBearable, extras, strikes };
}

const BROKEN_EXPORTER = { resource: 'exporter', mistake: 'missing-program' } as const;

it.each<[string, Script, string]>([
  [
    'an optional resource that cannot stop, in a blackout',
    script(true, [], strike('added-or-removed', BROKEN_EXPORTER), strike('blackout')),
    RULES.spared,
  ],
  [
    'an edit after the removal of an optional resource that cannot stop',
    script(
      false,
      [],
      strike('added-or-removed', BROKEN_EXPORTER),
      strike('added-or-removed', { resource: 'exporter' }),
      strike('added-or-removed', { resource: 'second' }),
    ),
    RULES.settled,
  ],
  [
    'a power loss after a failed addition',
    script(
      false,
      [],
      strike('added-or-removed', { resource: 'sidecar', mistake: 'unknown-user' }),
      strike('power-loss'),
    ),
    RULES.settled,
  ],
  [
    'a healthy optional resource without the disk, in a blackout',
    script(true, ['mailer'], strike('blackout', { lastsMs: 25_000 })),
    RULES.spared,
  ],
])('finds the open fault of %s', async (_, scripted, rule) => {
  const { violation, story } = await play(scripted);
  expect(violation?.rule, story()).toBe(rule);
});
