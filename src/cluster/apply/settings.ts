/** Commands that change the settings of a running cluster: its timeouts and its interconnects. */

import { durationText } from '../../lib/duration.ts';
import type { CommandOf } from '../command.ts';
import { isName, NAME_RULE } from '../name.ts';
import { lookup, memberOf, membersInOrder } from '../queries.ts';
import type { ClusterState } from '../state.ts';
import { beginChange, nextStep, objectionTo } from '../timing.ts';
import { ROUTED_LEVEL } from '../upgrade/levels.ts';
import { allVolumes } from '../volume-queries.ts';
import { accept, type Rule, refuse, withMember, without } from './result.ts';

const CHANGED_MEANWHILE = refuse('REVISION_MISMATCH', 'the timeouts have changed meanwhile');

export const setTimeouts: Rule<'set-timeouts'> = (state, command) => {
  const { timing } = state;
  const { wanted, by } = command;
  if (timing === null) return refuse('NO_CLUSTER', 'the cluster was created without timeouts');
  const objection = objectionTo(wanted);
  if (objection !== null) return refuse('TIMEOUTS_INVALID', objection.detail);
  const { detectionMs, leaseMs } = wanted;
  const detail = `detection ${durationText(detectionMs)}, lease ${durationText(leaseMs)}, by ${by}`;
  return accept({ ...state, timing: beginChange(timing, wanted) }, { event: 'timeouts', detail });
};

export const returned: Rule<'returned'> = (state, { node, silentMs }) => {
  if (!memberOf(state, node)) return refuse('UNKNOWN_NODE', node);
  return accept(state, { event: 'returned', node, silentMs });
};

export const advanceTimeouts: Rule<'advance-timeouts'> = (state, command) => {
  if (state.timing?.revision !== command.expectedRevision) return CHANGED_MEANWHILE;
  const timing = nextStep(state.timing);
  return accept(timing === null ? state : { ...state, timing });
};

export const setInterconnect: Rule<'set-interconnect'> = (state, command) => {
  const { interconnect: over, addresses: moved, by } = command;
  if (!isName(over)) return refuse('INVALID_DEFINITION', `interconnect ${over}: ${NAME_RULE}`);
  const unknownPeer = Object.keys(moved ?? {}).find((node) => memberOf(state, node) === null);
  if (unknownPeer !== undefined) return refuse('UNKNOWN_NODE', `node ${unknownPeer}`);
  const needed = whyLocksNeed(state, command);
  if (needed !== null) return refuse('VOLUME_NEEDS_INTERCONNECT', needed);
  const fewest = state.level < ROUTED_LEVEL ? 2 : 1;
  let after = state;
  for (const member of membersInOrder(state)) {
    const { node, addresses: before } = member.member;
    const address = moved && (lookup(moved, node) ?? lookup(before, over));
    if (moved !== null && address === null) {
      return refuse('ADDRESS_INVALID', `${node} needs an address on the new interconnect ${over}`);
    }
    const addresses = address === null ? without(before, over) : { ...before, [over]: address };
    if (Object.keys(addresses).length < fewest) {
      return refuse('TOO_FEW_INTERCONNECTS', `add another interconnect before you remove ${over}`);
    }
    after = withMember(after, { ...member, member: { ...member.member, addresses } });
  }
  const all = membersInOrder(after).flatMap(({ member }) => Object.values(member.addresses));
  const twice = all.find((address, at) => all.indexOf(address) < at);
  if (twice !== undefined) return refuse('DUPLICATE_ADDRESS', `${twice} would be used twice`);
  const what =
    moved === null ? ['removed'] : Object.entries(moved).map((pair) => pair.join(' at '));
  return accept(after, { event: 'interconnect', detail: `${over}: ${what.join(', ')}, by ${by}` });
};

/** The kernel keeps the address of a member until that member has unmounted. */
function whyLocksNeed(
  state: ClusterState,
  { interconnect, addresses }: CommandOf<'set-interconnect'>,
): string | null {
  for (const { definition, members } of allVolumes(state)) {
    if (definition.interconnect !== interconnect) continue;
    const carries = `${interconnect} carries the locks of volume ${definition.volume}`;
    if (addresses === null) return carries;
    const moved = members.find(({ node }) => lookup(addresses, node) !== null);
    if (moved !== undefined) return `${carries}, which ${moved.node} has mounted`;
  }
  return null;
}
