/** Who owns what, as it is committed: src/cluster. */
import type { SystemMutant } from './system-mutant.ts';

const ownership = 'src/cluster/apply/ownership.ts';

export const OWNERSHIP: readonly SystemMutant[] = [
  {
    name: 'epochs-counted-by-group',
    file: ownership,
    find: 'const epoch = state.lastEpoch + 1;',
    replace: 'const epoch = group.epoch + 1;',
    breaks: 'P1: an epoch is given out once in the whole cluster',
    scenario: 'owners',
    within: 2,
  },
  {
    name: 'unfinished-epochs-forgotten-by-an-assignment',
    file: ownership,
    find: '= leaseRemainderMs === 0 ? [] : group.unfinished;',
    replace: '= leaseRemainderMs >= 0 ? [] : group.unfinished;',
    breaks:
      'Ownership and lease: the remainder counts every unfinished epoch, not only the last one',
    scenario: 'starts',
    within: 6,
  },
  {
    name: 'initiator-names-not-compared',
    file: 'src/cluster/initiators.ts',
    find: 'hasDisk ? clashOf(state, node) : null',
    replace: 'hasDisk ? null : clashOf(state, node)',
    breaks: 'P2: two members with one name at the storage get no disk',
    scenario: 'twins',
    within: 2,
  },
  {
    name: 'history-without-evidence',
    file: ownership,
    find: 'node, from, reason, evidence, timings })',
    replace: 'node, from, reason, timings })',
    breaks: 'Phases of a failover: the history says why each group is where it is',
    scenario: 'owners',
    within: 2,
  },
];
