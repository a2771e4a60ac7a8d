/** The tables of all modules as one. It must stay plain data, because the bundle has it as JSON. */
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
