/**
 * `--start` of `init` and `join`: starts the service of this node and waits until its daemon answers.
 * The unit is looked at before anything is written: one that reads another file would start nothing.
 */

import type { ClusterStatus } from '../api/operator.ts';
import { HoldfastError } from '../lib/error.ts';
import type { CommandContext } from './command.ts';

/** Where the package's service finds its configuration, and keeps key and log. */
export const SERVICE_FILE = '/etc/holdfast/holdfast.yaml';
export const USUAL_DIRECTORY = '/var/lib/holdfast';

const UNIT = 'holdfast.service';
/** A node of a large log reads it before it answers; systemd allows the unit as much. */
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
  throw new HoldfastError('USAGE', { detail });
}

/** Answers the first status that `wanted` holds of. @throws {HoldfastError} UNIT_FAILED, REQUEST_TIMED_OUT. */
export async function startService(
  context: CommandContext,
  wanted: (status: ClusterStatus) => boolean,
): Promise<ClusterStatus> {
  context.progress(`starts ${UNIT}`);
  const { status, stderr } = await systemctl('enable', '--now', UNIT);
  const afterwards = `the configuration is written; when this is mended: systemctl start ${UNIT}`;
  if (status !== 0) {
    throw new HoldfastError('UNIT_FAILED', { unit: UNIT, detail: stderr.trim(), afterwards });
  }
  const deadlineMs = performance.now() + ANSWER_LIMIT_MS;
  while (performance.now() < deadlineMs) {
    const answer = await context.client.get<ClusterStatus>('/v1/status').catch(() => null);
    if (answer !== null && wanted(answer.data)) return answer.data;
    await new Promise((resolve) => setTimeout(resolve, ASK_EVERY_MS));
  }
  throw new HoldfastError('REQUEST_TIMED_OUT', { limitMs: ANSWER_LIMIT_MS, afterwards });
}

async function systemctl(...words: readonly string[]) {
  const { run } = await import('../system/process/run.ts');
  return await run(['systemctl', ...words], { timeoutMs: START_LIMIT_MS });
}
