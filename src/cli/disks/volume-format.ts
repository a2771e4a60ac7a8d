/** Finds what `holdfast disk format --type gfs2` writes into the superblock. The daemon supplies the defaults. */
import { isName, lockNameFault } from '../../cluster/name.ts';
import { allVolumes, diskNames } from '../../cluster/volume-queries.ts';
import { hasCode } from '../../lib/error.ts';
import { type CommandContext, stateOf, usage } from '../command.ts';

export type VolumeFormat = { cluster?: string; volume?: string; journals?: number };

/** `names` are the identities and the path of the disk. @throws {HoldfastError} USAGE */
export async function volumeFormat(
  context: CommandContext,
  names: readonly (string | null)[],
  given: VolumeFormat,
): Promise<Required<VolumeFormat>> {
  const isComplete = given.cluster && given.volume && given.journals;
  const state = isComplete ? null : await stateOf(context).catch(explainFailure);
  const defined = (state ? allVolumes(state) : []).find(({ definition }) =>
    diskNames(definition.disk).some((name) => names.includes(name)),
  )?.definition;
  const {
    cluster = state?.clusterId ?? '',
    volume = defined?.volume,
    journals = defined?.nodes.length || Object.keys(state?.members ?? {}).length,
  } = given;
  if (!isName(cluster) || journals === 0)
    throw usage('no cluster is known, so add --cluster NAME and --journals');
  if (volume === undefined) throw usage('no volume names this disk yet, so add --volume NAME');
  if (defined && defined.volume !== volume)
    throw usage(`this is the disk of volume ${defined.volume}`);
  const fault = lockNameFault(volume);
  if (fault !== null) throw usage(fault);
  return { cluster, volume, journals };
}

function explainFailure(error: unknown): never {
  if (!hasCode(error, 'DAEMON_UNREACHABLE')) throw error;
  throw usage('no daemon runs here, so gfs2 needs --cluster, --volume and --journals');
}
