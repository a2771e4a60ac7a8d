/**
 * A cluster is not its name: a staging cluster from the same playbook has the same one. So the first leader commits a
 * random identity, before the cluster has marked anything outside its log.
 *
 * A cluster that an older release has founded gets none. Its disks, its clients and its backups know it by its name
 * alone. It keeps a record of its reservation keys instead (`issued-keys.ts`).
 */
import type { CommandOf } from './command.ts';
import { firstIssuedKeys } from './issued-keys.ts';
import { IDENTITY_LEVEL, isFounding } from './level.ts';
import type { ClusterState } from './state.ts';

/** What reservation keys and virtual MACs are derived from. No name has a `#`. */
export function uniqueNameOf({
  clusterId,
  identity,
}: Pick<ClusterState, 'clusterId' | 'identity'>): string {
  return identity === undefined ? (clusterId ?? '') : `${clusterId}#${identity}`;
}

/** Whether the entry that sets this level founds the cluster, and so may give it an identity. */
export function takesIdentity(state: ClusterState, level: number): boolean {
  return isFounding(state) && level >= IDENTITY_LEVEL;
}

/** What the state gains with this entry: at `IDENTITY_LEVEL`, either an identity or the record of keys. */
export function distinctionAt(
  state: ClusterState,
  { level, identity }: CommandOf<'set-level'>,
): Pick<ClusterState, 'identity' | 'issuedKeys'> {
  if (state.level >= IDENTITY_LEVEL || level < IDENTITY_LEVEL) return {};
  if (identity !== undefined && takesIdentity(state, level)) return { identity };
  return { issuedKeys: firstIssuedKeys(state) };
}
