/** Runs the laboratory's commands as a user does. So they may have another system than the tier that asks for them. */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import type { Result } from './loop/search.ts';

/** A case may be played three times, and the longest one takes six minutes. */
export const LIMIT = { timeout: 1_800_000 };

async function lastLineOf(program: string, argv: string, signal: AbortSignal): Promise<unknown> {
  const { stdout } = spawn(process.execPath, [program, ...argv.split(' '), '--json'], {
    signal,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return JSON.parse((await text(stdout)).trimEnd().split('\n').at(-1) ?? '');
}

/** The last line of `npm run lab -- ARGV --json`. */
export const resultOf = (argv: string, signal: AbortSignal) =>
  lastLineOf('test/tools/lab/main.ts', argv, signal);

export type ChaosResult = Result & { readonly inconclusive: number };

/** The last line of `npm run chaos -- ARGV --json`. */
export const chaos = (argv: string, signal: AbortSignal) =>
  lastLineOf('test/tools/lab/loop/main.ts', argv, signal) as Promise<ChaosResult>;
