/** Says why a node is not a member of a volume. The leader acts on the answer, and any node can print it. */
import { clashOf } from '../cluster/initiators.ts';
import { lookup, memberOf } from '../cluster/queries.ts';
import type { VolumeState } from '../cluster/state.ts';
import { allVolumes, membershipOf, unwantedOn } from '../cluster/volume-queries.ts';
import { isHeardBy, nodeView } from '../detector/view.ts';
import type { NodeId } from '../lib/ids.ts';
import type { PlannerInput } from '../planner/planner-input.ts';

type Question = Pick<PlannerInput, 'state' | 'view'>;
type Reason = { readonly code: string; readonly why: string };

/** Null: it is a member. */
export function whyNotMember(question: Question, volume: VolumeState, node: NodeId): Reason | null {
  if (membershipOf(volume, node) !== null) return null;
  return (
    objectionToJoin(question, volume, node) ?? {
      code: 'VOLUME_CHANGING',
      why: 'waits for its turn to join',
    }
  );
}

/** Null: the node may join as soon as no volume is changing. */
export function objectionToJoin(
  { state, view }: Question,
  volume: VolumeState,
  node: NodeId,
): Reason | null {
  const unwanted = unwantedOn(state, volume, node);
  if (unwanted !== null) return unwanted;
  if ([state.mode, volume.mode, memberOf(state, node)?.mode].includes('maintenance'))
    return { code: 'IN_MAINTENANCE', why: 'no node joins under maintenance' };
  const seen = nodeView(view, node);
  if (seen?.state !== 'alive') return { code: 'NODE_DEAD', why: 'not heard' };
  if (!isHeardBy(view, seen))
    return { code: 'DOES_NOT_HEAR_LEADER', why: `gets no heartbeat from ${view.self}` };
  const clash = clashOf(state, node);
  if (clash !== null) return { code: 'INITIATOR_CLASH', why: clash };
  const { interconnect } = volume.definition;
  const other = allVolumes(state).find(
    (candidate) =>
      candidate.members.length > 0 && candidate.definition.interconnect !== interconnect,
  );
  if (other !== undefined)
    return {
      code: 'INVALID_DEFINITION',
      why: `volume ${other.definition.volume} uses another interconnect`,
    };
  const offer = lookup(volume.offers, node);
  if (offer?.code) return { code: offer.code, why: offer.detail };
  if (offer?.incarnation === seen.incarnation) return null;
  return { code: 'PREFLIGHT_UNKNOWN', why: 'has not reported whether it can mount' };
}
