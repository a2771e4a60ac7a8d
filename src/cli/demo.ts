/** `holdfast demo`. The demo is a program of its own (`src/demo`), so that no daemon carries its emulations. */
import { join } from 'node:path';
import { isBundled } from '../linux/host/release.ts';
import { NO_DEBUGGER } from '../linux/host/signals.ts';
import type { CommandContext } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';

type DemoOptions = { readonly keep?: boolean; readonly patient?: boolean };

/** Replaces this process. */
export async function demo(
  { json, terminal }: CommandContext,
  { keep, patient }: DemoOptions,
): Promise<ExitCode> {
  const main = join(import.meta.dirname, isBundled ? 'demo.js' : '../demo/main.ts');
  const flags = Object.entries({ json, keep, patient }).flatMap(([name, isSet]) =>
    isSet ? [`--${name}`] : [],
  );
  const environment = terminal.colour ? process.env : { ...process.env, NO_COLOR: '1' };
  process.execve?.(process.execPath, [process.execPath, NO_DEBUGGER, main, ...flags], environment);
  return EXIT.internal;
}
