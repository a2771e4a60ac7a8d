/** The tiers of tests. A file's name decides its tier, and never the machine or what is installed on it. */
import { globSync } from 'node:fs';
import { resolve } from 'node:path';

export const ROOT: string = resolve(import.meta.dirname, '../..');

/** `minutes` is the usual time on two cores. A tier that `needsRoot` runs in the sandbox. */
export const TIERS = {
  fast: {
    holds: 'pure code, clusters on a virtual clock, failovers of real daemons',
    minutes: 2,
    needsRoot: false,
  },
  wide: {
    holds: 'simulations with many seeds, exhaustive searches',
    minutes: 2,
    needsRoot: false,
  },
  programs: {
    holds: 'command line, sockets, LevelDB, libp2p, real programs, the browser',
    minutes: 15,
    needsRoot: true,
  },
  machines: {
    holds: 'real kernels and containers: contracts, faults and their controls',
    minutes: 45,
    needsRoot: true,
  },
  long: {
    holds: 'the slow scenarios on real kernels and with real programs',
    minutes: 165,
    needsRoot: true,
  },
  release: {
    holds: 'installations, other systems, compatibility with foreign tools',
    minutes: 360,
    needsRoot: true,
  },
} as const;

export type TierName = keyof typeof TIERS;

export const isTier = (word: string): word is TierName => Object.hasOwn(TIERS, word);

/** `raft.test.ts` is fast. `raft.long.test.ts` is long, and so on. */
export function tierOf(file: string): TierName {
  const word = /\.(\w+)\.test\.ts$/.exec(file)?.[1] ?? '';
  return isTier(word) ? word : 'fast';
}

/** Paths from the repository's root, sorted. */
export function filesOf(tier: TierName): readonly string[] {
  const all = globSync('test/**/*.test.ts', { cwd: ROOT }).map((file) =>
    file.replaceAll('\\', '/'),
  );
  return all.filter((file) => tierOf(file) === tier).sort();
}

/** The files whose path has one of the words. Without a word, all files. */
export function chosen(files: readonly string[], argv: readonly string[]): readonly string[] {
  return files.filter((file) => argv.length === 0 || argv.some((word) => file.includes(word)));
}

export type Counts = { readonly passed: number; readonly failed: number; readonly skipped: number };
export type Duration = { readonly file: string; readonly durationMs: number };
export type Results = Counts & { readonly durations: readonly Duration[] };

/** One line for each file, slowest first. */
export function durationTable(durations: readonly Duration[]): string {
  const lines = durations
    .toSorted((a, b) => b.durationMs - a.durationMs)
    .map(({ file, durationMs }) => `${(durationMs / 1_000).toFixed(0).padStart(7)}  ${file}`);
  return ['seconds  file', ...lines].join('\n');
}

/** A skipped test proves nothing, and neither does a run without tests. */
export const isGreen = ({ passed, failed, skipped }: Counts): boolean =>
  passed > 0 && failed === 0 && skipped === 0;
