/**
 * Tells a slow shutdown by the program's own tool from a failure. Such a server turns its probe away, as a broken one
 * does. Holdfast completes the shutdown with a restart in place, which does not count against the node.
 */
import { portsOpenAt } from '../../linux/network/listening.ts';
import type { Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import type { Service, Site } from './port.ts';

/** Silence is left out: it may come from a stalled disk, at which the question would hang too. */
const TURNED_AWAY: readonly (string | null)[] = ['APPLICATION_NOT_ANSWERING', 'RESOURCE_BUSY'];

/** Returns APPLICATION_STOPPED in place of the monitor's answer if the server is shutting down. */
export async function judgeShutdown(
  health: Outcome,
  service: Pick<Service, 'isShuttingDown'>,
  site: Site,
): Promise<Outcome> {
  if (!TURNED_AWAY.includes(health.code) || !(await service.isShuttingDown?.(site))) return health;
  const stopped = failed('APPLICATION_STOPPED', 'it is being shut down outside Holdfast');
  // The server itself has said so, and may wait forever for its sessions while it admits no new one.
  return health.code === 'RESOURCE_BUSY' ? { ...stopped, status: 7 } : stopped;
}

/** For a server whose shutdown begins by closing its port, and that never closes it otherwise. */
export async function hasClosedPort({ ips, port }: Site): Promise<boolean> {
  const open = await Promise.all(ips.map(portsOpenAt));
  return !open.flat().includes(port);
}
