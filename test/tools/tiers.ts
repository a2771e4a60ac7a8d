/** The four tiers of tests. A file's name decides its tier, and never the machine or what is installed on it. */
import { globSync } from 'node:fs';
import { resolve } from 'node:path';

export const ROOT: string = resolve(import.meta.dirname, '../..');

export const TIERS = {
  fast: {
    holds: 'types, lint, house rules, pure code, virtual clocks, and one failover of real daemons',
    minutes: 4,
  },
  programs: {
    holds: 'command line, sockets, LevelDB, libp2p, real programs, the browser',
    minutes: 15,
  },
  machines: {
    holds: 'real kernels and containers: contracts, faults and their controls',
    minutes: 25,
  },
  long: {
    holds: 'every other story, the wide explorations, all mutants',
    minutes: 360,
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

export type Choice = {
  /** Keeps the files whose path has one of these. None keeps all. */
  readonly words: readonly string[];
  /** Keeps piece `number` of `of`, counted from 1. The pieces together hold each file once. */
  readonly piece: { readonly number: number; readonly of: number };
};

export function chosen(files: readonly string[], { words, piece }: Choice): readonly string[] {
  return files
    .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
    .filter((_, place) => place % piece.of === piece.number - 1);
}

export type Counts = { readonly passed: number; readonly failed: number; readonly skipped: number };

/** A skipped test proves nothing, and neither does a run without tests. */
export const isGreen = ({ passed, failed, skipped }: Counts): boolean =>
  passed > 0 && failed === 0 && skipped === 0;
