/**
 * Which MySQL can take over the data of another. Even a newer patch release converts the data dictionary as it starts.
 *
 * Reference: the MySQL manual, "Downgrading MySQL" and "MySQL Releases: Innovation and LTS".
 */
import { compareVersions } from '../installation.ts';
import type { Release } from '../port.ts';

/** From these versions on, each patch release of a series can go back to an older one. */
const FIRST_THAT_GO_BACK = ['8.0.34', '8.4.0', '9.7.0'];

const seriesOf = (version: string) => version.split('.').slice(0, 2).join('.');

/** On Debian, `mysqld` is a link to MariaDB. */
export async function identify(
  _server: string,
  ask: (...options: string[]) => Promise<string>,
): Promise<Release | null> {
  const text = await ask('--no-defaults');
  const version = /Ver (\d+\.\d+\.\d+)/.exec(text)?.[1];
  if (version === undefined || text.includes('MariaDB') || compareVersions(version, '8.0') < 0)
    return null;
  return { program: text.includes('Percona') ? 'Percona Server' : 'MySQL', version };
}

export function canRead(installed: string, written: string): boolean {
  const isAtLeast = (least: string) =>
    seriesOf(least) === seriesOf(installed) && compareVersions(installed, least) >= 0;
  return (
    seriesOf(installed) === seriesOf(written) && [written, ...FIRST_THAT_GO_BACK].some(isAtLeast)
  );
}
