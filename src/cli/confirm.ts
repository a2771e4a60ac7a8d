/** Asks before a command that cannot be undone. A script has no terminal, and passes `--yes` instead. */
import { HoldfastError } from '../lib/error.ts';
import type { Lines } from './render/terminal.ts';
import { ask } from './setup/answers.ts';

/** @throws {HoldfastError} NOT_CONFIRMED */
export async function confirm(group: string, question: string, consequences: Lines): Promise<void> {
  const detail = consequences.join(' ');
  if (process.stdin.isTTY !== true) throw new HoldfastError('NOT_CONFIRMED', { detail });
  process.stderr.write(`${detail}\n`);
  const isConfirmed = await ask(`${question} (yes/no)`, 'no', (answer) => /^y(es)?$/i.test(answer));
  if (!isConfirmed) throw new HoldfastError('NOT_CONFIRMED', { group });
}
