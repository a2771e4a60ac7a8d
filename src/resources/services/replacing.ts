/**
 * A setting that replaces the data at a start, as for the restore of a backup, is good for one start.
 *
 * A lone server obeys such a setting again when its operator restarts it. In a cluster nobody chooses that moment, and
 * the start would delete each write since the last one. So only the start that follows `holdfast data accept` may have
 * the setting. That start commits a record before it launches the server, so no power loss can grant a second one.
 *
 * Nothing remembers the setting itself: each start and each audit reads what the next server would read.
 */
import type { ExpectedData } from '../../cluster/service-data.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Inspection } from './port.ts';

/**
 * @param expected as it was before the start; `recorded` for a server that runs
 * @param service its group and its name, as an operator types them
 * @throws HoldfastError SERVICE_REPLACES_DATA
 */
export async function refuseReplacing(
  inspection: Pick<Inspection, 'replacing'>,
  expected: ExpectedData['kind'],
  service: string,
): Promise<void> {
  if (expected === 'any') return;
  const setting = await inspection.replacing?.();
  if (!setting) return;
  // Data that move in may have a forgotten setting, and many writes that are newer than its backup.
  if (expected === 'any-or-none' && setting.isRemovedAfterUse) return;
  throw new HoldfastError('SERVICE_REPLACES_DATA', {
    detail: `${setting.cause}; remove it, or run \`holdfast data accept ${service}\` to accept that once`,
  });
}
