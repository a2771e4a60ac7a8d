/**
 * Reads the warnings of a standby that lacks something with which the owner serves: a locale, a library, a directory,
 * or the same local files. Such a node is the second choice in a failover, and no choice while the group still serves.
 */
import type { ClusterState, GroupState } from '../cluster/state.ts';
import type { Preflight } from '../detector/heartbeat.ts';
import { nodeView, preflightFor, type View } from '../detector/view.ts';
import type { NodeId } from '../lib/ids.ts';
import { STOPS_PLANNED_MOVES } from '../lib/standby-warnings.ts';
import { followersOf } from './neighbours.ts';

/** The code, and its detail if the node's verdict has that code. */
export function causeIn(told: Preflight | null, code: string): string {
  return told?.code === code && told.detail ? `${code} (${told.detail})` : code;
}

export function lacksNeed(view: View, group: GroupState, node: NodeId): boolean {
  const told = preflightFor(nodeView(view, node), group.definition.group);
  return STOPS_PLANNED_MOVES.includes(told?.code ?? null);
}

/** The groups that run `with` this one count too, because they would have to follow. Null: the node lacks nothing. */
export function lackForMove(
  state: ClusterState,
  view: View,
  group: GroupState,
  node: NodeId,
): { readonly code: string; readonly why: string } | null {
  const followers = followersOf(state, group.definition.group).filter(
    ({ owner, phase }) => owner === group.owner && phase === 'serving',
  );
  const lacks = [group, ...followers].flatMap((tied) => {
    const { group: name } = tied.definition;
    const told = preflightFor(nodeView(view, node), name);
    const code = told?.code ?? null;
    if (code === null || !STOPS_PLANNED_MOVES.includes(code)) return [];
    const cause = causeIn(told, code);
    return { code, why: tied === group ? cause : `${name} could not follow: ${cause}` };
  });
  return lacks.find(({ code }) => code !== 'FILES_NEWER') ?? lacks[0] ?? null;
}
