/** Runs the command that an operator has named in `before-copy`, as root. */
import { HoldfastError, messageOf } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { requireProtected } from '../../linux/host/trusted-path.ts';
import { run } from '../../linux/process/run.ts';
import type { BeforeCopyCommand } from '../port.ts';

/** A snapshot through the API of a cloud may take minutes. */
const TIMEOUT_MS: Millis = 600_000;

/** @throws HoldfastError MIRROR_BEFORE_COPY_FAILED, also if the signal aborts */
export async function runBeforeCopy(
  { argv, environment }: BeforeCopyCommand,
  signal: AbortSignal,
): Promise<void> {
  const [program = ''] = argv;
  const fail = (why: string, cause?: unknown) =>
    new HoldfastError('MIRROR_BEFORE_COPY_FAILED', { detail: `${program} ${why}` }, { cause });
  const { status, stderr } = await requireProtected(program)
    .then(() => run(argv, { environment, signal, timeoutMs: TIMEOUT_MS, keep: 'end' }))
    .catch((cause: unknown) => {
      // The message of a timeout has the arguments, which may hold a password.
      const isTimeout = cause instanceof HoldfastError && cause.code === 'COMMAND_TIMED_OUT';
      if (isTimeout) throw fail(`has not ended within ${TIMEOUT_MS / 60_000} min`);
      throw fail(`cannot run: ${reasonOf(cause)}`, cause);
    });
  const lastLine = stderr.trim().split('\n').at(-1);
  if (status !== 0) throw fail(`has ended with status ${status}${lastLine ? `: ${lastLine}` : ''}`);
}

function reasonOf(error: unknown): string {
  if (!(error instanceof HoldfastError)) return messageOf(error);
  return error.code === 'PATH_NOT_TRUSTED' ? String(error.context['detail']) : error.code;
}
