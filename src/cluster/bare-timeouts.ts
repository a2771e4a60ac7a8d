/**
 * Finds timeouts that were meant as seconds. Releases below `UNIT_LEVEL` read `stop-timeout: 120` as 120 ms, and the
 * log holds only the number. Such a group serves well, until a stop kills its program or a start runs out of time.
 *
 * The values stay, because nobody knows what was meant. A group that was defined with units is not judged.
 */
import type { GroupId, Millis } from '../lib/ids.ts';
import type { GroupDefinition } from './definition.ts';
import { UNIT_LEVEL } from './level.ts';
import { policyOf } from './policy.ts';
import type { ClusterState, GroupState } from './state.ts';

type Timeout = {
  readonly key: 'start-timeout' | 'stop-timeout' | 'monitor-timeout' | 'disk-timeout';
  /** The resource, or the group itself. */
  readonly of: string;
  readonly ms: Millis;
};

/** Less than a second, or a few seconds that are a round number of minutes if read as seconds, such as 1800. */
function looksLikeSeconds(ms: Millis): boolean {
  return ms < 1_000 || (ms < 10_000 && ms % 600 === 0 && ms % 1_000 !== 0);
}

function doubtfulIn(definition: GroupDefinition): readonly Timeout[] {
  const all = definition.resources.flatMap((resource): Timeout[] => [
    { key: 'stop-timeout', of: resource.name, ms: resource.stopTimeoutMs },
    { key: 'start-timeout', of: resource.name, ms: resource.startTimeoutMs },
    { key: 'monitor-timeout', of: resource.name, ms: resource.monitorTimeoutMs },
  ]);
  all.push({ key: 'disk-timeout', of: definition.group, ms: policyOf(definition).diskTimeoutMs });
  return all.filter(({ ms }) => looksLikeSeconds(ms));
}

/** For the entry that raises the level to `UNIT_LEVEL`. */
export function withBareTimeoutsNoted(group: GroupState): GroupState {
  const definitions = [group.definition, ...(group.pending ? [group.pending.definition] : [])];
  return definitions.flatMap(doubtfulIn).length > 0 ? { ...group, hadBareTimeouts: true } : group;
}

/** For a new definition. After the correction, a short timeout can only have come with its unit. */
export function withBareTimeoutsCorrected(group: GroupState): GroupState {
  const { hadBareTimeouts, ...corrected } = group;
  return hadBareTimeouts && doubtfulIn(group.definition).length === 0 ? corrected : group;
}

function doubtful({ level }: ClusterState, group: GroupState): readonly Timeout[] {
  return level < UNIT_LEVEL || group.hadBareTimeouts ? doubtfulIn(group.definition) : [];
}

function describe(group: GroupId, [first]: readonly Timeout[]): string | null {
  if (first === undefined) return null;
  const { key, of, ms } = first;
  const place = of === group && key === 'disk-timeout' ? group : `${of} of ${group}`;
  return `${place} has a ${key} of only ${ms} ms; apply \`${key}: ${ms}s\` if you meant seconds`;
}

/** Names the first such timeout and the remedy. Null: the group has none. */
export function bareTimeoutIn(state: ClusterState, group: GroupState): string | null {
  return describe(group.definition.group, doubtful(state, group));
}

/** The same for those that a planned stop, or the start after it, would run into. */
export function bareTimeoutOfRestart(state: ClusterState, group: GroupState): string | null {
  const isMet = ({ key }: Timeout) => key === 'stop-timeout' || key === 'start-timeout';
  return describe(group.definition.group, doubtful(state, group).filter(isMet));
}
