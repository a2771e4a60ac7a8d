/**
 * Suspends a map for the time of some work. A separate process suspends it, and resumes it when its input closes. So
 * the death of the daemon ends the suspension too. Otherwise the group's processes would wait in the kernel for the
 * next daemon, which first waits for the guardian to kill them. A daemon that is stuck keeps that input open, and the
 * guardian's release resumes the map then.
 */
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import { launch } from '../../linux/process/launch.ts';
import { commandEnvironment } from '../../linux/process/run.ts';

/** It ignores SIGPIPE, because the daemon may have died before the `echo`. */
const SCRIPT = `trap '' PIPE
dmsetup suspend --noudevsync --nolockfs "$0" || exit
echo suspended
read -r nothing
exec dmsetup resume --noudevsync --nolockfs "$0"`;

/** It has no deadline, because a suspend waits for each held write. @throws HoldfastError MAP_REFUSED, COMMAND_* */
export async function whileSuspended<T>(map: string, work: () => Promise<T>): Promise<T> {
  const child = await launch({
    argv: ['sh', '-c', SCRIPT, map],
    environment: commandEnvironment(),
    directory: null,
    input: 'pipe',
    output: 'pipes',
  });
  const input = assertDefined(child.input, 'a pipe');
  const output = assertDefined(child.output, 'a pipe');
  const stderr = text(assertDefined(child.errors, 'a pipe'));
  input.on('error', () => {}); // The exit status says enough.
  const requireSuccess = async () => {
    if ((await child.ended).status === 0) return;
    throw new HoldfastError('MAP_REFUSED', { detail: `${map}: ${(await stderr).trim()}` });
  };
  const ended = requireSuccess();
  try {
    await Promise.race([once(output, 'data'), ended]);
    return await work();
  } finally {
    input.end();
    await ended;
  }
}
