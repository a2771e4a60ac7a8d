/** Plays a story of the package on machines that have never seen it. Each takes about ten minutes, and has its file. */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';

export const LIMIT = { timeout: 1_800_000 };

/** The last line of `npm run lab -- SCENARIO --json`. */
export async function resultOf(scenario: string, signal: AbortSignal): Promise<unknown> {
  const words = ['test/tools/lab/main.ts', scenario, '--json'];
  const { stdout } = spawn(process.execPath, words, {
    signal,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return JSON.parse(await text(stdout));
}
