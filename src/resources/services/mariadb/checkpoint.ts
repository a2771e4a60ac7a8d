/** How far InnoDB's checkpoint is behind its log, and how to bring it forward before a planned stop. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Millis } from '../../../lib/ids.ts';
import { client } from '../mysql-family/client.ts';
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { MARIADB } from './dialect.ts';

const LOOK_EVERY_MS: Millis = 100;

const statusQuery = (site: Site, name: string) =>
  client(
    MARIADB,
    site,
    `select variable_value from information_schema.global_status where variable_name = '${name}'`,
  );

export const pendingLogQuery = (site: Site) => statusQuery(site, 'INNODB_CHECKPOINT_AGE');

/**
 * Waits for a checkpoint that covers all earlier writes. The server's command makes checkpoints until one is at the end
 * of the log, so under load it ends only with the shutdown. A release without that command writes all pages then.
 */
export async function flush(site: Site, setup: Setup): Promise<void> {
  const position = async (name: string) =>
    Number(await setup.output(...(await statusQuery(site, name))));
  const goal = await position('INNODB_LSN_CURRENT');
  const command = setup.run(
    ...(await client(MARIADB, site, 'set global innodb_log_checkpoint_now = on')),
  );
  const hasEnded = command.then(() => true);
  while (!(await Promise.race([hasEnded, setup.wait(pause(LOOK_EVERY_MS, false))]))) {
    if ((await position('INNODB_LSN_LAST_CHECKPOINT')) >= goal) return;
  }
}
