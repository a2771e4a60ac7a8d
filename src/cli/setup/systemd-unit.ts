/** The package's systemd service. `--start` starts it, and waits until its daemon answers. */
import { existsSync } from 'node:fs';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { DEFAULT_SOCKET } from '../../operator/api/client.ts';
import type { ClusterStatus } from '../../operator/api/operator.ts';
import { type CommandContext, statusOf, usage } from '../command.ts';

/** Where the package's service finds its configuration, and keeps key and log. */
export const SERVICE_FILE = '/etc/holdfast/holdfast.yaml';
export const USUAL_DIRECTORY = '/var/lib/holdfast';

const UNIT = 'holdfast.service';
/** A daemon reads its whole log before it answers. The unit allows the same time. */
const START_LIMIT_MS = 180_000;
const ANSWER_LIMIT_MS = 60_000;
const ASK_EVERY_MS = 100;

/** @throws {HoldfastError} UNIT_NOT_FOUND; USAGE when the service reads another file. */
export async function expectService(path: string): Promise<void> {
  const asked = systemctl('show', '--property=ExecStart', '--value', UNIT);
  const { stdout, stderr } = await asked.catch((error) => ({ stdout: '', stderr: String(error) }));
  if (stdout.trim() === '') {
    const detail =
      "--start needs the package's service; leave it out, and start `holdfast run` yourself";
    throw new HoldfastError('UNIT_NOT_FOUND', { unit: UNIT, detail, systemctl: stderr.trim() });
  }
  if (stdout.includes(path)) return;
  const detail = `--start: ${UNIT} does not read ${path}; leave --config out, or start it yourself`;
  throw usage(detail);
}

/** Returns the first status that `wanted` accepts. @throws {HoldfastError} UNIT_FAILED, REQUEST_TIMED_OUT */
export async function startService(
  context: CommandContext,
  wanted: (status: ClusterStatus) => boolean,
): Promise<ClusterStatus> {
  context.progress(`starts ${UNIT}`);
  const { status, stderr } = await systemctl('enable', '--now', UNIT);
  const afterwards = `the configuration is written; fix the problem, then run: systemctl start ${UNIT}`;
  if (status !== 0) {
    throw new HoldfastError('UNIT_FAILED', { unit: UNIT, detail: stderr.trim(), afterwards });
  }
  const deadlineMs = performance.now() + ANSWER_LIMIT_MS;
  while (performance.now() < deadlineMs) {
    const answer = await statusOf(context).catch(() => null);
    if (answer !== null && wanted(answer.data)) return answer.data;
    await new Promise((resolve) => setTimeout(resolve, ASK_EVERY_MS));
  }
  throw new HoldfastError('REQUEST_TIMED_OUT', { limitMs: ANSWER_LIMIT_MS, afterwards });
}

/** Says how to begin if the usual socket is missing, and this machine has no configuration and no log. */
export function explainMissingDaemon(
  error: unknown,
  exists: (path: string) => boolean = existsSync,
): unknown {
  if (!hasCode(error, 'DAEMON_UNREACHABLE')) return error;
  if (error.context['socket'] !== DEFAULT_SOCKET) return error;
  const files = [SERVICE_FILE, `${USUAL_DIRECTORY}/holdfast.yaml`, `${USUAL_DIRECTORY}/log`];
  if ([DEFAULT_SOCKET, ...files].some((path) => exists(path))) return error;
  return new HoldfastError('NOT_SET_UP', {
    'create one': 'holdfast init --start',
    'join one': 'holdfast join --start',
    'restore one': 'holdfast cluster restore FILE --start',
  });
}

async function systemctl(...argv: readonly string[]) {
  const { run } = await import('../../linux/process/run.ts');
  return await run(['systemctl', ...argv], { timeoutMs: START_LIMIT_MS });
}
