/** Asks whether Samba answers. */

import { ask } from '../../programs/readiness.ts';
import type { Service } from '../../service/port.ts';

export const probe: Service['probe'] = ({ directory, run, ips, port }, _call, bound) =>
  ask(
    [
      ...['command', 'smbclient', `//${ips[0]}/probe`, '-p', `${port}`, '-s', `${run}/smb.conf`],
      ...['-A', `${directory}/private/monitor`, '-c', 'ls'],
    ],
    bound,
  );
