/**
 * `holdfast init`: the beginning of a cluster, on its first machine. Makes the key, writes a
 * configuration of one member, and says how the others come in. It starts and overwrites
 * nothing. What the flags do not say is asked for on a terminal. With `--start` it does start the
 * service, and with `--invite` it prints the command and the token that each other machine needs.
 */

import { hostname } from 'node:os';
import { createInterface, type Interface } from 'node:readline/promises';
import type { InviteAnswer } from '../api/operator.ts';
import { foundedFileText, writeConfig } from '../config/new-file.ts';
import { HoldfastError } from '../lib/error.ts';
import type { CommandContext } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { addressesOf } from './join.ts';
import { type PlaceOptions, placeOf, prepare } from './new-node.ts';
import { startService, USUAL_DIRECTORY } from './systemd-unit.ts';

export type InitOptions = Partial<PlaceOptions> & {
  readonly cluster?: string | undefined;
  readonly node?: string | undefined;
  readonly address?: readonly string[] | undefined;
  readonly profile?: string | undefined;
  /** With `start`: the names of those that come next. */
  readonly invite?: readonly string[] | undefined;
};

type Answers = {
  readonly cluster: string;
  readonly node: string;
  readonly address: readonly string[];
  readonly profile: string;
  readonly dataDirectory: string;
};

/** What another machine needs: a command without a secret in it, and the token for which it asks. */
type Join = { readonly node: string; readonly command: string; readonly token: string };

/** For one invitation of `--invite`: as long as somebody needs to walk to the other machines. */
const INVITATION_MS = 3_600_000;
const FOUNDING_TRIES = 100;
const FOUNDING_PAUSE_MS = 100;

/** @throws {HoldfastError} USAGE, what `new-node.ts` throws, and what the file is refused for. */
export async function init(
  context: CommandContext,
  options: InitOptions,
  socketPath: string | null,
): Promise<ExitCode> {
  const { start = false, invite = [] } = options;
  if (invite.length > 0 && !start) {
    throw new HoldfastError('USAGE', { detail: '--invite asks the daemon: say --start as well' });
  }
  const answers = await complete(options);
  const addresses = await addressesOf(answers.address);
  const place = await placeOf({ ...options, ...answers }, socketPath);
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

/** Starts the daemon, and answers what each machine that comes next needs. */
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

/** The first leader may not have written the beginning of the cluster yet: then it is asked again. */
async function invitation(context: CommandContext, node: string): Promise<string> {
  const wish = { node, role: 'voter', lifetimeMs: INVITATION_MS };
  for (let left = FOUNDING_TRIES; ; left -= 1) {
    try {
      return (await context.client.post<InviteAnswer>('/v1/invitations', wish)).data.token;
    } catch (error) {
      if (left === 0 || (error as { code?: unknown }).code !== 'NO_CLUSTER') throw error;
      await new Promise((resolve) => setTimeout(resolve, FOUNDING_PAUSE_MS));
    }
  }
}

function begun({ cluster, node }: Answers, joins: readonly Join[]): readonly string[] {
  const first = `${node} runs, and is the first member of cluster ${cluster}`;
  if (joins.length === 0) {
    return [first, 'others come in with `holdfast invite` here and `holdfast join` there'];
  }
  return [
    first,
    'on each other machine, within an hour, with its own addresses:',
    ...['', ...joins.map(({ command }) => command), ''],
    'it asks for a token, which works once:',
    ...joins.flatMap((join) => ['', `${join.node}:`, join.token]),
  ];
}

function nextSteps({ cluster, node }: Answers, path: string): readonly string[] {
  return [
    `${node} is the first member of cluster ${cluster}; its configuration is in ${path}`,
    'start its daemon:',
    `  holdfast run --config ${path}`,
    'then, for each further machine, a token here, and there a command that asks for it:',
    '  holdfast invite --node NAME',
    '  holdfast join --address lan-a=HOST:PORT --address lan-b=HOST:PORT --data-directory DIR',
    'three members bear the loss of one; groups are added with `holdfast apply`',
  ];
}

/** Asks for what is missing. @throws {HoldfastError} USAGE where nobody can be asked. */
async function complete(options: InitOptions): Promise<Answers> {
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
