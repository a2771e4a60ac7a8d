/** Mutants of the rule "slow is not dead": what counts as broken, and when a stalled group moves. */
import type { Mutant } from './mutant.ts';

const patience = 'src/resources/verdict.ts';
const watcher = 'src/daemon/adapters/watcher.ts';
const ages = 'src/planner/group-ages.ts';
const judged = 'test/resources/verdict.test.ts';
const watched = 'test/daemon/adapters/watcher.test.ts';
const story = 'test/daemon/stall.test.ts';
const golden = { file: 'test/tools/golden/failover/golden.test.ts', test: 'stalls' };

export const PATIENCE: readonly Mutant[] = [
  {
    name: 'relayed-owner-hides-its-stall',
    file: 'src/daemon/peers/detection.ts',
    find: 'stalled.slice(0, MOST_STALLED)',
    replace: 'stalled.slice(MOST_STALLED)',
    breaks: 'P6: the leader learns of a stall also through a third node.',
    caughtBy: { file: story, test: 'only through a third node' },
  },
  {
    name: 'one-refusal-is-enough',
    file: patience,
    find: 'failures + 1 < failureThreshold',
    replace: 'failures + 1 > failureThreshold',
    breaks: 'A suspicion counts only at the threshold.',
    caughtBy: { file: judged, test: 'counts at the third refusal' },
  },
  {
    name: 'degraded-is-a-failure',
    file: patience,
    find: 'if (DEGRADED.has(status))',
    replace:
      "if (DEGRADED.has(status) && code !== 'APPLICATION_DEGRADED' && code !== 'PROBE_CANNOT_RUN')",
    breaks: 'A probe that is not let in, or that cannot run, restarts nothing.',
    caughtBy: { file: 'test/tools/simulation/hiccups.test.ts', test: 'only shows in `status`' },
  },
  {
    name: 'silent-storage-is-broken',
    file: patience,
    find: ' || (isStorage(definition) && SILENCE.has(code))',
    replace: '',
    breaks: 'The owner never acts on the silence of its storage.',
    caughtBy: { file: judged, test: 'is stalled, and never broken' },
  },
  {
    name: 'slow-disk-is-proof',
    file: patience,
    find: "  'DISK_PATHS_LOST',\n",
    replace: "  'DISK_PATHS_LOST',\n  'DISK_SLOW',\n",
    breaks: 'A pause of the storage kills nothing.',
    caughtBy: { file: 'test/tools/simulation/hiccups.test.ts', test: 'do no harm' },
  },
  {
    name: 'tries-in-a-hurry',
    file: watcher,
    find: 'Math.max(monitorTimeoutMs, BETWEEN_TRIES_MS) - spentMs',
    replace: 'monitorIntervalMs',
    breaks: 'A suspicion must last.',
    caughtBy: { file: watched, test: 'may last' },
  },
  {
    name: 'storage-is-not-asked',
    file: watcher,
    find: '    if (!hasStalled()) await Promise.all(storage.map(askSoon));\n',
    replace: '',
    breaks: 'A failed probe counts only after the storage has answered.',
    caughtBy: { file: watched, test: 'notices it first' },
  },
  {
    name: 'probes-count-in-a-stall',
    file: watcher,
    find: 'return hasStalled() || ',
    replace: 'return ',
    breaks: 'An application that waits for its storage is not broken.',
    caughtBy: { file: 'test/tools/simulation/hiccups.test.ts', test: 'do no harm' },
  },
  {
    name: 'no-time-to-catch-up',
    file: watcher,
    find: 'one.stalledUntilMs + CATCH_UP_MS',
    replace: 'one.stalledUntilMs',
    breaks: 'An application gets time to catch up after a stall.',
    caughtBy: { file: watched, test: 'while the application catches up' },
  },
  {
    name: 'preflight-from-before-the-stall',
    file: ages,
    find: ' || now - told.ageMs < sinceMs',
    replace: '',
    breaks: 'Only checks that began during a stall show that a move helps.',
    caughtBy: golden,
  },
  {
    name: 'standby-need-not-stay-fit',
    file: 'src/planner/stall.ts',
    find: 'span.checkedMs - span.sinceMs',
    replace: 'span.checkedMs - stall.sinceMs',
    breaks: 'Nothing moves if a standby recovers from a common pause before the owner.',
    caughtBy: { file: story, test: 'though the standbys recover first' },
  },
  {
    name: 'no-check-after-the-timeout',
    file: 'src/planner/stall.ts',
    find: 'span.checkedMs - span.sinceMs',
    replace: 'input.now - span.sinceMs',
    breaks: 'A node whose check hangs has not stayed eligible.',
    caughtBy: golden,
  },
  {
    name: 'stall-is-not-told',
    file: 'src/daemon/owner/resource-report.ts',
    find: ', ...(waits && { stalled: cause })',
    replace: '',
    breaks: 'P6: a group leaves an owner that alone has lost its storage.',
    caughtBy: { file: story, test: 'for the owner alone' },
  },
  {
    name: 'slow-takeover-is-no-stall',
    file: 'src/daemon/owner/resource-report.ts',
    find: "type === 'disk' &&",
    replace: "type === '' &&",
    breaks: 'P6: a group leaves a new owner that alone has lost its storage.',
    caughtBy: { file: 'test/tools/simulation/hiccups.test.ts', test: 'gives way after' },
  },
  {
    name: 'volume-is-never-slow',
    file: 'src/resources/types/volume/agent.ts',
    find: 'memberships.isSlow(volume)',
    replace: "memberships.isSlow('')",
    breaks: 'A pause of the storage kills no application on a volume.',
    caughtBy: { file: story, test: 'for all members of a volume' },
  },
];
