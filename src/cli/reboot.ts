/** `holdfast reboot` asks for a reboot and follows it. The node takes the steps (`node/operator/own-reboot.ts`). */
import type { ClusterStatus } from '../api/operator.ts';
import { rebootWaitsFor } from '../api/reboot-wait.ts';
import { memberOf } from '../cluster/queries.ts';
import type { HistoryEntry } from '../cluster/state.ts';
import { HoldfastError } from '../lib/error.ts';
import type { Basis } from '../what-if/what-if.ts';
import { type CommandContext, printResult } from './command.ts';
import { waitFor } from './wait-for.ts';

/** @throws {HoldfastError} REBOOT_FAILED; REQUEST_TIMED_OUT, after which the reboot goes on */
export async function reboot(
  context: CommandContext,
  node: string,
  options: { wait: boolean; timeout: number },
) {
  const answer = await context.client.post(`/v1/members/${encodeURIComponent(node)}/reboot`, {});
  const asked = [
    `When it is its turn, ${node} hands its groups over, reboots and comes back.`,
    `\`holdfast status\` shows the progress, and \`holdfast online ${node}\` cancels it.`,
  ];
  // On the node itself, this command would not live to see the end.
  if (!options.wait || answer.answeredBy === node) return printResult(context, answer, asked);
  for (const line of asked) context.progress(line);
  await waitFor(context, () => hasEnded(context, node), options.timeout);
  const { data } = await context.client.get<readonly HistoryEntry[]>('/v1/history?limit=512');
  const { detail = '' } =
    data.findLast((line) => line.node === node && /^(reboot|mode)$/.test(line.event)) ?? {};
  if (detail !== 'done') throw new HoldfastError('REBOOT_FAILED', { node, detail });
  return printResult(context, answer, [`${node} has rebooted and is back.`]);
}

async function hasEnded({ client, progress }: CommandContext, node: string): Promise<true | null> {
  const { state } = (await client.get<Basis>('/v1/plan/basis')).data;
  const step = memberOf(state, node)?.reboot?.step;
  if (step === undefined) return true;
  const status = (await client.get<ClusterStatus>('/v1/status')).data;
  const awaited = step === 'rebooting' ? null : rebootWaitsFor(state, status, node);
  progress(awaited === null ? `${node} is ${step}` : `${node} waits for ${awaited}`);
  return null;
}
