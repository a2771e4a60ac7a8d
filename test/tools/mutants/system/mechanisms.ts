/**
 * Mutants that remove a whole mechanism. The negative controls of the laboratory, the simulation and
 * the clusters in memory load them, to show that their checkers see the harm.
 */
import type { Edit, SystemMutant } from './system-mutant.ts';

const disk = 'src/resources/storage/disk/agent.ts';
const lease = 'src/lease/node-lease.ts';
const run = 'src/owner/group-run.ts';

/** The guardian opens the packet filter for an hour, and meets no deadline before then. */
const ARMED_FOR_AN_HOUR: Edit = {
  file: lease,
  find: 'requestId, ...end, subjects',
  replace:
    'requestId, serveUntilMs: end.serveUntilMs + 3_600_000, downByMs: end.downByMs + 3_600_000, subjects',
};
const NEVER_SUSPENDED: Edit = {
  file: 'src/daemon/owner/cover.ts',
  find: 'isCovered ? [] : this.lapse(rule, now)',
  replace: '[]',
};
const NEVER_SILENCED: Edit = {
  file: 'src/daemon/lease/lease-holder.ts',
  find: "{ kind: 'silence' }, ",
  replace: '',
};
const NEVER_PROBED: Edit = {
  file: 'src/daemon/owner/io/address-probe.ts',
  find: '.includes(true)',
  replace: '.length < 0',
};
const NEVER_LOST: Edit = {
  file: 'src/daemon/lease/lease-holder.ts',
  find: 'refusal.newestEpoch > epoch',
  replace: 'false',
};

export const MECHANISMS: readonly SystemMutant[] = [
  {
    name: 'no-fence',
    file: disk,
    find: 'const proving = this.#makeIdle(device);',
    replace: `if (context.epoch > 0) {
        this.#taken.set(taken, { epoch: context.epoch, device, held: null as never });
        return OK;
      }
      const proving = this.#makeIdle(device);`,
    also: [
      {
        file: disk,
        find: 'return verdictOutcome(',
        replace: 'return taken.held === null ? OK : verdictOutcome(',
      },
    ],
    breaks: 'P2: the disk is taken before it is mounted',
    scenario: 'writes',
    within: 4,
  },
  {
    name: 'no-lease',
    ...NEVER_SUSPENDED,
    also: [NEVER_LOST, NEVER_SILENCED, NEVER_PROBED, ARMED_FOR_AN_HOUR],
    breaks: 'Ownership and lease: an owner falls silent when its lease ends',
    scenario: 'silenced owners',
    within: 12,
  },
  {
    name: 'owner-in-the-dark-answers-on',
    file: 'src/daemon/detector/pulse-owner.ts',
    find: "[{ kind: 'alone' }]",
    replace: '[]',
    also: [NEVER_PROBED],
    breaks: 'The short wait: an owner that has lost its majority falls silent at once',
    scenario: 'dark and deceived',
    within: 2,
  },
  {
    name: 'no-epoch',
    file: run,
    find: 'const isBearable =',
    replace: "if (code === 'DISK_FENCED') return;\n    const isBearable =",
    also: [
      { file: run, find: "case 'superseded':", replace: "case 'superseded': break;" },
      {
        file: 'src/lease/lease-ledger.ts',
        find: 'if (known.epoch !== epoch)',
        replace: 'if (epoch > 0) return success(null);\n    if (known.epoch !== epoch)',
      },
      // The end of the lease would hide that the owner ignores epochs.
      NEVER_SUSPENDED,
      NEVER_LOST,
      NEVER_SILENCED,
      NEVER_PROBED,
      ARMED_FOR_AN_HOUR,
    ],
    breaks: 'Ownership and lease: an owner stops when the log or the disk shows a newer epoch',
    scenario: 'silenced owners',
    within: 12,
  },
  {
    name: 'owner-without-lease-keeps-its-group',
    file: 'src/planner/no-lease.ts',
    find: 'now < untilMs ||',
    replace: 'now < Infinity ||',
    breaks: 'Every wait ends: the leader takes a group from an owner that gets no lease',
    scenario: 'heirs without a lease',
    within: 2,
  },
  {
    name: 'no-back-off',
    file: 'src/planner/long-back-off.ts',
    find: 'if (last === null) return best;',
    replace: 'if (last === null || best.eligible) return best;',
    breaks: 'Every wait ends: every retry backs off',
    scenario: 'failing starts',
    within: 2,
  },
  {
    name: 'no-guardian',
    ...ARMED_FOR_AN_HOUR,
    also: [
      {
        file: 'src/lease/guardian/guardian.ts',
        find: 'async tearDownAll(): Promise<void> {',
        replace: 'async tearDownAll(): Promise<void> { this.#registered.clear();',
      },
    ],
    breaks: 'Ownership and lease: the guardian tears down for a daemon that hangs or dies',
    scenario: 'silenced owners',
    within: 12,
  },
];
