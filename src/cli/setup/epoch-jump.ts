/**
 * Says where the epochs go on after `recover` and `restore`. Lost nodes have given out epochs that this machine never
 * saw, and none of them may be given out again (P1). It only reads the shared disks.
 *
 * The jump has three parts:
 * - the way to the newest key on the disks, which may come from an earlier recovery;
 * - a margin for the epochs that left no key, or whose disk does not answer;
 * - a random part. Without it, two recoveries from one state would use the same reservation keys.
 */
import { randomInt } from 'node:crypto';
import { uniqueNameOf } from '../../cluster/identity.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { allVolumes } from '../../cluster/volume-queries.ts';
import type { NodeConfig } from '../../config/types.ts';
import { clusterTag, isOurs, unpackKey } from '../../fencing/protocol/key.ts';
import { MAX_EPOCH } from '../../lib/ids.ts';
import { asGroup, diskFacts } from '../doctor/disks.ts';
import type { Lines } from '../render/terminal.ts';

/** One takeover a minute for two years. 32 bits allow at least two thousand jumps. */
export const EPOCH_MARGIN = (MAX_EPOCH + 1) / 4_096;

export type EpochJump = {
  /** To be added to the state's `lastEpoch`. */
  readonly epochJump: number;
  /** The disks that did not answer, as `GROUP/RESOURCE`. */
  readonly unread: readonly string[];
};

export async function planEpochJump(
  state: ClusterState,
  { clusterId, node }: Pick<NodeConfig, 'clusterId' | 'node'>,
): Promise<EpochJump> {
  const groups = [
    ...Object.values(state.groups).flatMap(({ definition, pending }) =>
      pending === null ? [definition] : [definition, pending.definition],
    ),
    ...allVolumes(state).map(({ definition }) => asGroup(definition)),
  ];
  const disks = await diskFacts({ clusterId, node, groups, volumes: [] }, null);
  const newest = disks
    .flatMap(({ paths }) => paths.flatMap(({ keys }) => keys))
    .filter((key) => isOurs(key, clusterTag(uniqueNameOf(state))))
    .reduce((epoch, key) => Math.max(epoch, unpackKey(key).epoch), state.lastEpoch);
  const unread = disks.filter(({ paths }) => paths.every(({ error }) => error !== null));
  return {
    epochJump: newest - state.lastEpoch + EPOCH_MARGIN + randomInt(EPOCH_MARGIN),
    unread: [...new Set(unread.map(({ group, disk }) => `${group}/${disk}`))],
  };
}

export function renderUnread(unread: readonly string[]): Lines {
  return unread.map(
    (disk) => `- Disk ${disk} does not answer here. Attach it first, if it exists.`,
  );
}
