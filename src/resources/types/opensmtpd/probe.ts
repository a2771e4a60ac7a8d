/** Asks whether OpenSMTPD answers. */

import { ask } from '../../programs/readiness.ts';
import type { Service } from '../../service/port.ts';

export const probe: Service['probe'] = ({ endpoints }, _call, bound) =>
  ask(['command', 'curl', '-sS', '--noproxy', '*', '-X', 'NOOP', `smtp://${endpoints[0]}`], bound);
