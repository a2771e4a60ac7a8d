/** The rules that let an event cost no work for other groups: news and the focus. */
import type { Mutant } from './mutant.ts';

const focus = 'test/daemon/leader/focus.test.ts';

export const MANY_GROUPS: readonly Mutant[] = [
  {
    name: 'older-round-replaces-news',
    file: 'src/detector/group-status.ts',
    find: 'Math.max(REPEAT_BEATS, this.of - this.at)',
    replace: 'REPEAT_BEATS',
    breaks: 'What a peer knows about a group never goes back in time.',
    caughtBy: { file: 'test/detector/group-status.test.ts', test: 'outlasts' },
  },
  {
    name: 'focus-without-ties',
    file: 'src/planner/focus.ts',
    find: 'withTiedGroups(state, group))',
    replace: 'withTiedGroups(state, group).slice(0, 1))',
    breaks: 'A plan covers each group that is tied to one of its groups.',
    caughtBy: { file: focus, test: 'decides as the plan for all groups does' },
  },
  {
    name: 'focus-forgets-waiting-groups',
    file: 'src/planner/focus.ts',
    find: '(waitsForCommand(wait) ? [] : wait.group)',
    replace: '(waitsForCommand(wait) ? wait.group : [])',
    breaks: 'A plan covers each group that is not at rest.',
    caughtBy: { file: focus, test: 'waits for a time' },
  },
  {
    name: 'focus-ignores-reports',
    file: 'src/daemon/driver.ts',
    find: 'groups: effect.groups }',
    replace: 'groups: [effect.node] }',
    breaks: 'A plan covers each group about which a peer says something new.',
    caughtBy: { file: focus, test: 'its owner reports a change' },
  },
  {
    name: 'no-regular-whole-plan',
    file: 'src/planner/focus.ts',
    find: 'this.wholeAtMs = nextWholePlanMs(input);',
    replace: 'this.wholeAtMs = nextWholePlanMs(input) + 60_000;',
    breaks: 'A whole plan comes at regular times.',
    caughtBy: { file: focus, test: 'passing of time' },
  },
];
