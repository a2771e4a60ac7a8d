/** `holdfast reboot` asks for a reboot and follows it. The node takes the steps (`operator/orders/own-reboot.ts`). */

import { memberOf } from '../../cluster/queries.ts';
import { HoldfastError } from '../../lib/error.ts';
import { rebootWaitsFor } from '../../operator/api/reboot-wait.ts';
import { waitFor } from '../../operator/results/wait-for.ts';
import { type CommandContext, printResult, snapshotOf, statusOf } from '../command.ts';

/** @throws {HoldfastError} REBOOT_FAILED; WAIT_TIMED_OUT, after which the reboot goes on */
export async function reboot(
  context: CommandContext,
  node: string,
  options: { wait: boolean; timeout: number; cancel?: boolean },
) {
  const order = options.cancel ? 'cancelReboot' : 'reboot';
  const answer = await context.client.call(order, { node });
  if (options.cancel) return printResult(context, answer, [`The reboot of ${node} is cancelled.`]);
  const asked = [
    `When it is its turn, ${node} hands its groups over, reboots and comes back.`,
    `\`holdfast status\` shows the progress, and \`holdfast reboot ${node} --cancel\` cancels it.`,
  ];
  // On the node itself, this command would not live to see the end.
  if (!options.wait || answer.answeredBy === node) return printResult(context, answer, asked);
  for (const line of asked) context.progress(line);
  const { end, detail } = await waitFor(context, () => endOf(context, node), options.timeout);
  if (end !== 'done')
    throw new HoldfastError('REBOOT_FAILED', { node, detail: `${end}, ${detail}` });
  return printResult(context, answer, [`${node} has rebooted and is back.`]);
}

/** How the reboot has ended; null: it goes on. */
async function endOf({ client, progress }: CommandContext, node: string) {
  const { state } = (await snapshotOf({ client })).data;
  const member = memberOf(state, node);
  const step = member?.reboot?.step;
  if (step === undefined) return member?.lastReboot ?? { end: 'failed', detail: 'it was removed' };
  const status = (await statusOf({ client })).data;
  const awaited = step === 'rebooting' ? null : rebootWaitsFor(state, status, node);
  progress(awaited === null ? `${node} is ${step}` : `${node} waits for ${awaited}`);
  return null;
}
