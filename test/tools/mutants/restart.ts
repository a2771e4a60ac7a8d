/** The rules of an orderly restart, and of the last resort when a stop fails. Unit tests hunt these. */
import type { Mutant } from './mutant.ts';

const run = 'src/resources/run/group-run.ts';
const kills = 'src/resources/run/kills.ts';
const unit = 'test/resources/run/restart.test.ts';
const story = 'test/daemon/slow-agent.test.ts';
const guardian = 'test/lease/guardian/slow-steps.test.ts';

export const RESTART: readonly Mutant[] = [
  {
    name: 'restart-kills',
    file: run,
    find: 'if (isStorage && isVisible(one)) one.forced = true;',
    replace: 'if (isVisible(one)) one.forced = true;',
    breaks: 'A restart in place is an orderly stop and a start.',
    caughtBy: { file: unit, test: 'stops the dependents first' },
  },
  {
    name: 'hang-counts-as-service',
    file: run,
    find: 'this.budget.endService(this.now - lastedMs);',
    replace: 'this.budget.endService(this.now);',
    breaks: 'An application that always hangs on its node moves.',
    caughtBy: { file: unit, test: 'hangs again soon after each start' },
  },
  {
    name: 'crash-counts-as-clean',
    file: run,
    find: "    slot.unclean ||= slot.class === 'application';\n",
    replace: '',
    breaks: 'An application that has failed leaves its data as a crash does.',
    caughtBy: { file: unit, test: 'counts as unclean' },
  },
  {
    name: 'proof-before-the-last-writer',
    file: run,
    find: "if (slot.proof === 'asked') slot.proof = 'given';",
    replace: "slot.proof = 'given';",
    breaks: 'P3: the storage is proven after all broken writers have ended.',
    caughtBy: { file: unit, test: 'proves the storage again' },
  },
  {
    name: 'kill-without-its-time',
    file: kills,
    find: 'now + slot.definition.stopTimeoutMs',
    replace: 'now',
    breaks: 'The machine resets only after a stop has had its full time.',
    caughtBy: { file: unit, test: 'share its whole stop timeout' },
  },
  {
    name: 'block-outlives-the-lease',
    file: run,
    find: 'if (blocker !== undefined) this.reset(',
    replace: 'if (blocker !== undefined && this.runs) this.reset(',
    breaks: 'P5: a machine that cannot stop an application resets when its lease is lost.',
    caughtBy: { file: unit, test: 'resets the machine when another node may start it' },
  },
  {
    name: 'leader-takes-a-blocked-group',
    file: 'src/planner/recovery.ts',
    find: '  if (blocked !== null) return blocked;\n',
    replace: '',
    breaks: "One group's trouble harms no other group.",
    caughtBy: { file: story, test: 'blocks a move beyond the stop budget' },
  },
  {
    name: 'repairs-flood-the-history',
    file: 'src/cluster/history.ts',
    find: 'own.slice(0, 1 - REPAIR_LIMIT)',
    replace: 'own.slice(0, 0 * REPAIR_LIMIT)',
    breaks: 'The history keeps only the newest repairs of a group.',
    caughtBy: { file: story, test: 'push no other line out' },
  },
  {
    name: 'watchdog-cuts-a-stop-short',
    file: 'src/lease/guardian/guardian.ts',
    find: 'downByMs: one.downByMs + ms',
    replace: 'downByMs: one.downByMs + 0 * ms',
    breaks: 'The watchdog resets the machine only after a stop command has had its full time.',
    caughtBy: { file: guardian, test: 'the watchdog is fed until its time is over' },
  },
];
