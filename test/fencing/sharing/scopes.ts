/** The scopes of the exploration, and the rules that it must miss when they are removed. */
import type { Patch } from '../exploration/protocol.ts';

export type Harm = 'late-write' | 'no-right' | 'unreserved' | 'stolen' | 'unnoticed' | 'stuck';

export type Scope = {
  /** The machine of each epoch, from epoch 1 on. */
  readonly machines: readonly number[];
  /** The epochs in each generation. The log may commit the next one at any moment. */
  readonly generations: readonly (readonly number[])[];
  /** Machine 1 has a second path: from the start, or one that returns under its mount. */
  readonly secondPath?: 'used' | 'returns';
  /** Each member runs the defence once. */
  readonly defends?: boolean;
  /** This happens at most once. */
  readonly fault?: 'lost-reply' | 'clear' | 'release';
  /** A machine outside the volume. The first two are registered from the start. */
  readonly outsider?: 'other-cluster' | 'forgotten-member' | 'group';
  readonly isLong?: boolean;
};

const DEATH = { machines: [1, 2], generations: [[1], [1, 2], [2]] };
const THREE = { machines: [1, 2, 3], generations: [[1], [2], [3]] };
const REBOOT = { machines: [1, 2, 1], generations: [[1], [1, 2], [2, 3]] };
const ALONE = { machines: [1], generations: [[1]] };

export const SCOPES = {
  'fencer-dies': THREE,
  reboot: { ...REBOOT, isLong: true },
  'all-dead': { machines: [1, 1], generations: [[1], [2]] },
  'begun-again': { ...DEATH, generations: [[1], [2], [2]] },
  defence: { ...DEATH, defends: true },
  'two-paths': { ...DEATH, secondPath: 'used', fault: 'lost-reply' },
  'returned-path': { ...DEATH, secondPath: 'returns' },
  cleared: { ...DEATH, fault: 'clear' },
  released: { ...DEATH, fault: 'release' },
  'other-cluster': { ...ALONE, outsider: 'other-cluster' },
  'rolled-back': { ...ALONE, outsider: 'forgotten-member' },
  group: { ...ALONE, outsider: 'group', defends: true },
  'two-deaths': {
    machines: [1, 2, 3],
    generations: [[1], [1, 2], [1, 2, 3], [2, 3], [3]],
    isLong: true,
  },
  'three-defend': { ...THREE, defends: true, isLong: true },
  'reboot-two-paths': {
    machines: [1, 1],
    generations: [[1], [2]],
    secondPath: 'used',
    fault: 'lost-reply',
    isLong: true,
  },
} satisfies Record<string, Scope>;

/** The rules that the caller of the protocol keeps. */
export type CallerRule = 'idle-proof' | 'report-before-mount' | 'never-unregister';

type Rule = readonly [
  name: string,
  scope: keyof typeof SCOPES,
  harm: Harm,
  without: CallerRule | readonly Patch[],
];

const patch = (file: Patch['file'], find: string, replace: string) => [{ file, find, replace }];
const sharing = (find: string, replace: string) => patch('sharing.ts', find, replace);
const NO_RESET = sharing('return wasReset ?', 'return true ?');
const RESET_AFTER_PREEMPT = sharing('return wasReset ?', 'return wasReset || facts.round === 1 ?');
const NO_VERIFY = sharing("isShared ? { kind: 'done'", "true ? { kind: 'done'");

export const RULES: readonly Rule[] = [
  ['a fence preempts', 'defence', 'late-write', sharing('if (victims.length > 0)', 'if (false)')],
  ['a fence resets', 'defence', 'late-write', NO_RESET],
  [
    'it resets after the PREEMPT of an interrupted fence',
    'begun-again',
    'late-write',
    RESET_AFTER_PREEMPT,
  ],
  ['it resets after a swapped key', 'all-dead', 'late-write', RESET_AFTER_PREEMPT],
  [
    'the reset comes after the PREEMPT',
    'defence',
    'late-write',
    [
      ...sharing('if (victims.length > 0)', 'if (victims.length > 0 && wasReset)'),
      ...sharing('nextRound({ ...facts, preempted })', "{ kind: 'verifying', facts }"),
    ],
  ],
  [
    'a fence verifies its key',
    'cleared',
    'unreserved',
    sharing('if (!keys.includes(goal.key))', 'if (false)'),
  ],
  [
    'a fence verifies the reservation',
    'released',
    'unreserved',
    sharing("isShared ? { kind: 'reading-keys'", "true ? { kind: 'reading-keys'"),
  ],
  [
    'a fence stops at a newer key',
    'rolled-back',
    'late-write',
    sharing('if (newer !== undefined)', 'if (false)'),
  ],
  [
    'a newer key is not dead',
    'defence',
    'no-right',
    patch('registrants.ts', "'newer' : 'dead'", "'dead' : 'dead'"),
  ],
  [
    'a member is not dead',
    'defence',
    'no-right',
    patch('registrants.ts', 'registrants.members.includes(other)', 'false'),
  ],
  ['a join registers every path', 'two-paths', 'no-right', sharing('left.length > 0 ?', 'false ?')],
  [
    'a join leaves a silent path out',
    'two-paths',
    'no-right',
    sharing('paths: facts.paths } : failed', 'paths: facts.goal.paths } : failed'),
  ],
  ['a join swaps the key of an earlier life', 'all-dead', 'stuck', sharing('[...own, 0n]', '[0n]')],
  [
    'a join reserves',
    'defence',
    'stuck',
    sharing("{ kind: 'reserving', facts }", "{ kind: 'verifying', facts }"),
  ],
  ['a join verifies the reservation', 'cleared', 'unreserved', NO_VERIFY],
  [
    'a join stops at a foreign key',
    'other-cluster',
    'stolen',
    sharing('if (foreign !== undefined)', 'if (false)'),
  ],
  [
    'a join stops at the reservation of a group',
    'group',
    'stolen',
    sharing('if (holder !== null && !isShared)', 'if (false)'),
  ],
  [
    'a takeover stops at a shared reservation',
    'group',
    'no-right',
    [
      ...patch('takeover.ts', 'if (reply.type === 7 || reply.type === 8)', 'if (false)'),
      ...patch('takeover-rules.ts', 'holder === null || facts.keys', '!holder || facts.keys'),
    ],
  ],
  [
    'the defence misses its key',
    'defence',
    'unnoticed',
    patch('defence.ts', '!facts.keys.includes(key) ||', ''),
  ],
  [
    'the defence accepts a newer member',
    'defence',
    'stuck',
    patch('registrants.ts', 'if (goal.type === SHARED_TYPE)', 'if (false)'),
  ],
  [
    'an admission asks an old path',
    'returned-path',
    'late-write',
    patch('admission.ts', "next(state, 'touching-witness')", "over('admitted')"),
  ],
  [
    'a preempted joiner gives up',
    'defence',
    'stuck',
    sharing("state.kind === 'reserving' ? failed", 'false ? failed'),
  ],
  ['a machine joins only while it is idle', 'all-dead', 'late-write', 'idle-proof'],
  ['a joiner mounts only after its report', 'defence', 'late-write', 'report-before-mount'],
  ['a leaver keeps its key', 'all-dead', 'unreserved', 'never-unregister'],
];
