/** The checks that tell whether a service would work on a node. */
import type { Mutant } from './mutant.ts';

const cluster = 'test/daemon/warnings.test.ts';
const rules = 'test/linux/network/firewall-rules.test.ts';

export const READINESS: readonly Mutant[] = [
  {
    name: 'guess-makes-ineligible',
    file: 'src/daemon/adapters/preflight-probe.ts',
    find: 'lacks.find(({ isCertain }) => isCertain)',
    replace: 'lacks.at(0)',
    breaks: 'P6: a lack that is only likely makes no node ineligible.',
    caughtBy: {
      file: 'test/resources/prerequisites/prerequisites.test.ts',
      test: 'is only a warning',
    },
  },
  {
    name: 'other-group-brings-nothing',
    file: 'src/resources/prerequisites/survey.ts',
    find: 'const all = [...resources, ...beside];',
    replace: 'const all = resources;',
    breaks: 'A program on the mount of a group that comes first is not missing.',
    caughtBy: {
      file: 'test/resources/prerequisites/survey.test.ts',
      test: 'may come with a group',
    },
  },
  {
    name: 'warning-does-not-rank',
    file: 'src/planner/placement.ts',
    find: 'candidate.node) === null ? 0 : 1,',
    replace: 'candidate.node) === null ? 0 : 0,',
    breaks: 'A node with a warning ranks behind its equals.',
    caughtBy: { file: cluster, test: 'is named, and passed over' },
  },
  {
    name: 'firewall-ignores-the-parent',
    file: 'src/linux/network/firewall-rules.ts',
    find: 'endsOn(parent)',
    replace: 'endsOn(ANY_CLIENT)',
    breaks: 'A firewall that admits clients only on the parent device is named.',
    caughtBy: { file: rules, test: 'a rule for the parent' },
  },
  {
    name: 'unknown-client-never-matches',
    file: 'src/linux/network/firewall-rules.ts',
    find: "if (found === null) return 'unlikely';",
    replace: "if (found === null) return 'no';",
    breaks: 'A rule that asks for an unknown fact may admit the client.',
    caughtBy: { file: rules, test: 'only if no client can pass' },
  },
  {
    name: 'repair-gives-up',
    file: 'src/resources/link-grace.ts',
    find: '(isLate && action.isCutOff?.() === true)',
    replace: 'isLate',
    breaks: 'An owner that hears the other nodes waits for its link, and kills nothing.',
    caughtBy: { file: 'test/resources/link-grace.test.ts', test: 'outlasts a lost link' },
  },
  {
    name: 'lost-link-is-no-stall',
    file: 'src/daemon/owner/resource-report.ts',
    find: 'lacksLink || stalled',
    replace: 'stalled',
    breaks: 'P6: a group leaves an owner that alone has lost its link.',
    caughtBy: {
      file: 'test/daemon/stall.test.ts',
      test: 'of the owner alone moves the group in order',
    },
  },
  {
    name: 'loopback-name-accepted',
    file: 'src/linux/network/own-name.ts',
    find: '.every(isLoopback)',
    replace: '.some(isLoopback)',
    breaks: 'A name that leads to loopback is refused if a peer is elsewhere.',
    caughtBy: { file: 'test/linux/network/own-name.test.ts', test: 'refuses localhost' },
  },
];
