/** The releases of Debian that a sandbox can show in place of this machine's own. */
import { existsSync, readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';

/** Each system's code name in Debian's archive, and its PostgreSQL. Testing has the newest user-mode kernel. */
export const SYSTEMS = {
  'debian-12': { codeName: 'bookworm', postgresql: 15 },
  'debian-13': { codeName: 'trixie', postgresql: 17 },
  'debian-testing': { codeName: 'forky', postgresql: 18 },
} as const;

export type System = keyof typeof SYSTEMS;

export const isSystem = (name: string): name is System => Object.hasOwn(SYSTEMS, name);

/** Whether this process sees that system as its root. */
export function runsOn(system: System): boolean {
  const release = existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : '';
  return parseEnv(release)['VERSION_CODENAME'] === SYSTEMS[system].codeName;
}
