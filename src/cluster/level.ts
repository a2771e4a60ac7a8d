/**
 * The feature level says which commands every member can apply. It lets releases be mixed during an
 * upgrade. The level is committed, and the leader raises it when every member has announced the higher one.
 *
 * A release that adds a command raises `FEATURE_LEVEL` and lists the command in `SINCE_LEVEL`. A release
 * that changes what a command does keeps the old result while `state.level` is lower.
 */
import type { Command } from './command.ts';
import type { GroupDefinition } from './definition.ts';

export const FIRST_LEVEL = 1;

/** The highest level that this release knows. */
export const FEATURE_LEVEL = 3;

/** From this level on, `online` only sets the mode. Below it, `online` also declares its subject repaired. */
export const PLAIN_ONLINE_LEVEL = 3;
/** Below this level, a member may abort the connection that brings a question (`mesh/question.ts`). */
export const QUESTION_LEVEL = 3;

const SINCE_LEVEL: Partial<Record<Command['kind'], number>> = {
  'set-up-to': 2,
  repair: 2,
  'inherit-initiators': 3,
  booted: 3,
};

/** The level that a release must know to apply the command. */
export function levelNeeded(command: Command): number {
  if (command.kind === 'define-group') return levelOf(command.definition);
  if (command.kind === 'reboot' && command.step === 'cancelled') return 3;
  if (command.kind === 'forget-failures' && command.subject.kind === 'late-writes') return 3;
  if (command.kind !== 'set-level') return SINCE_LEVEL[command.kind] ?? FIRST_LEVEL;
  return Math.max(FIRST_LEVEL, Math.min(command.level, FEATURE_LEVEL));
}

/** An older daemon ends at an entry with an unknown field. Its agents refuse an unknown parameter. */
function levelOf({ policy, resources }: GroupDefinition): number {
  const hasNewKey = resources.some(
    ({ type, parameters, failureThreshold }) =>
      failureThreshold !== undefined || (type === 'floating-ip' && 'ports' in parameters),
  );
  return hasNewKey || policy?.diskTimeoutMs !== undefined ? 2 : FIRST_LEVEL;
}

/** Whether the command must wait until the level has been raised. */
export function isTooNew(state: { readonly level: number }, command: Command): boolean {
  return command.kind !== 'set-level' && levelNeeded(command) > state.level;
}
