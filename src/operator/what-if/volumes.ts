/** Volumes in a prediction: the members that live do as they are told, and each recovery succeeds. */
import { apply } from '../../cluster/apply/apply.ts';
import type { Command, MemberReport } from '../../cluster/command.ts';
import type { ClusterState, VolumeMember, VolumeState } from '../../cluster/state.ts';
import { allVolumes, membershipOf, volumeOf } from '../../cluster/volume-queries.ts';
import type { View } from '../../detector/view.ts';
import { mapValues } from '../../lib/map.ts';
import type { Waiting } from '../../planner/planner.ts';
import type { PlannerInput } from '../../planner/planner-input.ts';
import { planVolumes } from '../../volume/plan.ts';
import { causeText } from './scenarios.ts';

/** A node that dies has lost its whole machine, so the leader does not wait for a new daemon. */
export function volumeCommands(
  input: PlannerInput,
  waiting: readonly Waiting[],
): readonly Command[] {
  const nodes = mapValues(input.view.nodes, (seen) => ({ ...seen, proofOfDeath: false }));
  const view = { ...input.view, nodes };
  const ledger = { shortWaitOfMs: () => 0, longestLeaseMs: 0 };
  return planVolumes({ ...input, view, ledger, waiting, since: new Map() }).proposals.map(
    ({ command }) => command,
  );
}

export function withMembersObeying(start: ClusterState, view: View): ClusterState {
  let state = start;
  for (const volumeState of allVolumes(start)) {
    const { volume } = volumeState.definition;
    for (const member of volumeState.members.filter(
      ({ node }) => view.nodes[node]?.state === 'alive',
    )) {
      for (const report of reportsOf(volumeState, member))
        state = apply(state, 0, {
          kind: 'member-report',
          volume,
          epoch: member.epoch,
          report,
        }).state;
    }
  }
  return state;
}

function reportsOf(
  { phase, generation, fencer }: VolumeState,
  { node, status, step }: VolumeMember,
): MemberReport[] {
  if (phase === 'running') return status === 'leaving' ? [{ kind: 'left' }] : [];
  if (phase === 'recovering') return [{ kind: 'recovered', generation, timings: [] }];
  if (step === 'none') return [{ kind: 'stopped', generation }];
  return fencer === node ? [{ kind: 'fenced', generation, timings: [] }] : [];
}

/** Null: the command is a mere step of a change. */
export function volumeStep(
  state: ClusterState,
  command: Extract<Command, { volume: string }>,
): { readonly what: string; readonly why: string } | null {
  const { kind, volume } = command;
  if (kind === 'order-unmount')
    return { what: `${command.node} unmounts volume ${volume}`, why: '' };
  if (kind !== 'begin-generation') return null;
  const { node, change, evidence } = command;
  if (change === 'join') return { what: `${node} mounts volume ${volume}`, why: '' };
  if (change === 'retry' || membershipOf(volumeOf(state, volume), node)?.status === 'left')
    return null;
  return {
    what: `${node} is expelled from volume ${volume}; writers wait until its journal is replayed`,
    why: causeText(node, evidence),
  };
}
