/**
 * Stops the next start after a server has acknowledged writes that this start would not load.
 *
 * A start repeats most checks of the monitor, so their findings need not outlive the server. But only a running server
 * shows that it has stopped saving, because its files still look complete. So the owner writes that finding into the
 * stamp (`stamp.ts`). There it moves with the data, and needs neither free space nor a majority.
 *
 * The finding names the modification times of the control files, and holds only while they stay the same. So a repair
 * ends it even if the power fails before the next check. Any later stamp ends it too.
 */
import { isEqual } from '../../lib/equal.ts';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { decide } from './decide.ts';
import type { Mark } from './identity.ts';
import type { RestartVerdict } from './restart-finding.ts';
import { unsuitable } from './setup.ts';
import {
  controlTimes,
  identify,
  renewStamp,
  type StampOptions,
  syncControlFiles,
} from './stamp.ts';

/** The resource of the service, and the one that mounts its directory, as an operator types them. */
export type ResourceNames = { readonly service: string; readonly storage: string };

/** Whether the running server saves its writes where a start would load them. Changes nothing. */
export async function checkSaving({ service, site, setup }: StampOptions): Promise<RestartVerdict> {
  if (service.saving === undefined) return { kind: 'safe' };
  return await service.saving.check(site, setup).catch((error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
    return { kind: 'unknown', reason: messageOf(error) };
  });
}

/**
 * Like `checkSaving`, and makes a finding durable. It must not run beside another writer of the stamp.
 *
 * @throws HoldfastError SERVICE_SETUP_FAILED if the stamp cannot be read or written
 */
export async function recordLoss(options: StampOptions): Promise<RestartVerdict> {
  const first = await checkSaving(options);
  if (first.kind !== 'unsafe') return first;
  const found = await identify(options);
  // A new stamp would make replaced data look current.
  if (found.kind !== 'marked' || decide(options.expected, found) !== 'serve') return first;
  const loss = await syncControlFiles(options);
  // A start finds missing files by itself.
  if (loss.length === 0 || isEqual(loss, found.loss)) return first;
  // The server may have been between two files, or repaired just before their times were read.
  const second = await checkSaving(options);
  if (second.kind === 'unsafe') await renewStamp(options, found, { loss });
  return second;
}

/** For a server that has ended by itself, and was saving until then. The stamp says so, unless it has a finding. */
export async function recordSavedUntilEnd(options: StampOptions): Promise<void> {
  const found = await identify(options);
  if (found.kind !== 'marked' || decide(options.expected, found) !== 'serve') return;
  if (found.loss === undefined) await renewStamp(options, found);
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE if the mark has a finding that no repair has ended */
export async function refuseAfterLoss(
  options: StampOptions,
  { loss }: Mark,
  names: ResourceNames,
): Promise<void> {
  const { service, site, setup } = options;
  if (loss === undefined || service.saving === undefined) return;
  if (!isEqual(loss, await controlTimes(options))) return;
  const { cause, rescue } = await service.saving.describeLoss(site, setup);
  const accept = `\`holdfast data accept ${site.group} ${names.service}\``;
  if (rescue === null) throw unsuitable(`${cause}; to go on without them, run ${accept}`);
  throw unsuitable(
    `${cause}; to load it, run \`holdfast maintenance --group ${site.group} --up-to ${names.storage}\`, ` +
      `and on that node \`${rescue}\`, ${accept} and \`holdfast start ${site.group}\``,
  );
}
