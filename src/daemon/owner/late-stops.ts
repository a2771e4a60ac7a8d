/**
 * Reports `stopped` for an epoch whose run could not: the machine has rebooted, a process died late, or the guardian's
 * proof was lost. The report spares this node a fence:
 *
 * - For a group on a volume, the leader would expel the node before the group can start again.
 * - For a group with a power fence, the next owner would switch this machine off.
 */
import type { GroupDefinition } from '../../cluster/definition.ts';
import { hasPowerFence } from '../../cluster/power-duty.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { GroupState } from '../../cluster/state.ts';
import { volumesUsedBy } from '../../cluster/volume-queries.ts';
import type { Epoch, GroupId, Millis } from '../../lib/ids.ts';
import { classOf, MANIFESTS } from '../../resources/manifests.ts';
import { Part } from '../context.ts';
import { type Effect, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type LateStopsEvent =
  | OfKind<NodeEvent, 'preflight-checked'>
  | OfKind<Effect, 'group-ended'>
  | { readonly kind: 'caught-up' };

export class LateStops extends Part<'config' | 'bootId' | 'replica' | 'groups' | 'preflight'> {
  /** Only a check that began later counts. So the run's own report, which knows more, comes first. */
  private readonly endedMs = new Map<GroupId, Millis>();

  step(event: LateStopsEvent, now: Millis): readonly Effect[] {
    const { state } = this.node.replica;
    // The next owner waits only for the old lease. That may end before the next preflight check.
    const groups =
      event.kind === 'caught-up'
        ? Object.values(state.groups)
        : [groupOf(state, event.group) ?? []];
    const fenced = groups
      .flat()
      .filter(({ definition }) => isOnVolume(definition) || hasPowerFence(definition));
    if (event.kind === 'group-ended' && fenced.length > 0) this.endedMs.set(event.group, now);
    return fenced.flatMap((group) => this.report(group, now));
  }

  private report(known: GroupState, now: Millis): readonly Effect[] {
    const { config, groups } = this.node;
    const { group } = known.definition;
    if (!groups.isCaughtUp || groups.owned(group) !== undefined) return [];
    const expectedEpoch = this.provenDown(known);
    if (expectedEpoch === null) return [];
    const guard = { group, expectedEpoch, node: config.node };
    const how = { clean: false, proof: 'owner', secret: null } as const;
    const command = { kind: 'stopped', ...guard, ...how } as const;
    return [report(command, now + config.timeouts.preflightIntervalMs)];
  }

  /** An epoch of this node that still waits for `stopped`, and is down; null: none. */
  private provenDown(group: GroupState): Epoch | null {
    const { config, bootId } = this.node;
    const isOwn = ({ node }: { readonly node: string }) => node === config.node;
    // A reboot is no proof here: the writes of the old mount may still be on their way.
    const open = isOnVolume(group.definition) ? group.unfinished.find(isOwn) : undefined;
    if (open !== undefined) return this.holdsNothing(group) ? open.epoch : null;
    const duty = group.powerDuties.find(isOwn);
    if (duty === undefined) return null;
    const hasRebooted = bootId !== '' && duty.bootId !== '' && duty.bootId !== bootId;
    return hasRebooted || this.holdsNothing(group) ? duty.epoch : null;
  }

  /** A check from before `caught-up` counts too, because only a run of this daemon can start something after it. */
  private holdsNothing({ definition: { group, resources }, revision }: GroupState): boolean {
    const [verdict] = this.node.preflight.verdicts([group]);
    if (!verdict?.eligible || verdict.revision !== revision) return false;
    if (verdict.atMs <= (this.endedMs.get(group) ?? -Infinity)) return false;
    // `stopped` also ends the wait for the lease. The preflight check of a real address proves that it is gone.
    return resources.every(
      (resource) => MANIFESTS.get(resource.type)?.provesStop ?? classOf(resource) !== 'application',
    );
  }
}

function isOnVolume(definition: GroupDefinition): boolean {
  return volumesUsedBy(definition).length > 0;
}
