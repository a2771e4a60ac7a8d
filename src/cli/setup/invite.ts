/** `holdfast invite` makes, lists and revokes invitations. The new machine uses the token with `holdfast join`. */

import { missingUnit } from '../../lib/duration.ts';
import type { InvitationStatus, InviteAnswer } from '../../operator/api/operator.ts';
import { parseDuration } from '../../resources/values.ts';
import { type CommandContext, printAnswer, printResult, usage } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { type Cell, renderTable } from '../render/table.ts';
import type { Lines, Terminal } from '../render/terminal.ts';

export type InviteOptions = {
  readonly node?: string;
  readonly replace?: string;
  readonly learner?: boolean;
  readonly expires?: string;
  readonly revoke?: string;
  readonly list?: boolean;
};

/** @throws {HoldfastError} USAGE, or the cluster's refusal */
export async function invite(context: CommandContext, options: InviteOptions): Promise<ExitCode> {
  const { revoke, list } = options;
  const { client } = context;
  if (list === true) return printAnswer(context, await client.call('invitations', {}), renderList);
  if (revoke !== undefined) {
    const answer = await client.call('revokeInvitation', { peer: revoke });
    return printResult(context, answer, [`the invitation ${revoke} is revoked`]);
  }
  const lifetimeMs = parseDuration(options.expires ?? '1h');
  if (lifetimeMs === null) {
    throw usage(
      `--expires: ${missingUnit(options.expires) ?? 'expected a duration such as 30min or 1h'}`,
    );
  }
  const answer = await client.call('invite', {
    node: options.replace ?? options.node ?? null,
    ...(options.replace !== undefined && { replace: true }),
    role: options.learner === true ? 'learner' : 'voter',
    lifetimeMs,
  });
  return printResult(context, answer, renderInvitation(answer.data));
}

/** The token stands alone on its line, so that it can be copied. `join` finds it among the other words. */
function renderInvitation({
  token,
  peerId,
  node,
  role,
  expiresAtMs,
  replaces,
}: InviteAnswer): Lines {
  const name = node ?? 'NAME';
  return [
    token,
    '',
    `This token lets one node join as a ${role}, until ${timeText(expiresAtMs)}. On the new machine, run:`,
    `  holdfast join ${replaces === undefined ? '--node' : '--replace'} ${name} --start`,
    'It asks for the token and for the addresses of that machine.',
    `To revoke it: holdfast invite --revoke ${peerId}`,
  ];
}

function renderList(terminal: Terminal, invitations: readonly InvitationStatus[]): Lines {
  if (invitations.length === 0) return ['there are no invitations'];
  const rows = invitations.map((each): readonly Cell[] => [
    each.peerId,
    each.node ?? 'any name',
    each.role,
    each.usedBy === null ? 'open' : { text: `used by ${each.usedBy}`, style: 'dim' },
    timeText(each.expiresAtMs),
    each.by,
  ]);
  return renderTable(terminal, ['INVITATION', 'FOR', 'ROLE', 'STATE', 'UNTIL', 'BY'], rows);
}

function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
