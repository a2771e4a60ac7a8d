/** The defences against members that are faulty or have lost writes. */
import type { SystemMutant } from './system-mutant.ts';

export const MEMBERS: readonly SystemMutant[] = [
  {
    name: 'lost-writes-go-unnoticed',
    file: 'src/daemon/members/rollback-guard.ts',
    find: 'own !== undefined && this.provesLoss(own)',
    replace: 'own !== undefined && this.provesLoss(own) && own.term < 0',
    breaks: 'Faulty members: a daemon that is shown a watermark beyond its log ends',
    scenario: 'rollbacks',
    within: 4,
  },
  {
    name: 'raft-before-the-first-watermarks',
    file: 'src/daemon/members/rollback-guard.ts',
    find: "return this.state === 'checked' &&",
    replace: "return this.state !== 'condemned' &&",
    also: [
      {
        file: 'src/daemon/driver.ts',
        find: '.filter((output) => guard?.permits(output) ?? true)',
        replace: '',
      },
    ],
    breaks: 'Faulty members: a daemon takes no part in Raft before a peer has shown its watermarks',
    scenario: 'rollbacks',
    within: 4,
  },
  {
    name: 'any-term-is-believed',
    file: 'src/raft/receiving.ts',
    find: 'if (!isWithinReach(state, message.term)) return;',
    replace: 'isWithinReach(state, message.term);',
    breaks: 'Faulty members: one message cannot use up all terms',
    scenario: 'faulty members',
    within: 4,
  },
  {
    name: 'unreadable-data-is-logged',
    file: 'src/daemon/driver.ts',
    find: 'this.tell(event, this.entryCheck,',
    replace: 'this.tell(event, this.raft,',
    breaks: 'Faulty members: a node accepts only entries and snapshots that it can read',
    scenario: 'faulty members',
    within: 4,
  },
];
