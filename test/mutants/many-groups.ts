/** The rules that let an event cost no work for other groups: the common lease's list, news, and the focus. */
import type { Mutant } from './mutant.ts';

const owner = 'test/node/owner/common-lease.test.ts';
const guardian = 'test/guardian/common-guard.test.ts';
const leader = 'test/node/leader/lease-granter.test.ts';
const focus = 'test/node/leader/focus.test.ts';

export const MANY_GROUPS: readonly Mutant[] = [
  {
    name: 'joining-lengthens-a-lease',
    file: 'src/lease/owner-lease.ts',
    find: ' || follower.serveUntilMs < this.serveUntilMs',
    replace: '',
    breaks: 'No earlier grant of a common lease covers a group that joins it.',
    caughtBy: { file: owner, test: 'gains no grant' },
  },
  {
    name: 'joining-during-a-request',
    file: 'src/lease/owner-lease.ts',
    find: '!this.mayFollow(now) || ',
    replace: '',
    breaks: 'No earlier request of a common lease covers a group that joins it.',
    caughtBy: { file: owner, test: 'gains no grant' },
  },
  {
    name: 'change-of-an-unknown-list',
    file: 'src/lease/lease-ledger.ts',
    find: '{ ...id, number: since }',
    replace: '{ ...id, number: Math.min(since, 0) }',
    breaks: 'The leader grants no common lease after it has missed a change of the list.',
    caughtBy: { file: leader, test: 'has missed a change' },
  },
  {
    name: 'leaving-silences-a-group',
    file: 'src/guardian/guardian.ts',
    find: '    await this.#openFilter([arm], reasons);\n    if (reasons.size > 0)',
    replace: '    if (reasons.size > 0)',
    breaks: 'A group that leaves a common lease answers until its deadline.',
    caughtBy: { file: guardian, test: 'lets one group leave' },
  },
  {
    name: 'left-group-stays-open',
    file: 'src/guardian/common-guard.ts',
    find: 'this.#addresses.delete(address);',
    replace: '',
    breaks: 'A common renewal opens no address of a group that has left.',
    caughtBy: { file: guardian, test: 'lets one group leave' },
  },
  {
    name: 'older-round-replaces-news',
    file: 'src/failure-detection/group-status.ts',
    find: 'Math.max(REPEAT_BEATS, this.of - this.at)',
    replace: 'REPEAT_BEATS',
    breaks: 'What a peer knows about a group never goes back in time.',
    caughtBy: { file: 'test/failure-detection/group-status.test.ts', test: 'outlasts' },
  },
  {
    name: 'focus-without-ties',
    file: 'src/failover/focus.ts',
    find: 'withTiedGroups(state, group))',
    replace: 'withTiedGroups(state, group).slice(0, 1))',
    breaks: 'A plan covers each group that is tied to one of its groups.',
    caughtBy: { file: focus, test: 'decides as the plan for all groups does' },
  },
  {
    name: 'focus-forgets-waiting-groups',
    file: 'src/failover/focus.ts',
    find: '(waitsForCommand(wait) ? [] : wait.group)',
    replace: '(waitsForCommand(wait) ? wait.group : [])',
    breaks: 'A plan covers each group that is not at rest.',
    caughtBy: { file: focus, test: 'waits for a time' },
  },
  {
    name: 'focus-ignores-reports',
    file: 'src/node/driver.ts',
    find: 'groups: effect.groups }',
    replace: 'groups: [effect.node] }',
    breaks: 'A plan covers each group about which a peer says something new.',
    caughtBy: { file: focus, test: 'its owner reports a change' },
  },
  {
    name: 'no-regular-whole-plan',
    file: 'src/failover/focus.ts',
    find: 'this.wholeAtMs = nextWholePlanMs(input);',
    replace: 'this.wholeAtMs = nextWholePlanMs(input) + 60_000;',
    breaks: 'A whole plan comes at regular times.',
    caughtBy: { file: focus, test: 'passing of time' },
  },
];
