/** What the tests ask of a scope and of a control. The tiers and the suite choose among them. */
import { expect } from 'vitest';
import { seededRandom } from '../../../src/lib/random.ts';
import type { Scope } from './bounds.ts';
import { Explorer } from './explorer.ts';
import type { Node } from './node.ts';
import { Replay } from './replay.ts';
import type { Sabotage } from './sabotage.ts';
import { scopeOf } from './scopes.ts';
import { story } from './story.ts';

/** No complete scope is larger; a mistake must not fill the memory. */
const MAX_STATES = 4_000_000;

/** What must have happened somewhere in a scope, or it would prove nothing. */
const REACHED: Readonly<Record<string, readonly string[]>> = {
  'two-elections': ['a leader of term 1', 'a leader of term 2', 'a commit of [no-op@1 no-op@2]'],
  'crash-in-election': ['a leader of term 1', 'a leader of term 2', 'a commit of [no-op@2]'],
  'repeated-votes': ['a leader of term 1', 'a commit of [no-op@1]'],
  'old-messages': ['a leader of term 1', 'a leader of term 2', 'a commit of [no-op@1 no-op@2]'],
  succession: ['a commit of [no-op@1 x0@1]', 'a commit of [no-op@1 no-op@2]'],
  'succession-by-crash': ['a commit of [no-op@1 x0@1 no-op@2]', 'a commit of [no-op@1 no-op@2]'],
  'figure-8': ['a commit of [no-op@1 no-op@2 no-op@4]', 'a commit of [no-op@1 no-op@3 no-op@5]'],
  reads: ['a read is confirmed', 'a read is refused', 'a leader of term 2'],
  'check-quorum': ['a leader of term 2', 'a commit of [no-op@1 no-op@2]'],
  'handing-over': ['a leader of term 2', 'a commit of [no-op@1 x0@1 no-op@2]'],
  'false-news': ['a disk hangs', 'a leader of term 2'],
  removal: ['a commit of [no-op@1 {a|abc}@1 {a}@1]', 'a commit of [no-op@1 {a|abc}@1 no-op@2]'],
  replacement: ['a commit of [no-op@1 {ac|ab}@1 {ac}@1]', 'a leader of term 2'],
  'own-snapshot': ['a snapshot on a', 'a snapshot on c', 'a leader of term 2'],
  gathered: ['a leader of term 1', 'a leader of term 2', 'a commit of [no-op@1 no-op@2]'],
  snapshot: ['a snapshot on c', 'a leader of term 2', 'a commit of [no-op@1 no-op@1 no-op@2]'],
};

/** Explores the scope to its end, and returns the number of its states. */
export function checkScope(scope: Scope): number {
  const explorer = new Explorer(scope, 'none', { maxStates: MAX_STATES });
  const { complete, depth, finding, states } = explorer.run();
  expect(finding === null ? '' : story(explorer, finding)).toBe('');
  expect(complete).toBe(true);
  expect([...explorer.catalogue.landmarks()]).toEqual(
    expect.arrayContaining([...(REACHED[scope.name] ?? ['a scope without a landmark'])]),
  );
  expect(depth).toBeGreaterThan(20);
  return states;
}

type Control = {
  readonly sabotage: Sabotage;
  readonly scope: string;
  readonly finds: string;
  readonly blindTo?: readonly string[];
  /** It takes seconds, so only the suite runs it. */
  readonly isCostly?: true;
};

/** How each mechanism, switched off, does harm; the shortest history is told by real cores. */
export const CONTROLS: readonly Control[] = [
  { sabotage: 'promises-before-the-disk', scope: 'crash-in-election', finds: 'OneVotePerTerm' },
  {
    sabotage: 'durable-before-the-disk',
    scope: 'crash-in-election',
    finds: 'DurableIsOnDisk',
  },
  {
    sabotage: 'durable-before-the-disk',
    scope: 'crash-in-election',
    finds: 'CommittedOnQuorum',
    blindTo: ['DurableIsOnDisk'],
  },
  {
    sabotage: 'durable-before-the-disk',
    scope: 'crash-in-election',
    finds: 'ElectionSafety',
    blindTo: ['DurableIsOnDisk', 'CommittedOnQuorum', 'OneVotePerTerm'],
  },
  {
    sabotage: 'vote-forgotten-at-restart',
    scope: 'crash-in-election',
    finds: 'OneVotePerTerm',
    blindTo: ['DurableIsOnDisk'],
  },
  {
    sabotage: 'vote-forgotten-at-step-down',
    scope: 'two-elections',
    isCostly: true,
    finds: 'OneVotePerTerm',
  },
  { sabotage: 'prior-term-commit', isCostly: true, scope: 'figure-8', finds: 'LeaderCompleteness' },
  {
    sabotage: 'prior-term-commit',
    scope: 'figure-8',
    finds: 'StateMachineSafety',
    blindTo: ['LeaderCompleteness'],
    isCostly: true,
  },
  { sabotage: 'one-half-of-joint', scope: 'removal', finds: 'CommittedOnQuorum' },
  {
    sabotage: 'one-half-of-joint',
    scope: 'removal',
    finds: 'LeaderCompleteness',
    blindTo: ['CommittedOnQuorum'],
  },
  { sabotage: 'no-log-check', scope: 'succession', finds: 'LeaderCompleteness' },
  { sabotage: 'no-previous-check', scope: 'figure-8', finds: 'LogMatching' },
  { sabotage: 'echo-of-unseen-round', scope: 'reads', finds: 'ReadIsCurrent' },
];

export function checkControl({ sabotage, scope, finds, blindTo = [] }: Control): void {
  const explorer = new Explorer(scopeOf(scope), sabotage, { maxStates: MAX_STATES, blindTo });
  const { finding } = explorer.run();
  const told = finding === null ? 'nothing was found' : story(explorer, finding);
  expect(told).toContain(`=> ${finds}: `);
}

const WALKS = 150;
const WALK_STEPS = 45;

/** Random histories, each walked by cores of its own and compared with what was looked up. */
export function walk(name: string, key: (node: Node) => string): string {
  const random = seededRandom(7);
  const explorer = new Explorer(scopeOf(name), 'none', { maxStates: 0, keyOf: key });
  try {
    for (let walks = 0; walks < WALKS; walks += 1) {
      const replay = new Replay(explorer);
      for (let steps = 0; steps < WALK_STEPS; steps += 1) {
        const choices = replay.choices();
        if (choices.length === 0) break;
        replay.take(choices[random.below(choices.length)] as number);
      }
    }
  } catch (difference) {
    return String(difference);
  }
  return 'alike';
}
