/** All faults that a seed can draw. A new one is one export of these files. */
import type { Fault } from './fault.ts';
import * as machine from './machine.ts';
import * as mirror from './mirror.ts';
import * as network from './network.ts';
import * as operator from './operator.ts';
import * as process from './process.ts';
import * as routed from './routed.ts';
import * as standby from './standby.ts';
import * as storage from './storage.ts';
import * as user from './user.ts';

/** Ordered by name, so that a seed draws the same faults wherever they are written. */
export const FAULTS: readonly Fault[] = [
  machine,
  process,
  network,
  routed,
  storage,
  mirror,
  standby,
  operator,
  user,
]
  .flatMap((file) => Object.values(file))
  .filter((value): value is Fault => typeof value === 'object')
  .sort((a, b) => (a.name < b.name ? -1 : 1));
