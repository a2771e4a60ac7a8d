/** What starts and stops when: src/owner/, src/daemon/owner/io/executor.ts, the planner. */
import type { SystemMutant } from './system-mutant.ts';

const run = 'src/owner/group-run.ts';
const rules = 'src/owner/next-action.ts';
const executor = 'src/daemon/owner/io/executor.ts';
const placement = 'src/planner/placement.ts';

export const GROUPS: readonly SystemMutant[] = [
  {
    name: 'mount-before-fence',
    file: rules,
    find: 'if (!isEarly && !needs.every(',
    replace: "if (slot.class !== 'mount' && !isEarly && !needs.every(",
    also: [
      {
        file: rules,
        find: "if (usesDisks && !slots.disksAreOurs(slot)) return waitsFor('disks');",
        replace: 'void usesDisks;',
      },
    ],
    breaks: 'Phases of a failover: fence, then mount',
    scenario: 'mounts',
    within: 12,
  },
  {
    name: 'visible-without-a-lease',
    file: rules,
    find: "return lease === 'valid' && mayBeSeen;",
    replace: "return (lease === 'valid' || lease === 'awaited') && mayBeSeen;",
    breaks: 'Ownership and lease: nothing is visible without a lease',
    scenario: 'unheard owners',
    within: 6,
  },
  {
    name: 'repair-outlives-the-lease',
    file: run,
    find: "action.is('started', 'resuming', 'repairing')",
    replace: "action.is('started', 'resuming')",
    also: [
      {
        file: 'src/owner/run-slots.ts',
        find: "'prepared', 'suspended']",
        replace: "'prepared', 'suspended', 'repairing']",
      },
    ],
    breaks: 'Ownership and lease: an address is put back only under a lease',
    scenario: 'late links',
    within: 3,
  },
  {
    name: 'stopped-said-at-the-beginning',
    file: run,
    find: "        if (this.runs) this.enter({ phase: 'stopping', cause: null }, '');\n",
    replace: `        if (this.runs) {
          this.enter({ phase: 'stopping', cause: null }, '');
          this.report({ kind: 'stopped', clean: true });
        }
`,
    also: [
      {
        file: run,
        find: "else this.lose({ code: 'SUPERSEDED', detail: 'a newer epoch of the group exists' });",
        replace: '',
      },
    ],
    breaks: 'Ownership and lease: `stopped` is said when everything that can be seen is down',
    scenario: 'slow stops',
    within: 6,
  },
  {
    name: 'restart-without-asking-the-disk',
    file: run,
    find: '    this.proof.demand(this.slots.storage);\n',
    replace: '',
    breaks: 'P3: an application starts anew only on what is on the disk',
    scenario: 'applications',
    within: 4,
  },
  {
    name: 'epoch-not-compared',
    file: run,
    find: "else this.lose({ code: 'SUPERSEDED', detail: 'a newer epoch of the group exists' });",
    replace: '',
    also: [
      {
        file: 'src/lease/lease-ledger.ts',
        find: `    if (known.epoch !== epoch) return failure({ code: 'STALE_EPOCH', newestEpoch });
    if (known.owner !== from) return failure({ code: 'NOT_OWNER', newestEpoch });
`,
        replace: '    void [epoch, from];\n',
      },
      {
        file: executor,
        find: 'if (makes(verb) && epoch < newest) {',
        replace: 'if (epoch < 0 * newest) {',
      },
    ],
    breaks:
      'Ownership and lease: a newer epoch ends the older one, which gets no lease and starts nothing',
    scenario: 'epochs',
    within: 40,
  },
  {
    name: 'maintenance-starts-nothing',
    file: 'src/cluster/queries.ts',
    find: '  if (isUnwanted) return null;',
    replace: "  if (isUnwanted || state.mode === 'maintenance') return null;",
    breaks: 'failover, invariant 2: under maintenance a lost group fails over',
    scenario: 'maintained',
    within: 2,
  },
  {
    name: 'maintenance-moves-groups',
    file: 'src/cluster/apply/ownership.ts',
    find: "  if (inMaintenance(state, group)) return refuse('IN_MAINTENANCE', command.group);\n",
    replace: '',
    breaks: 'failover, invariant 2: under maintenance a running group stays',
    scenario: 'maintained',
    within: 4,
  },
  {
    name: 'hopeless-tries-without-end',
    file: placement,
    find: '  return lasting ?? null;',
    replace: '  return null;',
    breaks:
      'failover, invariant 6: a node is given up where only an operator can change the reason',
    scenario: 'hopeless starts',
    within: 2,
  },
  {
    name: 'acknowledged-before-it-is-durable',
    file: 'src/daemon/raft/raft-loop.ts',
    find: 'this.sendWhenDurable(ready.sendAfterPersist);',
    replace: "this[ready.persist === null ? 'sendWhenDurable' : 'send'](ready.sendAfterPersist);",
    breaks: 'Consensus: term, vote and entries are durable before what depends on them is sent',
    scenario: 'forgetful voters',
    within: 8,
  },
  {
    name: 'acknowledged-on-a-full-disk',
    file: 'src/daemon/raft/raft-loop.ts',
    find: 'if (newest === undefined) this.send(messages);',
    replace:
      "if (newest === undefined || this.logProblem === 'DATA_DISK_FULL') this.send(messages);",
    breaks:
      'Consensus: a node that cannot write its log acknowledges nothing and votes for no node',
    scenario: 'full voters',
    within: 8,
  },
  {
    name: 'claims-are-not-compared',
    file: 'src/cluster/apply/apply.ts',
    find: 'state.level < BASE_LEVEL',
    replace: 'state.level < Infinity',
    breaks: 'Claims, invariant 1: no command adds a conflict',
    scenario: 'rival groups',
    within: 2,
  },
];
