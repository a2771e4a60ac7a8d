/** Asks nginx for a file on the shared disk. The operator's rules can turn the answer into any status, also 5xx. */
import { lstat } from '../../../linux/files.ts';
import { OK } from '../../agent.ts';
import { degraded } from '../../programs/readiness.ts';
import { firstLine, probeOf } from '../probe.ts';
import { generatedFileOf } from './own-configuration.ts';

export const probe = probeOf({
  greeting: ({ endpoints }) => ({
    request: `GET /.alive HTTP/1.1\r\nHost: ${endpoints[0]}\r\nConnection: close\r\n\r\n`,
  }),
  // A configuration of the operator's own has no such file, and may hang up on unknown hosts.
  takesAnyAnswer: async (site) => (await lstat(generatedFileOf(site)).catch(() => null)) === null,
  judge: (answer) =>
    /^HTTP\/\S+ [23]/.test(answer) ? OK : degraded(`/.alive answered ${firstLine(answer)}`),
  isSilentWhenFull: true,
  isSilentWhileCopying: true,
  mayWaitFor: 'its backends, such as auth_request',
});
