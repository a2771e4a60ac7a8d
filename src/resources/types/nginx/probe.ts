/** Asks whether nginx answers. */

import { ask } from '../../programs/readiness.ts';
import type { Service } from '../../service/port.ts';

export const probe: Service['probe'] = ({ endpoints }, _call, bound) =>
  ask(['http', `http://${endpoints[0]}/.alive`], bound);
