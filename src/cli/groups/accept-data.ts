/** `holdfast data accept` lets a service adopt the data that its next start finds. */

import { groupOf } from '../../cluster/queries.ts';
import { awaitResult, type WaitOptions } from '../../operator/results/await-result.ts';
import { groupsSettle } from '../../operator/results/goals.ts';
import { waitFor } from '../../operator/results/wait-for.ts';
import { type CommandContext, printResult, stateOf, statusOf, usage } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';

type AcceptOptions = WaitOptions & { readonly empty?: boolean; readonly collation?: string };

export async function acceptData(
  context: CommandContext,
  group: string,
  resource: string | undefined,
  { empty = false, collation, ...options }: AcceptOptions,
): Promise<ExitCode> {
  if (empty && collation !== undefined) throw usage('use either --empty or --collation');
  const answer = await context.client.call('acceptData', { group, resource, empty, collation });
  if (collation !== undefined && options.wait)
    await untilAccepted(context, group, collation, options);
  const results = await awaitResult(
    context,
    options,
    groupsSettle((status) => status.group === group),
  );
  const known = groupOf(await stateOf(context), group);
  const isKeptDown = known !== null && (known.mode !== 'online' || known.upTo !== undefined);
  return printResult(context, answer, [
    collation === undefined
      ? `${resource ?? group} adopts the data that it finds${empty ? ', or creates empty data' : ''}`
      : `${resource ?? group} may start once with the collations of ${collation}; then run REINDEX there`,
    ...results,
    ...(isKeptDown ? [`when the data are in place, run \`holdfast start ${group}\``] : []),
  ]);
}

/** A `move` that follows would be refused until the node has checked again whether it can take the group. */
async function untilAccepted(
  context: CommandContext,
  name: string,
  node: string,
  { timeout }: WaitOptions,
) {
  const look = async () => {
    const { groups } = (await statusOf(context)).data;
    const check = groups
      .find(({ group }) => group === name)
      ?.preflight.find((told) => told.node === node);
    return check?.code === 'SERVICE_COLLATION_DIFFERS' ? null : true;
  };
  await waitFor(context, look, timeout);
}
