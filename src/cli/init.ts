/**
 * `holdfast init` creates a cluster: it makes the key and the configuration of the first node, and overwrites
 * nothing. `--start` starts the service. `--invite` prints a command and a token for each further machine.
 */

import { hostname } from 'node:os';
import { createInterface, type Interface } from 'node:readline/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { InviteAnswer } from '../api/operator.ts';
import { foundedFileText, writeConfig } from '../config/new-file.ts';
import { HoldfastError } from '../lib/error.ts';
import type { CommandContext } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { addressesOf } from './join.ts';
import { type PlaceOptions, placeOf, prepare } from './new-node.ts';
import { startService, USUAL_DIRECTORY } from './systemd-unit.ts';

export type InitOptions = Partial<PlaceOptions> & {
  readonly cluster?: string;
  readonly node?: string;
  readonly address?: readonly string[];
  readonly profile?: string;
  /** The names of the nodes to invite. */
  readonly invite?: readonly string[];
};

type Answers = Awaited<ReturnType<typeof complete>>;

/** The command for another machine. It holds no secret, and asks for the token. */
type Join = { readonly node: string; readonly command: string; readonly token: string };

const INVITATION_MS = 3_600_000;
const FOUNDING_TRIES = 100;
const FOUNDING_PAUSE_MS = 100;

/** @throws {HoldfastError} USAGE, what `new-node.ts` throws, and what the file is refused for. */
export async function init(context: CommandContext, options: InitOptions): Promise<ExitCode> {
  const { start = false, invite = [] } = options;
  if (invite.length > 0 && !start) {
    throw new HoldfastError('USAGE', { detail: '--invite needs a running daemon: add --start' });
  }
  const answers = await complete(options);
  const addresses = addressesOf(answers.address);
  const place = await placeOf({ ...options, ...answers }, context.socket ?? null);
  const { peerId } = await prepare(place, addresses);
  const { cluster: clusterId, node, profile } = answers;
  const { path, ...here } = place;
  const interconnects = Object.keys(addresses);
  const members = [{ node, number: 1, peerId, addresses }];
  const text = foundedFileText({ clusterId, node, profile, interconnects, members, ...here });
  await writeConfig(path, text);
  const joins = start ? await begin(context, invite, interconnects) : [];
  if (context.json) context.printJson({ ok: true, clusterId, node, peerId, config: path, joins });
  else context.print(start ? begun(answers, joins) : nextSteps(answers, path));
  return EXIT.ok;
}

/** Starts the daemon, and invites the other nodes. */
async function begin(
  context: CommandContext,
  invited: readonly string[],
  interconnects: readonly string[],
): Promise<readonly Join[]> {
  await startService(context, ({ quorate, leader }) => quorate && leader !== null);
  const addresses = interconnects.map((over) => `--address ${over}=HOST:PORT`).join(' ');
  const joins: Join[] = [];
  for (const node of invited) {
    const command = `holdfast join --node ${node} --start ${addresses}`;
    joins.push({ node, command, token: await invitation(context, node) });
  }
  return joins;
}

/** Retries until the first leader has committed the creation of the cluster. */
async function invitation(context: CommandContext, node: string): Promise<string> {
  const request = { node, role: 'voter', lifetimeMs: INVITATION_MS };
  for (let left = FOUNDING_TRIES; ; left -= 1) {
    try {
      return (await context.client.post<InviteAnswer>('/v1/invitations', request)).data.token;
    } catch (error) {
      if (left === 0 || (error as { code?: unknown }).code !== 'NO_CLUSTER') throw error;
      await sleep(FOUNDING_PAUSE_MS);
    }
  }
}

function begun({ cluster, node }: Answers, joins: readonly Join[]): readonly string[] {
  const first = `${node} runs, and is the first member of cluster ${cluster}`;
  if (joins.length === 0) {
    return [first, 'to add a node, run `holdfast invite` here and `holdfast join` there'];
  }
  return [
    first,
    'within an hour, run one of these commands on each other machine, with its own addresses:',
    ...['', ...joins.map(({ command }) => command), ''],
    'each command asks for its token, which works once:',
    ...joins.flatMap((join) => ['', `${join.node}:`, join.token]),
  ];
}

function nextSteps({ cluster, node }: Answers, path: string): readonly string[] {
  return [
    `${node} is the first member of cluster ${cluster}; its configuration is in ${path}`,
    'start its daemon:',
    `  holdfast run --config ${path}`,
    'to add a node, run the first command here, and the second on the new machine:',
    '  holdfast invite --node NAME',
    '  holdfast join --address lan-a=HOST:PORT --address lan-b=HOST:PORT --data-directory DIR',
    'three members survive the loss of one; add groups with `holdfast apply`',
  ];
}

/** Asks for missing values. @throws {HoldfastError} USAGE if stdin is no terminal */
async function complete(options: InitOptions) {
  const { cluster, node, address = [], profile, dataDirectory } = options;
  const missing = [
    ...(cluster === undefined ? ['--cluster'] : []),
    ...(node === undefined ? ['--node'] : []),
    ...(address.length < 2 ? ['--address (at least twice)'] : []),
  ];
  if (missing.length > 0 && process.stdin.isTTY !== true) {
    throw new HoldfastError('USAGE', { detail: `missing: ${missing.join(', ')}` });
  }
  const asked = missing.length === 0 ? null : createInterface(process.stdin, process.stderr);
  try {
    return {
      cluster: cluster ?? (await ask(asked, 'name of the cluster', 'cluster')),
      node: node ?? (await ask(asked, 'name of this node', hostname().split('.')[0] ?? 'node1')),
      address: address.length >= 2 ? address : await askAddresses(asked, address),
      profile: profile ?? 'fast',
      dataDirectory:
        dataDirectory ?? (await ask(asked, 'directory for its key and log', USUAL_DIRECTORY)),
    };
  } finally {
    asked?.close();
  }
}

async function ask(terminal: Interface | null, words: string, usual: string): Promise<string> {
  const answer = (await terminal?.question(`${words} [${usual}]: `)) ?? '';
  return answer.trim() === '' ? usual : answer.trim();
}

async function askAddresses(
  terminal: Interface | null,
  known: readonly string[],
): Promise<readonly string[]> {
  const addresses = [...known];
  while (addresses.length < 2) {
    const usual = `lan-${addresses.length === 0 ? 'a' : 'b'}`;
    const name = await ask(terminal, `interconnect ${addresses.length + 1}`, usual);
    const where = (await terminal?.question(`address of this node on ${name} (HOST:PORT): `)) ?? '';
    addresses.push(`${name}=${where.trim()}`);
  }
  return addresses;
}
