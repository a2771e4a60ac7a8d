/** The steps for the mirror of a stuck daemon. The case `mirror-stuck-daemon` plays them on a real kernel. */
import { expect, it } from 'vitest';
import { LINK_STALL_MS } from '../../src/mirror/next-task.ts';
import type { LinkFacts, StackFacts } from '../../src/mirror/port.ts';
import {
  mayAwaitLog,
  mayHoldRequests,
  nextReleaseStep,
  type ReleaseStep,
} from '../../src/mirror/release.ts';
import { LINK, STACK } from './healthy-facts.ts';

const OPEN: LinkFacts = { ...LINK, inFlight: 3 };
const CLOSED: LinkFacts = { ...OPEN, isOpen: false };
const NEW_TABLE = { isSuspended: false, hasOwnLegFailed: false, hasOtherLegFailed: false };
const EFFECTS: Readonly<Record<ReleaseStep, Partial<StackFacts>>> = {
  'hang-up': {},
  'drop-leg': { ...NEW_TABLE, table: 'alone' },
  refuse: { ...NEW_TABLE, table: 'refusing' },
  unguard: { guard: 'off' },
  'resume-table': { isSuspended: false },
  untrack: { top: 'untracked', isPaused: false },
  resume: { isPaused: false },
};

function stepsFrom(change: Partial<StackFacts>, link: LinkFacts | null): readonly ReleaseStep[] {
  const stack = { ...STACK, ...change };
  const step = nextReleaseStep({ export: 'none', stack, link, hasRemains: true });
  if (step === null) return [];
  return [step, ...stepsFrom({ ...stack, ...EFFECTS[step] }, step === 'hang-up' ? CLOSED : link)];
}

const REFUSAL = ['refuse', 'unguard', 'untrack'];

it.each([
  ['paired', OPEN],
  ['alone', OPEN],
  ['alone', null],
] as const)('a healthy table %s goes on, because its group may be well', (table, link) => {
  expect(stepsFrom({ table }, link)).toEqual([]);
});

it('paired legs never go on alone, because the log cannot be told', () => {
  expect(stepsFrom({ hasOtherLegFailed: true }, OPEN)).toEqual(['hang-up', ...REFUSAL]);
  expect(stepsFrom({ guard: 'holding', isPaused: true }, CLOSED)).toEqual(REFUSAL);
});

it.each([
  ['paired', LINK_STALL_MS - 1, null],
  ['paired', LINK_STALL_MS, 'hang-up'],
  ['alone', LINK_STALL_MS, null],
] as const)(
  'in a teardown, the table %s with a link that stalls for %i ms: %s',
  (table, ms, step) => {
    const stack = { ...STACK, table };
    expect(nextReleaseStep({ export: 'none', stack, link: OPEN, hasRemains: true }, ms)).toBe(step);
  },
);

it('a copy ends, and the own leg serves on', () => {
  expect(stepsFrom({ table: 'copying' }, CLOSED)).toEqual(['drop-leg']);
  expect(stepsFrom({ table: 'copying' }, OPEN)).toEqual(['hang-up', 'drop-leg']);
  const paused = stepsFrom({ table: 'copying', isPaused: true }, OPEN);
  expect(paused).toEqual(['hang-up', 'drop-leg', 'resume']);
});

it('the only leg refuses after a failed flush', () => {
  expect(stepsFrom({ table: 'alone', hasOwnLegFailed: true }, null)).toEqual(REFUSAL);
});

it('no write passes that dm-era could not note, because the log may still have a mark', () => {
  expect(stepsFrom({ table: 'alone', guard: 'holding' }, null)).toEqual(REFUSAL);
  expect(stepsFrom({ table: 'alone', guard: 'holding', isPaused: true }, null)).toEqual(REFUSAL);
});

it('the stack stays for the next daemon', () => {
  expect(stepsFrom({ isOpen: false }, CLOSED)).toEqual(REFUSAL);
});

it.each([
  ['an idle link', LINK, false],
  ['a request that the other leg has not answered', OPEN, true],
  ['a link that is lost', { ...LINK, isOpen: false }, true],
] as const)('whether a restart must wait for its threads, with %s', (_, link, waits) => {
  expect(mayHoldRequests({ export: 'none', stack: STACK, link, hasRemains: true })).toBe(waits);
});

it.each([
  ['paired', 'idle', LINK, false],
  ['paired', 'busy', OPEN, true],
  ['paired', 'lost', CLOSED, true],
  ['refusing', 'lost', CLOSED, false],
] as const)(
  'whether the table %s may await the log if its link is %s',
  (table, _, link, awaits) => {
    const stack = { ...STACK, table };
    expect(mayAwaitLog({ export: 'none', stack, link, hasRemains: true })).toBe(awaits);
  },
);
