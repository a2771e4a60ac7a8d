/**
 * Adds `boot-users.ts` to the preflight of real disks. Only the first search for a group is awaited. Later ones run
 * in the background, because a node's boot settings rarely change. Peers learn only the code; the log has the details.
 */
import type { Clock } from '../../../lib/clock.ts';
import type { GroupId, Millis } from '../../../lib/ids.ts';
import { type BootEntry, bootEntries } from '../../../linux/host/boot-entries.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import type { ActionContext, ResourceAgent } from '../../agent.ts';
import { failed } from '../../outcome.ts';
import { bootUsersOf } from './boot-users.ts';
import { isRealDisk } from './parameters.ts';

export type BootPreflightOptions = {
  readonly clock: Clock;
  readonly log: (line: string) => void;
  readonly etc?: string;
};

const SEARCH_EVERY_MS: Millis = 30_000;

export function withBootPreflight(
  disk: ResourceAgent,
  { clock, log, etc }: BootPreflightOptions,
): ResourceAgent {
  const found = new Map<GroupId, { readonly atMs: Millis; readonly detail: string }>();
  const searches = new SingleFlight<string>();
  const files = new SingleFlight<readonly BootEntry[]>();

  const search = ({ group, resources }: ActionContext) =>
    searches.ask(group, async () => {
      const users = await bootUsersOf(resources, await files.ask('etc', () => bootEntries(etc)));
      const detail = users.map(({ text, remedy }) => `${text}: ${remedy}`).join('; ');
      if (detail !== '' && detail !== found.get(group)?.detail)
        log(`ineligible for ${group}: ${detail}`);
      found.set(group, { atMs: clock.now(), detail });
      return detail;
    });

  const preflight: ResourceAgent['preflight'] = async (definition, context) => {
    const outcome = await disk.preflight(definition, context);
    if (outcome.status !== 0 || !isRealDisk(definition)) return outcome;
    const last = found.get(context.group);
    if (last !== undefined && clock.now() - last.atMs >= SEARCH_EVERY_MS) {
      search(context).catch((error: unknown) => log(`cannot read the boot settings: ${error}`));
    }
    const detail = last?.detail ?? (await search(context));
    return detail === '' ? outcome : failed('DISK_USED_AT_BOOT', detail);
  };
  return { ...disk, preflight };
}
