/** `holdfast member promote`, `demote`, `remove`, `confirm-off` and `inherit`. */

import type { MemberRole } from '../../cluster/command.ts';
import { type CommandContext, printResult } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';

const ROLE_TEXTS: Readonly<Record<MemberRole, string>> = {
  voter: 'will vote',
  learner: 'will only receive the log',
  leaving: 'gives up its groups and leaves the cluster',
};

export async function setRole(
  context: CommandContext,
  role: MemberRole,
  node: string,
  { force = false }: { readonly force?: boolean },
): Promise<ExitCode> {
  const answer = await context.client.call('setRole', { node, role, force });
  const { from, to } = answer.data;
  const same = to === 'leaving' ? 'is already leaving, or has left' : `already has the role ${to}`;
  const change = from === to ? same : `${ROLE_TEXTS[to]} (was ${from})`;
  const line = `${node} ${change}; \`holdfast members\` and \`holdfast watch\` show the progress`;
  return printResult(context, answer, [line]);
}

export async function confirmOff(context: CommandContext, nodes: string[]): Promise<ExitCode> {
  const answer = await context.client.call('confirmOff', { nodes });
  const { leases, groups } = answer.data;
  const lines = [
    ...leases.map((node) => `the extended lease of ${node} has ended, so its groups may fail over`),
    ...groups.map((group) => `${group} no longer waits for its power fence`),
  ];
  const nothing = `nothing has changed: the cluster is not waiting for ${nodes.join(', ')}`;
  return printResult(context, answer, lines.length > 0 ? lines : [nothing]);
}

export async function inherit(context: CommandContext, node: string): Promise<ExitCode> {
  const answer = await context.client.call('inherit', { node });
  return printResult(context, answer, [
    `${node} has inherited its initiator names; never start a removed machine with one of them`,
  ]);
}
