/** Answers to operators that are not true. */
import type { SystemMutant } from './system-mutant.ts';

export const ANSWERS: readonly SystemMutant[] = [
  {
    name: 'why-overlooks-a-standby',
    file: 'src/operator/explain/why.ts',
    find: '(code === null ? node : [])',
    replace: "(code === null || code === 'NODE_STANDBY' ? node : [])",
    breaks: 'P8: `why` offers only a node that the planner accepts',
    scenario: 'tempting answers',
    within: 4,
  },
  {
    name: 'restart-counts-as-served',
    file: 'src/operator/status/why-not-served.ts',
    find: "line.event === 'repair' && line.epoch === epoch",
    replace: "line.event === 'repair' && line.epoch > epoch",
    breaks: 'P8: a group is not served while its application restarts',
    scenario: 'tempting answers',
    within: 4,
  },
  {
    name: 'phase-counts-as-served',
    file: 'src/operator/status/group-status.ts',
    find: "noQuorum === '' && isServed(facts, group)",
    replace: "group.phase === 'serving' || isServed(facts, group)",
    breaks: 'P8: the committed phase does not prove that a group is served',
    scenario: 'tempting answers',
    within: 4,
  },
  {
    name: 'plan-overlooks-the-death',
    file: 'src/operator/what-if/scenarios.ts',
    find: 'withNode(view, what.node, gone)',
    replace: "withNode(view, '', gone)",
    breaks: 'P8: `plan` predicts what the planner then does',
    scenario: 'tempting answers',
    within: 4,
  },
];
