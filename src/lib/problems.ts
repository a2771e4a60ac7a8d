/**
 * Every code that an operator can meet, with its cause and its remedy. Each module has its table in `problems/`, and a
 * test checks that no code is in two of them. `PROBLEMS.md` is generated from them.
 */
import { CLI } from './problems/cli.ts';
import { CLUSTER } from './problems/cluster.ts';
import { CONFIG } from './problems/config.ts';
import { DAEMON } from './problems/daemon.ts';
import { DASHBOARD } from './problems/dashboard.ts';
import { FENCING } from './problems/fencing.ts';
import { LEASE } from './problems/lease.ts';
import { LINUX } from './problems/linux.ts';
import { MESH } from './problems/mesh.ts';
import { MIRROR } from './problems/mirror.ts';
import { NETWORK } from './problems/network.ts';
import { OPERATOR } from './problems/operator.ts';
import { OWNER } from './problems/owner.ts';
import { PLANNER } from './problems/planner.ts';
import { PROGRAMS } from './problems/programs.ts';
import { REPLICA } from './problems/replica.ts';
import { SERVERS } from './problems/servers.ts';
import { STORAGE } from './problems/storage.ts';
import { VOLUME } from './problems/volume.ts';
import { WITNESS } from './problems/witness.ts';

export const PROBLEMS = {
  ...LINUX,
  ...CLUSTER,
  ...WITNESS,
  ...LEASE,
  ...PLANNER,
  ...FENCING,
  ...STORAGE,
  ...NETWORK,
  ...PROGRAMS,
  ...SERVERS,
  ...OWNER,
  ...VOLUME,
  ...MIRROR,
  ...REPLICA,
  ...CONFIG,
  ...MESH,
  ...DAEMON,
  ...OPERATOR,
  ...DASHBOARD,
  ...CLI,
} as const;

export type ProblemCode = keyof typeof PROBLEMS;

/** Whether a resource that failed with this code fails again on that node until an operator changes something. */
export function lasts(code: string): boolean {
  return Object.hasOwn(PROBLEMS, code) && 'lasts' in PROBLEMS[code as ProblemCode];
}
