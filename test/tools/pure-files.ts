/** Which files of `src` are pure. `tidy.test.ts` keeps them so, and `npm run mutate` mutates them. */

export const GUARDIAN = 'src/lease/guardian/';
/** Adapters inside a pure folder. */
const IMPURE: readonly string[] = [GUARDIAN, 'src/volume/gfs2/', 'src/mirror/kernel/'];

/** Each has a folder in `src/daemon` with the driver's parts, and an `io/` with its timers, sockets and files. */
export const DAEMON_SUBJECTS: readonly string[] = [
  'raft',
  'members',
  'witness',
  'detector',
  'lease',
  'planner',
  'owner',
  'clients',
  'volume',
  'mirror',
  'replica',
];

const PURE: readonly string[] = [
  'src/lib/',
  'src/raft/',
  'src/cluster/',
  'src/detector/',
  'src/lease/',
  'src/planner/',
  'src/volume/',
  'src/mirror/',
  'src/replica/',
  'src/operator/what-if/',
  'src/fencing/protocol/',
  'src/owner/',
  'src/daemon/driver.ts',
  ...DAEMON_SUBJECTS.map((subject) => `src/daemon/${subject}/`),
];

export const isIn = (folders: readonly string[], path: string) =>
  folders.some((folder) => path.startsWith(folder));
export const isAdapter = (path: string) => isIn(IMPURE, path) || path.includes('/io/');
export const isPure = (path: string) => isIn(PURE, path) && !isAdapter(path);
