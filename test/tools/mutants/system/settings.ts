/** Changes to a running cluster: new timeouts, and a new machine in a member's place. */
import type { SystemMutant } from './system-mutant.ts';

export const SETTINGS: readonly SystemMutant[] = [
  {
    name: 'ledger-keeps-the-first-lease',
    file: 'src/lease/lease-ledger.ts',
    find: '{ ...this.options, ...longest }',
    replace: '{ ...longest, ...this.options }',
    breaks: 'Changing the timeouts: a new owner waits for the longest lease',
    scenario: 'timeouts',
    within: 24,
  },
  {
    name: 'longest-lease-falls-at-once',
    file: 'src/daemon/planner/timeouts-changer.ts',
    find: 'this.used.sinceMs + ledger.longestLeaseMs',
    replace: 'this.used.sinceMs + ledger.longestLeaseMs / 1_000',
    breaks: 'Changing the timeouts: the longest lease falls only when the long leases are over',
    scenario: 'timeouts',
    within: 24,
  },
  {
    name: 'ledger-counts-the-lease-in-force',
    file: 'src/daemon/lease/lease-granter.ts',
    find: 'this.ledger.limit({ leaseMs,',
    replace: 'this.ledger.limit({ leaseMs: Math.min(leaseMs, config.timeouts.leaseMs),',
    breaks: 'Changing the timeouts: a long lease counts after the lease got shorter',
    scenario: 'timeouts',
    within: 24,
  },
  {
    name: 'replacement-votes-at-once',
    file: 'src/daemon/driver.ts',
    find: 'abstains: this.members.isNewcomer',
    replace: 'abstains: false',
    breaks: 'Replacing a member: the new machine does not campaign before its admission',
    scenario: 'replacements',
    within: 24,
  },
  {
    name: 'unknown-leader-stays',
    file: 'src/daemon/witness/leader-placement.ts',
    find: 'to === this.look.to',
    replace: "to === ''",
    breaks: 'A member that missed the admission of the leader gets the log from another one',
    scenario: 'replacements',
    within: 8,
  },
];
