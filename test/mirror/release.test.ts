/** The steps for the mirror of a stuck daemon. The case `mirror-stuck-daemon` plays them on a real kernel. */
import { expect, it } from 'vitest';
import type { LinkFacts, StackFacts } from '../../src/mirror/port.ts';
import { nextReleaseStep, type ReleaseStep } from '../../src/mirror/release.ts';

const HEALTHY: StackFacts = {
  table: 'paired',
  isSuspended: false,
  uncopiedBytes: 0,
  hasOwnLegFailed: false,
  hasOtherLegFailed: false,
  guard: 'on',
  top: 'tracking',
  isPaused: false,
  isOpen: true,
  writes: 0,
};
const OPEN: LinkFacts = { pairing: 1, isOpen: true, inFlight: 3, finished: 0, unansweredMs: 0 };
const CLOSED: LinkFacts = { ...OPEN, isOpen: false };
const NEW_TABLE = { isSuspended: false, hasOwnLegFailed: false, hasOtherLegFailed: false };
const EFFECTS: Readonly<Record<ReleaseStep, Partial<StackFacts>>> = {
  hangUp: {},
  dropLeg: { ...NEW_TABLE, table: 'alone' },
  refuse: { ...NEW_TABLE, table: 'refusing' },
  unguard: { guard: 'off' },
  resumeTable: { isSuspended: false },
  untrack: { top: 'untracked', isPaused: false },
  resume: { isPaused: false },
};

function stepsFrom(change: Partial<StackFacts>, link: LinkFacts | null): readonly ReleaseStep[] {
  const stack = { ...HEALTHY, ...change };
  const step = nextReleaseStep({ export: 'none', stack, link, hasRemains: true });
  if (step === null) return [];
  return [step, ...stepsFrom({ ...stack, ...EFFECTS[step] }, step === 'hangUp' ? CLOSED : link)];
}

const REFUSAL = ['refuse', 'unguard', 'untrack'];

it.each([
  ['paired', OPEN],
  ['copying', OPEN],
  ['alone', OPEN],
  ['alone', null],
] as const)('a healthy table %s goes on, because its group may be well', (table, link) => {
  expect(stepsFrom({ table }, link)).toEqual([]);
});

it('paired legs never go on alone, because the log cannot be told', () => {
  expect(stepsFrom({ hasOtherLegFailed: true }, OPEN)).toEqual(['hangUp', ...REFUSAL]);
  expect(stepsFrom({ guard: 'holding', isPaused: true }, CLOSED)).toEqual(REFUSAL);
});

it('a copy ends, and the own leg serves on', () => {
  expect(stepsFrom({ table: 'copying' }, CLOSED)).toEqual(['dropLeg']);
  const paused = stepsFrom({ table: 'copying', isPaused: true }, OPEN);
  expect(paused).toEqual(['hangUp', 'dropLeg', 'resume']);
});

it('the only leg refuses after a failed flush', () => {
  expect(stepsFrom({ table: 'alone', hasOwnLegFailed: true }, null)).toEqual(REFUSAL);
});

it('no write passes that dm-era could not note, because the log may still have a mark', () => {
  expect(stepsFrom({ table: 'alone', guard: 'holding', isPaused: true }, null)).toEqual([]);
});

it('the stack stays for the next daemon', () => {
  expect(stepsFrom({ isOpen: false }, CLOSED)).toEqual(REFUSAL);
});
