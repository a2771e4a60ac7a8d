/**
 * The first leader commits what the configuration file says: the cluster, its timeouts, members and groups. Later the
 * file only adds groups that the cluster has never known. It brings back no removed member or deleted group.
 */

import type { Command } from '../cluster/command.ts';
import { takesIdentity } from '../cluster/identity.ts';
import { commonLevel, FEATURE_LEVEL, FIRST_LEVEL } from '../cluster/level.ts';
import { groupOf } from '../cluster/queries.ts';
import { volumeOf } from '../cluster/volume-queries.ts';
import { nodeView } from '../detector/view.ts';
import type { PlannerInput } from './planner-input.ts';

export type Proposal = { readonly key: string; readonly command: Command };

const BY = 'bootstrap';
const FIRST_EPOCH = 1;
/** Each plan tries its definitions on a copy of the state. A thousand would outlast the election timeout. */
const DEFINED_AT_ONCE = 50;

/** In the order in which they must be applied; those that are in flight are among them. */
export function bootstrap(input: PlannerInput): readonly Proposal[] {
  if (!input.appliedOwnTerm) return [];
  const level = foundLevel(input);
  return [
    ...createCluster(input),
    ...admitMembers(input),
    ...level,
    // The witness's record names the identity, which comes with the level.
    ...(level.length > 0 || input.state.level > FIRST_LEVEL ? setWitness(input) : []),
    ...defineVolumes(input),
    // A definition may need the level, and the leader appends no command that the committed level forbids.
    ...(level.length > 0 ? [] : defineGroups(input)),
  ];
}

function createCluster({
  state,
  clusterId,
  bootstrapTimeouts: timeouts,
}: PlannerInput): readonly Proposal[] {
  if (state.clusterId !== null) return [];
  const command = {
    kind: 'create-cluster',
    clusterId,
    firstEpoch: FIRST_EPOCH,
    ...(timeouts && { timeouts }),
  } as const;
  return [{ key: 'create-cluster', command }];
}

/** Only until the first group is owned: later, membership is changed by operators. */
function admitMembers({ state, bootstrapMembers }: PlannerInput): readonly Proposal[] {
  if (state.lastEpoch >= state.firstEpoch) return [];
  return bootstrapMembers
    .filter(({ node, number }) => {
      return !state.usedNames.includes(node) && !state.usedNumbers.includes(number);
    })
    .map((member) => ({
      key: `admit:${member.node}`,
      command: { kind: 'admit-member', member, invitation: null },
    }));
}

/**
 * A new cluster starts at the highest level that all its live members know. Its identity is the founding leader's
 * incarnation, which each daemon draws at its start. So two clusters differ even if all their files are equal.
 */
function foundLevel(input: PlannerInput): readonly Proposal[] {
  const { state, view, bootstrapMembers, incarnation } = input;
  const isFounded = state.clusterId !== null && state.level >= FEATURE_LEVEL;
  if (isFounded || state.lastEpoch >= state.firstEpoch) return [];
  // A member that has joined is not in the file.
  const nodes = [...bootstrapMembers.map(({ node }) => node), ...Object.keys(state.members)];
  const known = nodes.map((node) => nodeView(view, node));
  const heard = known.filter((seen) => seen?.state === 'alive');
  const level = commonLevel(heard.map((seen) => seen?.level));
  if (level <= state.level) return [];
  const identity = takesIdentity(state, level) && { identity: incarnation.toString(36) };
  return [{ key: 'set-level', command: { kind: 'set-level', level, ...identity } }];
}

function setWitness({ state, bootstrapWitness: address }: PlannerInput): readonly Proposal[] {
  if (address === undefined || state.witness !== undefined) return [];
  return [{ key: 'set-witness', command: { kind: 'set-witness', address, by: BY } }];
}

function defineVolumes({ state, bootstrapVolumes = [] }: PlannerInput): readonly Proposal[] {
  return bootstrapVolumes
    .filter(({ volume }) => volumeOf(state, volume) === null && !state.deleted.includes(volume))
    .map((definition) => ({
      key: `define:${definition.volume}`,
      command: { kind: 'define-volume', definition, expectedRevision: 0, by: BY },
    }));
}

function defineGroups({ state, bootstrapGroups }: PlannerInput): readonly Proposal[] {
  return bootstrapGroups
    .filter(({ group }) => groupOf(state, group) === null && !state.deleted.includes(group))
    .slice(0, DEFINED_AT_ONCE)
    .map((definition) => ({
      key: `define:${definition.group}`,
      command: { kind: 'define-group', definition, expectedRevision: 0, by: BY },
    }));
}
