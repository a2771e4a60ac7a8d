/** The tiers of tests. A file's path decides where it runs, and never the machine or what has changed. */
import { globSync } from 'node:fs';
import { resolve } from 'node:path';

export const ROOT: string = resolve(import.meta.dirname, '../..');

/** `minutes` is the usual time on two idle cores. A tier that `needsRoot` runs in the sandbox. */
export const TIERS = {
  fast: {
    holds: 'pure code, clusters on a virtual clock, failovers of real daemons',
    minutes: 2,
    needsRoot: false,
  },
  wide: {
    holds: 'simulations with many seeds, exhaustive searches',
    minutes: 5,
    needsRoot: false,
  },
  programs: {
    holds: 'command line, sockets, LevelDB, libp2p, real programs, the browser',
    minutes: 25,
    needsRoot: true,
  },
  core: {
    holds: 'the core of programs; faults on real daemons, disks and PostgreSQL',
    minutes: 8,
    needsRoot: true,
  },
  long: {
    holds: 'all other native tests, faults from new seeds, a sample of guest kernels',
    minutes: 180,
    needsRoot: true,
  },
  release: {
    holds: 'guest kernels, Docker, installations, other systems',
    minutes: 360,
    needsRoot: true,
  },
} as const;

export type TierName = keyof typeof TIERS;

/** The tier `core` also runs the files of `programs` whose path begins like this. `long` runs the others. */
const CORE_OF_PROGRAMS = [
  'test/lease/',
  'test/fencing/',
  'test/daemon/',
  'test/e2e/life.',
  'test/e2e/restart.',
  'test/e2e/upgrade.',
];

export const isTier = (word: string): word is TierName => Object.hasOwn(TIERS, word);

/** `raft.test.ts` is fast. `raft.long.test.ts` is long, and so on. */
export function tierOf(file: string): TierName {
  const word = /\.(\w+)\.test\.ts$/.exec(file)?.[1] ?? '';
  return isTier(word) ? word : 'fast';
}

/** The files that are named after the tier. Paths from the repository's root, sorted. */
export function filesOf(tier: TierName): readonly string[] {
  const all = globSync('test/**/*.test.ts', { cwd: ROOT }).map((file) =>
    file.replaceAll('\\', '/'),
  );
  return all.filter((file) => tierOf(file) === tier).sort();
}

/** The files that `npm test -- TIER` runs: its part of `programs`, if it has one, and then its own. */
export function filesRunBy(tier: TierName): readonly string[] {
  const runnerOf = (file: string): TierName =>
    CORE_OF_PROGRAMS.some((start) => file.startsWith(start)) ? 'core' : 'long';
  return [...filesOf('programs').filter((file) => runnerOf(file) === tier), ...filesOf(tier)];
}
