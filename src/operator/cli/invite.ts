/** `holdfast invite` makes, lists and revokes invitations. The new machine uses the token with `holdfast join`. */

import { HoldfastError } from '../../lib/error.ts';
import { parseDuration } from '../../resources/values.ts';
import type { InvitationStatus, InviteAnswer } from '../api/operator.ts';
import { type CommandContext, printAnswer, printResult } from './command.ts';
import type { ExitCode } from './exit-codes.ts';
import { type Cell, renderTable } from './table.ts';
import type { Lines, Terminal } from './terminal.ts';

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
  if (list === true) return await listInvitations(context);
  if (revoke !== undefined) return await revokeInvitation(context, revoke);
  const lifetimeMs = parseDuration(options.expires ?? '1h');
  if (lifetimeMs === null) {
    throw new HoldfastError('USAGE', { detail: '--expires is a duration such as 30min or 1h' });
  }
  const answer = await context.client.post<InviteAnswer>('/v1/invitations', {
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

async function listInvitations(context: CommandContext): Promise<ExitCode> {
  const answer = await context.client.get<readonly InvitationStatus[]>('/v1/invitations');
  return printAnswer(context, answer, renderList);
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

async function revokeInvitation(context: CommandContext, peerId: string): Promise<ExitCode> {
  const path = `/v1/invitations/${encodeURIComponent(peerId)}/revoke`;
  const answer = await context.client.post<null>(path, {});
  return printResult(context, answer, [`the invitation ${peerId} is revoked`]);
}

function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
