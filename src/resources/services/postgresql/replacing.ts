/**
 * The files with which PostgreSQL recovers to an earlier moment, or onto another server's timeline
 * (`services/replacing.ts`). It removes them itself before it accepts a write, so a `recovery_target` alone is
 * harmless.
 *
 * Reference: the PostgreSQL manual, "Recovery Target" and "Recovering Using a Continuous Archive Backup".
 */
import type { ReplacingSetting, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { settingOf } from './settings.ts';

const TARGETS = ['', '_name', '_time', '_xid', '_lsn'].map((kind) => `recovery_target${kind}`);
const UNDER_WAY = /^Database cluster state: +(in archive recovery|shut down in recovery)$/m;

export async function replacing(site: Site, setup: Setup): Promise<ReplacingSetting | null> {
  const { directory, run } = site;
  const [recovery, standby] = await Promise.all(
    ['recovery', 'standby'].map((kind) => setup.metadata(`${directory}/${kind}.signal`)),
  );
  if (!recovery && !standby) return null;
  // Such a server has acknowledged no write since the start that began its recovery.
  const control = await setup.output('env', 'LC_ALL=C', `${run}+bin/pg_controldata`, directory);
  if (UNDER_WAY.test(control)) return null;
  // Without a target, a standby replays all of its own log.
  if (!recovery) {
    const targets = await Promise.all(TARGETS.map((name) => settingOf(name, site, setup)));
    if (targets.every((target) => target === '')) return null;
  }
  const file = recovery ? 'recovery.signal' : 'standby.signal';
  return {
    cause: `with the file ${file}, a start can end its recovery before the last commits`,
    isRemovedAfterUse: true,
  };
}
