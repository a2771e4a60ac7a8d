/**
 * Decides which peers the mesh lets in (P7). The committed members always count. While the replica is
 * behind, three more kinds count:
 *
 * - A node of Raft's configuration that an entry of the local log admits. A restarted daemon needs its
 *   vote to learn that the entry is committed.
 * - A node of Raft's configuration that the configuration file lists. The first leader commits that list
 *   one member at a time.
 * - Every node of that list, until this node finds itself among the members.
 *
 * A removed key never counts. An invited node replays the cluster's past, with keys and addresses that are
 * older than those in its file. So the file wins until the node has its own admission.
 */

import type { Member } from '../../cluster/definition.ts';
import { memberOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import { membersOf } from '../../raft/configuration.ts';
import type { Configuration, Entry } from '../../raft/types.ts';
import type { DriverConfig } from '../context.ts';
import { commandsIn } from '../raft/replica.ts';

export type AdmissionQuestion = {
  readonly self: NodeId;
  readonly state: ClusterState;
  /** Raft's configuration in force. */
  readonly configuration: Configuration;
  readonly bootstrap: readonly Member[];
  /** From `admissionsIn` the log that this daemon found. */
  readonly logged: readonly Member[];
  readonly isNewcomer?: boolean;
};

export function admitted(question: AdmissionQuestion): readonly Member[] {
  const { self, state, configuration, bootstrap, logged } = question;
  const committed = Object.values(state.members).map(({ member }) => member);
  if (question.isNewcomer) {
    return [
      ...bootstrap,
      ...committed.filter((member) => !bootstrap.some(({ node }) => node === member.node)),
    ];
  }
  const counted = membersOf(configuration);
  const young = !state.usedNames.includes(self);
  const unknown = ({ node, peerId }: Member): boolean =>
    memberOf(state, node) === null && !isRemovedKey(state, peerId);
  const vouched = logged.filter((member) => unknown(member) && counted.includes(member.node));
  const listed = bootstrap.filter(
    (member) =>
      unknown(member) &&
      (counted.includes(member.node) || (young && !state.usedNames.includes(member.node))) &&
      !vouched.some(({ node }) => node === member.node),
  );
  return [...committed, ...vouched, ...listed];
}

/** Whether this node was invited, and neither its replica nor its log has its admission. */
export function isNewcomer(
  { invited, members, node }: DriverConfig,
  state: ClusterState,
  logged: readonly Member[],
): boolean {
  if (invited !== true) return false;
  const peerId = members.find((member) => member.node === node)?.peerId ?? '';
  if (logged.some((member) => member.peerId === peerId)) return false;
  return memberOf(state, node)?.member.peerId !== peerId && !isRemovedKey(state, peerId);
}

function isRemovedKey({ removed }: ClusterState, peerId: string): boolean {
  return removed.some((former) => former.peerId === peerId);
}

/** The members that these entries admit, committed or not. The last entry for a name wins. */
export function admissionsIn(entries: readonly Entry[]): readonly Member[] {
  const byName = new Map<NodeId, Member>();
  for (const command of commandsIn(entries)) {
    if (command.kind === 'admit-member') byName.set(command.member.node, command.member);
  }
  return [...byName.values()];
}
