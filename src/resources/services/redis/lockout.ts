/** Whether Redis turns away each client of another machine. */
import { assertDefined } from '../../../lib/assert.ts';
import { monotonicClock as clock } from '../../../linux/clock.ts';
import { firstAnswer } from '../../../linux/network/first-answer.ts';
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { type RedisFiles, tlsOnlyPort } from './files.ts';
import { isProtected, protectsDespiteBind, usersIn } from './opening.ts';

const GREETING_TIMEOUT_MS = 2_000;
const PROTECTED = 'protected mode admits only localhost; set "requirepass", and restart it';

export async function lockout(site: Site, files: RedisFiles, setup: Setup): Promise<string | null> {
  const users = await usersIn(site, files, setup);
  if (!users.some(({ isEnabled, hasRights }) => isEnabled && hasRights))
    return 'no user is on and has rights; declare one in its settings';
  // Redis would log each greeting without TLS.
  if (tlsOnlyPort(site, files) !== null)
    return isProtected(files, users) && protectsDespiteBind(site) ? PROTECTED : null;
  // To Redis, a connection from the floating address comes from another machine.
  const host = assertDefined(site.ips[0], 'a floating address');
  const answer = await firstAnswer(
    { host, port: site.port },
    { request: 'PING\r\n', fromItself: true },
    { clock, timeoutMs: GREETING_TIMEOUT_MS, signal: setup.signal },
  );
  return answer.kind === 'answered' && answer.text.startsWith('-DENIED') ? PROTECTED : null;
}
