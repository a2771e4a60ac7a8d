/**
 * `holdfast join`: on a new machine, with a token that a member made. Asks the members to admit this
 * node, writes the configuration that it starts with, and says what to do next; `--start` does that.
 *
 * `new-node.ts` finds what is wrong on this machine before the members are asked, since an invitation works
 * once. What fails later is finished by the same command: the members answer the same to the same token, name,
 * key and addresses.
 */
import { joinedFileText, writeConfig } from '../config/new-file.ts';
import { HoldfastError } from '../lib/error.ts';
import type { JoinGrant } from '../mesh/wire/join-protocol.ts';
import type { JoinToken } from '../mesh/wire/join-token.ts';
import type { CommandContext } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { type PlaceOptions, placeOf, prepare } from './new-node.ts';
import { receiveToken, refuseArgument } from './receive-token.ts';
import { startService } from './systemd-unit.ts';

export type JoinOptions = PlaceOptions & {
  readonly node?: string | undefined;
  readonly address?: readonly string[] | undefined;
};

/** For one member on one interconnect; longer than the member itself waits for a majority. */
const ASK_LIMIT_MS = 12_000;

/**
 * `words`: what stands on the command line beside the options; nothing may.
 * @throws {HoldfastError} USAGE, TOKEN_*, INVITATION_*, JOIN_*, what `new-node.ts` throws, and the
 *   reason of a member that refuses
 */
export async function join(
  context: CommandContext,
  words: readonly string[],
  options: JoinOptions,
  socketPath: string | null,
): Promise<ExitCode> {
  const [word] = words;
  if (word !== undefined) return await refuseArgument(word);
  const { start = false, address = [] } = options;
  if (address.length === 0) throw new HoldfastError('USAGE', { detail: '--address is missing' });
  const addresses = await addressesOf(address);
  const place = await placeOf(options, socketPath);
  const text = await receiveToken(context);
  const token = await tokenOf(text);
  const node = nodeOf(token, options.node);
  const identity = await prepare(place, addresses);
  const { askToJoin } = await import('../mesh/libp2p/join-client.ts');
  const asking = (member: string) => context.progress(`asks ${member}`);
  const wish = { token, node, identity, addresses, limitMs: ASK_LIMIT_MS };
  const reply = await askToJoin({ ...wish, asking });
  if (!reply.ok) throw new HoldfastError(reply.error.code, { detail: reply.error.detail });
  const { value: grant } = reply;
  await writeConfig(place.path, joinedFileText({ ...grant, ...place })).catch((error) => {
    throw unfinished(error, node, text);
  });
  // A member that is heard by the others: it has a leader.
  if (start) await startService(context, ({ leader }) => leader !== null);
  const { path } = place;
  return report(context, grant, { peerId: identity.peerId, role: token.role, path, start });
}

/**
 * The members have admitted this node, and it has no configuration. The token is shown, since it may have come
 * through a pipe. It is no secret any more: it brings in nothing but the key of this node.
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

export async function addressesOf(
  words: readonly string[],
): Promise<Readonly<Record<string, string>>> {
  const { isUnspecific, parseEndpoint } = await import('../config/values.ts');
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
    'it receives the log first; `holdfast members` on any member shows how it goes',
  ]);
  return EXIT.ok;
}
