/**
 * Mutants that break the rule "Slow is not dead" of src/README.md. `simulation/controls.suite.ts` uses them as
 * negative controls for the checkers of needless restarts, kills and moves, and for the checker of liveness.
 */
import type { Mutant } from './mutant.ts';

export const NEEDLESS_HARM: readonly Mutant[] = [
  {
    name: 'pause-of-the-array-expels',
    file: 'src/volume/plan.ts',
    find: ' && members.some(reachesDisk)',
    replace: '',
    breaks: 'A slow member is expelled only while another member reaches the disk.',
    caughtBy: {
      file: 'test/volume/plan.test.ts',
      test: 'whose disk is slow',
    },
  },
  {
    name: 'one-refusal-is-enough',
    file: 'src/resources/verdict.ts',
    find: 'failures + 1 < failureThreshold',
    replace: 'failures + 1 > failureThreshold',
    breaks: 'A suspicion counts only at the threshold.',
    caughtBy: {
      file: 'test/resources/verdict.test.ts',
      test: 'counts at the third refusal',
    },
  },
  {
    name: 'degraded-is-a-failure',
    file: 'src/resources/verdict.ts',
    find: 'if (DEGRADED.has(status))',
    replace:
      "if (DEGRADED.has(status) && code !== 'APPLICATION_DEGRADED' && code !== 'PROBE_CANNOT_RUN')",
    breaks: 'A probe that is not let in, or that cannot run, restarts nothing.',
    caughtBy: {
      file: 'test/tools/simulation/hiccups.wide.test.ts',
      test: 'only shows in `status`',
    },
  },
  {
    name: 'slow-disk-is-proof',
    file: 'src/resources/verdict.ts',
    find: "  'DISK_PATHS_LOST',\n",
    replace: "  'DISK_PATHS_LOST',\n  'DISK_SLOW',\n",
    breaks: 'A pause of the storage kills nothing.',
    caughtBy: {
      file: 'test/tools/simulation/hiccups.wide.test.ts',
      test: 'do no harm',
    },
  },
  {
    name: 'probes-count-in-a-stall',
    file: 'src/daemon/owner/io/watcher.ts',
    find: 'return hasStalled() || ',
    replace: 'return ',
    breaks: 'An application that waits for its storage is not broken.',
    caughtBy: {
      file: 'test/tools/simulation/hiccups.wide.test.ts',
      test: 'do no harm',
    },
  },
  {
    name: 'standby-need-not-stay-fit',
    file: 'src/planner/stall.ts',
    find: 'span.checkedMs - span.sinceMs',
    replace: 'span.checkedMs - stall.sinceMs',
    breaks: 'Nothing moves if a standby recovers from a common pause before the owner.',
    caughtBy: {
      file: 'test/daemon/stall.wide.test.ts',
      test: 'though the standbys recover first',
    },
  },
  {
    name: 'stall-is-not-told',
    file: 'src/daemon/owner/resource-report.ts',
    find: ', ...(waits && { stalled: cause })',
    replace: '',
    breaks: 'P6: a group leaves an owner that alone has lost its storage.',
    caughtBy: {
      file: 'test/daemon/stall.wide.test.ts',
      test: 'for the owner alone',
    },
  },
  {
    name: 'waiting-group-dies-after-two-leases',
    file: 'src/daemon/owner/lapse-rule.ts',
    find: "longestGrace: hasOwnDisk ? 'long' : 'short',",
    replace: "longestGrace: isDiskFenced ? 'long' : 'short',",
    breaks:
      'Only a successor kills a group that is frozen completely, also under `wait-for-lease`.',
    caughtBy: {
      file: 'test/tools/simulation/hiccups.wide.test.ts',
      test: 'waiting in blinks, seed 4',
    },
  },
  {
    name: 'frozen-action-is-not-silent',
    file: 'src/owner/action.ts',
    find: 'this.own.isHeldFrozen = true;',
    replace: '',
    breaks: 'A start or a stop that is frozen waits for the renewal.',
    caughtBy: {
      file: 'test/tools/simulation/hiccups.wide.test.ts',
      test: 'waiting in restarts',
    },
  },
  {
    name: 'restart-kills',
    file: 'src/owner/group-run.ts',
    find: 'if (!isVisible(slot) && isVisible(user)) user.action.force();',
    replace: 'if (isVisible(user)) user.action.force();',
    breaks: 'A restart in place is an orderly stop and a start.',
    caughtBy: {
      file: 'test/owner/restart.test.ts',
      test: 'stops the dependents first',
    },
  },
];
