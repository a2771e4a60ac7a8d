/** The runs of the fault loop that the tiers make. */
import type { TierName } from '../../tiers.ts';

export type DrawnRun = {
  readonly name: string;
  readonly tier: TierName;
  /** The arguments of `npm run chaos`, without the seed. */
  readonly argv: string;
  /** Without it, each run draws a new one. */
  readonly seed?: number;
};

const EDITS = 'edit,mistaken-edit,broken-optional,apply';
const SITES_OF_LONG = {
  postgresql: '--workload postgresql,ledger',
  'two-servers': '--setup two-servers --workload redis,redis',
  'two-disks': '--setup two-disks --workload mariadb,nginx',
  'samba-and-mail': '--workload samba,opensmtpd',
  archive:
    '--workload archived --faults io-errors,io-errors-everywhere,power-loss,application-kill,move',
  hiccups: '--workload pgbench --hiccup-pairs',
  growing: `--setup growing --workload pgbench --faults grow,${EDITS},power-loss,daemon-kill,isolate`,
};
const MINUTES_IN_LONG = 10;
const minutesOfASite = (MINUTES_IN_LONG / Object.keys(SITES_OF_LONG).length).toFixed(2);

export const DRAWN: readonly DrawnRun[] = [
  // Seed and rounds are fixed, so only a change can turn the gate red, and a slow host does not test less.
  {
    name: 'postgresql',
    tier: 'core',
    argv: '--workload postgresql,ledger --except hostile-user --rounds 4',
    seed: 7,
  },
  ...Object.entries(SITES_OF_LONG).map(
    ([name, site]): DrawnRun => ({
      name,
      tier: 'long',
      argv: `${site} --minutes ${minutesOfASite}`,
    }),
  ),
  { name: 'three-applications', tier: 'long', argv: '--workload three-applications --rounds 8' },
  { name: 'replicated', tier: 'long', argv: '--setup replicated --rounds 8' },
  ...[1, 2, 3, 4].map(
    (part): DrawnRun => ({
      name: `replicated-${part}`,
      tier: 'release',
      argv: '--setup replicated --rounds 25',
    }),
  ),
  { name: 'hostile-user', tier: 'release', argv: '--hostile-user --rounds 30' },
  { name: 'routed-1', tier: 'release', argv: '--setup routed --rounds 30' },
  { name: 'routed-2', tier: 'release', argv: '--setup routed --rounds 30' },
  { name: 'routed-hiccups', tier: 'release', argv: '--setup routed --hiccup-pairs --rounds 20' },
  // Thirty rounds in two runs, so that each one fits the time of a test.
  { name: 'mirror-1', tier: 'release', argv: '--setup mirror --rounds 15' },
  { name: 'mirror-2', tier: 'release', argv: '--setup mirror --rounds 15' },
];
