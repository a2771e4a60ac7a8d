/**
 * `holdfast join` asks the members to admit this machine, and writes its configuration.
 *
 * An invitation works once, so `new-node.ts` checks this machine first. If a later step fails, the same command
 * finishes the work: the members repeat their answer for the same token, name, key and addresses.
 */

import type { Command } from 'commander';
import { joinedFileText, writeConfig } from '../../config/new-file.ts';
import { HoldfastError } from '../../lib/error.ts';
import { refuseLoopbackNames } from '../../linux/network/own-name.ts';
import type { JoinToken } from '../../mesh/wire/join-token.ts';
import { type CommandContext, contextOf, printResult } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { addressesOf, askAddresses, askNode, checkName, expectAnswers } from './answers.ts';
import { type PlaceOptions, placeOf, prepare } from './new-node.ts';
import { receiveToken, refuseArgument } from './receive-token.ts';
import { startService } from './systemd-unit.ts';
import { findHypervisor, renderTimeouts } from './timeouts.ts';

export type JoinOptions = PlaceOptions & {
  readonly node?: string;
  readonly replace?: string;
  readonly address?: readonly string[];
};

/** For one member on one interconnect; longer than the member itself waits for a majority. */
const ASK_LIMIT_MS = 12_000;

/** @throws {HoldfastError} USAGE, TOKEN_*, INVITATION_*, JOIN_*, an error of `new-node.ts`, or a refusal */
export async function join(
  context: CommandContext,
  options: JoinOptions,
  command: Pick<Command, 'args' | 'getOptionValueSource'>,
): Promise<ExitCode> {
  const [word] = command.args;
  if (word !== undefined) return await refuseArgument(word);
  const { start = false, address = [], replace, node: name = replace } = options;
  expectAnswers({ '--address': address[0] });
  if (name !== undefined) checkName(name);
  const { findOldNode, withOldPaths } = await import('./old-node.ts');
  const named = await placeOf(options, context.socket ?? null);
  const namesDirectory = command.getOptionValueSource('dataDirectory') === 'cli';
  const place = replace === undefined ? named : await withOldPaths(named, replace, namesDirectory);
  const given = await addressesOf(address);
  const text = await receiveToken(context);
  const token = await tokenOf(text);
  const node = await nodeOf(token, name);
  const old =
    replace === undefined ? null : await findOldNode(place, { clusterId: token.clusterId, node });
  const interconnects = Object.keys(token.peers[0]?.addresses ?? {});
  const asks = process.stdin.isTTY === true && address.length < interconnects.length;
  const addresses = asks ? await askAddresses(interconnects, given) : given;
  await refuseLoopbackNames(addresses, token.peers);
  const identity = await prepare(old?.staging ?? place, addresses);
  const { askToJoin } = await import('../../mesh/libp2p/join-client.ts');
  const asking = (member: string) => context.progress(`asks ${member}`);
  const request = { token, node, identity, addresses, limitMs: ASK_LIMIT_MS };
  const reply = await askToJoin({ ...request, asking });
  if (!reply.ok) throw new HoldfastError(reply.error.code, { detail: reply.error.detail });
  const { value: grant } = reply;
  const { clusterId, number, members, timeouts } = grant;
  if (old !== null) context.progress(`keeps the old data in ${await old.setAside()}`);
  await writeConfig(place.path, joinedFileText({ ...grant, ...place }, old?.configText)).catch(
    (error) => {
      throw unfinished(error, node, text);
    },
  );
  const { client } = place.socketPath === null ? context : contextOf({ socket: place.socketPath });
  // A node that knows a leader is connected to the cluster.
  if (start) await startService({ ...context, client }, ({ leader }) => leader !== null);
  const hypervisor = await findHypervisor();
  const member = { clusterId, node, number, peerId: identity.peerId, role: token.role };
  return printResult(context, { ok: true, ...member, timeouts, hypervisor, config: place.path }, [
    `${node} is member ${number} of cluster ${clusterId}, as a ${token.role}${start ? ', and it runs' : ''}.`,
    `Its configuration is in ${place.path}.`,
    ...renderTimeouts(timeouts, hypervisor),
    '',
    ...(members.length < 3 && !grant.hasWitness
      ? ['To survive the loss of one, two servers need a witness or a third member.']
      : []),
    ...(start
      ? ['Next, look at the cluster:', '  holdfast status']
      : ['Next, start the daemon:', `  holdfast run --config ${place.path} --node ${node}`]),
  ]);
}

/**
 * The error for a node that was admitted but has no configuration. It shows the token, which may have come through
 * a pipe. The token is no longer a secret, because it now works only with this node's key.
 */
function unfinished(error: unknown, node: string, token: string): unknown {
  if (!(error instanceof HoldfastError)) return error;
  const { faults: _, ...context } = error.context;
  const admitted = `${node} is a member already; to give it up: \`holdfast member remove ${node}\` on another node`;
  return new HoldfastError(error.code, { ...context, admitted, token }, { cause: error });
}

async function tokenOf(text: string): Promise<JoinToken> {
  const { readToken } = await import('../../mesh/wire/join-token.ts');
  const token = await readToken(text, Date.now());
  if (token.ok) return token.value;
  throw new HoldfastError(token.error.code, { detail: token.error.detail });
}

async function nodeOf({ node: made, peers }: JoinToken, wanted: string | undefined) {
  expectAnswers({ '--node': made ?? wanted });
  const node = wanted ?? made ?? (await askNode(peers.map((peer) => peer.node)));
  if (made === null || made === node) return node;
  const detail = `made for ${made}, not for ${node}`;
  throw new HoldfastError('INVITATION_MISMATCH', { detail });
}
