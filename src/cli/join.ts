/**
 * `holdfast join` asks the members to admit this machine, and writes its configuration.
 *
 * An invitation works once, so `new-node.ts` checks this machine first. If a later step fails, the same command
 * finishes the work: the members repeat their answer for the same token, name, key and addresses.
 */

import { joinedFileText, writeConfig } from '../config/new-file.ts';
import { isUnspecific, parseEndpoint } from '../config/values.ts';
import { HoldfastError } from '../lib/error.ts';
import type { JoinGrant } from '../mesh/wire/join-protocol.ts';
import type { JoinToken } from '../mesh/wire/join-token.ts';
import type { CommandContext } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { type PlaceOptions, placeOf, prepare } from './new-node.ts';
import { receiveToken, refuseArgument } from './receive-token.ts';
import { startService } from './systemd-unit.ts';

export type JoinOptions = PlaceOptions & {
  readonly node?: string;
  readonly address?: readonly string[];
};

/** For one member on one interconnect; longer than the member itself waits for a majority. */
const ASK_LIMIT_MS = 12_000;

/** @throws {HoldfastError} USAGE, TOKEN_*, INVITATION_*, JOIN_*, an error of `new-node.ts`, or a refusal */
export async function join(
  context: CommandContext,
  options: JoinOptions,
  { args: [word] }: { readonly args: readonly string[] },
): Promise<ExitCode> {
  if (word !== undefined) return await refuseArgument(word);
  const { start = false, address = [] } = options;
  if (address.length === 0) throw new HoldfastError('USAGE', { detail: '--address is missing' });
  const addresses = addressesOf(address);
  const place = await placeOf(options, context.socket ?? null);
  const text = await receiveToken(context);
  const token = await tokenOf(text);
  const node = nodeOf(token, options.node);
  const identity = await prepare(place, addresses);
  const { askToJoin } = await import('../mesh/libp2p/join-client.ts');
  const asking = (member: string) => context.progress(`asks ${member}`);
  const request = { token, node, identity, addresses, limitMs: ASK_LIMIT_MS };
  const reply = await askToJoin({ ...request, asking });
  if (!reply.ok) throw new HoldfastError(reply.error.code, { detail: reply.error.detail });
  const { value: grant } = reply;
  await writeConfig(place.path, joinedFileText({ ...grant, ...place })).catch((error) => {
    throw unfinished(error, node, text);
  });
  // A node that knows a leader is connected to the cluster.
  if (start) await startService(context, ({ leader }) => leader !== null);
  const { path } = place;
  return report(context, grant, { peerId: identity.peerId, role: token.role, path, start });
}

/**
 * The error for a node that was admitted but has no configuration. It shows the token, which may have come through
 * a pipe. The token is no longer a secret, because it now works only with this node's key.
 */
function unfinished(error: unknown, node: string, token: string): unknown {
  if (!(error instanceof HoldfastError)) return error;
  const { faults: _, ...context } = error.context;
  const admitted = `${node} is a member already; to give it up: \`holdfast leave ${node}\` on another node`;
  return new HoldfastError(error.code, { ...context, admitted, token }, { cause: error });
}

async function tokenOf(text: string): Promise<JoinToken> {
  const { readToken } = await import('../mesh/wire/join-token.ts');
  const token = await readToken(text, Date.now());
  if (token.ok) return token.value;
  throw new HoldfastError(token.error.code, { detail: token.error.detail });
}

function nodeOf({ node: made }: JoinToken, wanted: string | undefined): string {
  const node = wanted ?? made;
  if (node === null) throw new HoldfastError('USAGE', { detail: '--node is missing' });
  if (made === null || made === node) return node;
  const detail = `made for ${made}, not for ${node}`;
  throw new HoldfastError('INVITATION_MISMATCH', { detail });
}

export function addressesOf(words: readonly string[]): Readonly<Record<string, string>> {
  const addresses = new Map<string, string>();
  for (const word of words) {
    const [over = '', address = ''] = word.split(/=(.*)/s);
    const parsed = parseEndpoint(address);
    if (over === '' || parsed === null || isUnspecific(parsed.host)) {
      throw new HoldfastError('ADDRESS_INVALID', { address: word });
    }
    if (addresses.has(over)) throw new HoldfastError('DUPLICATE_NAME', { interconnect: over });
    addresses.set(over, address);
  }
  return Object.fromEntries(addresses);
}

type Joined = {
  readonly peerId: string;
  readonly role: string;
  readonly path: string;
  readonly start: boolean;
};

function report(
  context: CommandContext,
  grant: JoinGrant,
  { peerId, role, path, start }: Joined,
): ExitCode {
  const { clusterId, node, number, members } = grant;
  if (context.json) {
    context.printJson({ ok: true, clusterId, node, number, peerId, role, config: path });
    return EXIT.ok;
  }
  const others = members.filter((member) => member.node !== node).map((member) => member.node);
  context.print([
    `${node} is member ${number} of cluster ${clusterId}, as a ${role}, beside ${others.join(', ')}`,
    ...(start
      ? [`it runs, with the configuration in ${path}`]
      : [
          `its configuration is in ${path}; look at it, then start its daemon:`,
          `  holdfast run --config ${path} --node ${node}`,
        ]),
    'it receives the log first; `holdfast members` on any member shows the progress',
  ]);
  return EXIT.ok;
}
