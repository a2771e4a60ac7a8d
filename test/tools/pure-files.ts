/** Which files of `src` are pure. `tidy.test.ts` keeps them so, and `npm run mutate` mutates them. */

export const GUARDIAN = 'src/lease/guardian/';
/** Adapters inside a pure folder. */
export const IMPURE: readonly string[] = [GUARDIAN, 'src/volume/gfs2/', 'src/mirror/kernel/'];

const PURE: readonly string[] = [
  'src/lib/',
  'src/raft/',
  'src/cluster/',
  'src/detector/',
  'src/lease/',
  'src/planner/',
  'src/volume/',
  'src/mirror/',
  'src/operator/what-if/',
  'src/fencing/protocol/',
  'src/resources/run/',
  ...['driver.ts', 'clients/', 'consensus/', 'peers/', 'leader/', 'owner/', 'volumes/'].map(
    (part) => `src/daemon/${part}`,
  ),
];

export const isIn = (folders: readonly string[], path: string) =>
  folders.some((folder) => path.startsWith(folder));
export const isPure = (path: string) => isIn(PURE, path) && !isIn(IMPURE, path);
