/** Plays a story as `npm run lab` does. So it may have another system than the tier that asks for it. */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';

export const LIMIT = { timeout: 1_800_000 };

/** The last line of `npm run lab -- WORDS --json`. */
export async function resultOf(command: string, signal: AbortSignal): Promise<unknown> {
  const words = ['test/tools/lab/main.ts', ...command.split(' '), '--json'];
  const { stdout } = spawn(process.execPath, words, {
    signal,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return JSON.parse((await text(stdout)).trimEnd().split('\n').at(-1) ?? '');
}
