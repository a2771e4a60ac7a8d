/**
 * The rules of fencing. Each entry says how to switch the rule off, and which harm the search must then find. A patch
 * removes a rule of the state machines. `off` removes a rule of the code that drives them.
 */
import type { Harm } from './layout.ts';
import type { Patch } from './protocol.ts';

/** Rules that the state machines leave to their surroundings. */
export type Off =
  /** REGISTER does not compare. */
  | 'compare-and-swap'
  /** A machine that has the disk mounted attacks all the same. */
  | 'idle-proof'
  /** A machine attacks although an attempt of its own is under way. */
  | 'one-attempt'
  /** A command may overtake an earlier one of the same path that was given up. */
  | 'one-command'
  /** A path that lost its registration is registered again under a live mount. */
  | 'live-mount-gains-nothing'
  /** Whoever unmounts unregisters. */
  | 'never-release'
  /** The mount uses every path, also those that the takeover did not verify. */
  | 'verified-paths-only'
  /** REGISTER without APTPL. */
  | 'aptpl';

export type Rule = {
  readonly name: string;
  /** Where the harm shows. */
  readonly scope: string;
  /** null: nothing may be found, and `why` says what the rule is there for then. */
  readonly harm: Harm | null;
  readonly why?: string;
  readonly patches?: readonly Patch[];
  readonly off?: Off;
};

const takeover = (find: string, replace: string): Patch => ({ file: 'takeover.ts', find, replace });
const judgement = (find: string, replace: string): Patch => ({
  file: 'takeover-rules.ts',
  find,
  replace,
});

const VERIFY = "return { kind: 'verifying', facts, left: facts.paths, check: 'keys' };";
export const NO_VERIFY = takeover(VERIFY, 'return settle(facts);');
export const VERIFY_ONE_PATH = takeover('left: facts.paths,', 'left: facts.paths.slice(0, 1),');
export const NO_ABORT = takeover('goal.abort !== false', 'false');
export const NO_RESET = takeover('facts.guaranteed && lateWritePossible(facts)', 'false');
export const NO_SUPERSEDED_CHECK = judgement("standing(goal.key, key) === 'rival'", 'false');

export const RULES: readonly Rule[] = [
  {
    name: 'without a reset, the writes of every earlier epoch must be over',
    scope: 'no-reset',
    harm: 'late-write',
    patches: [judgement('past.epochs.every(', 'past.epochs.slice(-1).every(')],
  },
  {
    name: 'without a reset, a crashed owner spares its old key',
    scope: 'no-reset-reboot',
    harm: 'stuck',
    patches: [judgement('goal.reset !== false ||', 'true ||')],
  },
  {
    name: "without a reset, the holder's own preempt proves no abort",
    scope: 'linux-nvme-cleared',
    harm: 'late-write',
    patches: [takeover(' || facts.mayBeIgnored', '')],
  },
  {
    name: 'superseded check',
    scope: 'two-attackers',
    harm: 'late-write',
    patches: [NO_SUPERSEDED_CHECK],
  },
  {
    name: 'preempt only older keys',
    scope: 'two-attackers',
    harm: 'late-write',
    patches: [takeover('return stop ?? take(', 'return take(')],
  },
  {
    name: 'the holder is judged as well as the keys',
    scope: 'stranger',
    harm: 'stolen',
    patches: [
      takeover(
        'const read = withHolder(facts, reply.holder);\n      const stop = obstacle(read);',
        'const read = facts;\n      const stop = null;',
      ),
    ],
  },
  {
    name: 'abort, or reset where it is missing',
    scope: 'two-attackers',
    harm: 'late-write',
    patches: [NO_ABORT, NO_RESET],
  },
  {
    name: 'reset where the Fenced before is not committed',
    scope: 'slow-aborts',
    harm: 'late-write',
    patches: [judgement('!facts.goal.predecessorFenced || ', '')],
  },
  {
    name: 'reset where nobody was there to abort',
    scope: 'two-attackers',
    harm: 'late-write',
    patches: [judgement(' || !facts.abortedSome', '')],
  },
  {
    name: 'reset where an abort was not confirmed to us',
    scope: 'late-registration',
    harm: 'late-write',
    patches: [judgement('facts.unaborted.length > 0 || ', '')],
  },
  {
    name: 'reset where the reservation was gone for a while',
    scope: 'released',
    harm: 'late-write',
    patches: [judgement(' || facts.gap) return', ') return')],
  },
  {
    name: "only the abort of the predecessor's key counts",
    scope: 'hidden-predecessor',
    harm: 'late-write',
    patches: [judgement('unpackKey(victim).epoch >= (goal.predecessor ?? 0)', 'true')],
  },
  {
    name: 'an abort of our own key counts for nobody',
    scope: 'logins-1',
    harm: null,
    why: 'a reset has come before, but where our reservation has another type',
    patches: [takeover('if (victim === facts.goal.key) return', 'if (victim === 0n) return')],
  },
  {
    name: 'what an own nexus of before holds is taken over',
    scope: 'logins-1',
    harm: 'stuck',
    patches: [takeover(' && !facts.elsewhere ?', ' ?')],
  },
  {
    name: 'verify again after a reset',
    scope: 'released',
    harm: 'late-write',
    patches: [
      takeover(
        'return verify({ ...facts, wasReset: true, gap: false, unaborted: [] });',
        'return settle({ ...facts, wasReset: true, gap: false, unaborted: [] });',
      ),
    ],
  },
  { name: 'verify', scope: 'logins', harm: 'no-right', patches: [NO_VERIFY] },
  {
    name: 'verify on every path',
    scope: 'logins',
    harm: 'no-right',
    patches: [VERIFY_ONE_PATH],
  },
  {
    name: 'touch each path by a REGISTER of the own key',
    scope: 'logins',
    harm: 'no-right',
    patches: [
      takeover(
        'if (check !== undefined) return { ...state',
        "if (check !== undefined && check !== 'registration') return { ...state",
      ),
    ],
  },
  {
    name: 'SYNCHRONIZE CACHE',
    scope: 'power-loss',
    harm: 'lost-data',
    patches: [
      takeover(
        "return { kind: mustReset(facts) ? 'resetting' : 'flushing', facts };",
        "return mustReset(facts) ? { kind: 'resetting', facts } : held(facts);",
      ),
    ],
  },
  {
    name: 'a unit attention means not executed',
    scope: 'attentions-and-power',
    harm: 'lost-data',
    patches: [
      takeover(
        "    case 'unit-attention':\n",
        [
          "    case 'unit-attention':\n",
          "      if (!state.kind.startsWith('reading') && state.kind !== 'verifying')\n",
          "        return emit(onSuccess(withoutRepeats(state), { kind: 'good' }));\n",
          '      return emit(repeat(state, reply.path));\n',
        ].join(''),
      ),
    ],
  },
  {
    name: 'APTPL',
    scope: 'power-loss',
    harm: 'late-write',
    off: 'aptpl',
  },
  {
    name: 'never release on stop',
    scope: 'two-attackers',
    harm: 'late-write',
    off: 'never-release',
  },
  {
    name: 'a node that holds something registers nothing',
    scope: 'appointed-again',
    harm: 'late-write',
    off: 'idle-proof',
  },
  {
    name: 'a live mount never gains a registration',
    scope: 'two-attackers-5',
    harm: 'late-write',
    off: 'live-mount-gains-nothing',
  },
  {
    name: 'only verified paths carry IO',
    scope: 'two-paths',
    harm: 'late-write',
    off: 'verified-paths-only',
  },
  {
    name: 'one attempt at a time on a node',
    scope: 'one-machine-twice',
    harm: 'late-write',
    off: 'one-attempt',
  },
  {
    name: 'one command at a time on a path',
    scope: 'one-machine-twice',
    harm: 'late-write',
    off: 'one-command',
  },
  {
    name: 'compare and swap, not REGISTER AND IGNORE EXISTING KEY',
    scope: 'overtaking',
    harm: 'late-write',
    off: 'compare-and-swap',
  },
  {
    name: 'a key that the cluster never committed means a state rolled back',
    scope: 'two-attackers',
    harm: null,
    why: 'such a key is newer, so that the takeover is superseded anyway; the code tells an operator why',
    patches: [judgement('if (unheardOf !== undefined)', 'if (false)')],
  },
  {
    name: 'the defence preempts only older keys',
    scope: 'defence',
    harm: 'stuck',
    patches: [
      { file: 'defence.ts', find: 'if (rival !== undefined)', replace: 'if (false)' },
      {
        file: 'defence.ts',
        find: "return place === 'older' || place === 'own-older';",
        replace: "return place !== 'mine';",
      },
    ],
  },
  {
    name: 'the owner stops when it finds that it was fenced',
    scope: 'defence',
    harm: null,
    why: 'the disk refuses its writes; stopping is for whoever reads from it and for its addresses',
    patches: [
      {
        file: 'defence.ts',
        find: 'if (rival !== undefined)',
        replace: 'if (false)',
      },
      {
        file: 'defence.ts',
        find: 'if (!facts.keys.includes(key) || !isReservedFor(facts.goal, found))',
        replace: 'if (false)',
      },
    ],
  },
  {
    name: 'a foreign key is never stolen',
    scope: 'stranger',
    harm: 'stolen',
    patches: [
      judgement("if (foreign !== undefined) return failed('FOREIGN_RESERVATION', foreign);", ''),
    ],
  },
];
