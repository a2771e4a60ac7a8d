/**
 * `holdfast init` creates a cluster: it makes the key and the configuration of the first node, and overwrites
 * nothing. `--start` starts the service. `--invite` prints a command and a token for each further machine.
 */

import { foundedFileText, writeConfig } from '../../config/new-file.ts';
import type { RequestOf } from '../../operator/api/operator.ts';
import { type CommandContext, printResult, usage } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import type { Lines } from '../render/terminal.ts';
import {
  type Addresses,
  addressesOf,
  ask,
  askAddresses,
  askNode,
  askSecondAddress,
  checkName,
  expectAnswers,
} from './answers.ts';
import { type PlaceOptions, placeOf, prepare } from './new-node.ts';
import { startService } from './systemd-unit.ts';
import { chooseTimeouts, findHypervisor, renderTimeouts, type TimeoutOptions } from './timeouts.ts';
import { admitCluster, testedAddress } from './witness.ts';

export type InitOptions = PlaceOptions &
  TimeoutOptions & {
    readonly cluster?: string;
    readonly node?: string;
    readonly address?: readonly string[];
    readonly witness?: string;
    /** The device of the clients' network. */
    readonly public?: string;
    /** The names of the nodes to invite. */
    readonly invite?: readonly string[];
  };

type Invited = {
  readonly node: string;
  readonly role: RequestOf<'invite'>['role'];
  readonly addresses: Addresses;
};

/** The command for another machine. It holds no secret, and asks for the token. */
type Join = { readonly node: string; readonly command: string; readonly token: string };

const INVITATION_MS = 3_600_000;

/** @throws {HoldfastError} USAGE, what `new-node.ts` throws, and what the file is refused for. */
export async function init(context: CommandContext, options: InitOptions): Promise<ExitCode> {
  const { start = false, invite = [] } = options;
  if (invite.length > 0 && !start) {
    throw usage('--invite needs a running daemon: add --start');
  }
  const hypervisor = await findHypervisor();
  const timeouts = chooseTimeouts(options, hypervisor);
  const place = await placeOf(options, context.socket ?? null);
  const { clusterId, node, addresses } = await complete(options);
  const witness =
    options.witness === undefined
      ? undefined
      : await testedAddress(options.witness, { mustBeBlank: true });
  const { peerId } = await prepare(place, addresses);
  if (witness !== undefined) await admitCluster(context, witness, { clusterId, peerIds: [peerId] });
  const { path } = place;
  const interconnects = Object.keys(addresses);
  const members = [{ node, number: 1, peerId, addresses }];
  const text = foundedFileText({
    clusterId,
    node,
    timeouts,
    interconnects,
    members,
    witness,
    ...place,
  });
  await writeConfig(path, text);
  const unknown = Object.fromEntries(interconnects.map((over) => [over, 'HOST:PORT']));
  const invited = invite.map((name) => ({
    node: name,
    role: 'voter' as const,
    addresses: unknown,
  }));
  const joins = start ? await begin(context, invited) : null;
  const result = { ok: true, clusterId, node, peerId, timeouts, hypervisor, witness, config: path };
  return printResult(context, { ...result, joins: joins ?? [] }, [
    `${node} is the first member of cluster ${clusterId}${start ? ', and it runs' : ''}.`,
    `Its configuration is in ${path}.`,
    ...(witness === undefined
      ? []
      : [`Its witness is ${witness}.`, 'The witness votes when the second server has joined.']),
    ...renderTimeouts(timeouts, hypervisor),
    ...(options.public === undefined ? [] : await chooseAddresses(options.public)),
    ...nextSteps(path, joins),
  ]);
}

async function chooseAddresses(device: string): Promise<Lines> {
  const { checkVirtualMac, trialOn } = await import('../doctor/virtual-mac.ts');
  const { level, text } = checkVirtualMac(device, await trialOn(device));
  return [
    `Put floating addresses on ${level === 'good' ? 'a virtual MAC' : `${device} itself`}, because`,
    `${text}.`,
  ];
}

/** Starts the daemon, and invites the other nodes. */
export async function begin(context: CommandContext, invited: readonly Invited[]) {
  await startService(context, ({ quorate, leader }) => quorate && leader !== null);
  const joins: Join[] = [];
  for (const invitee of invited) {
    const flags = Object.entries(invitee.addresses).map((pair) => `--address ${pair.join('=')}`);
    const command = `holdfast join --node ${invitee.node} --start ${flags.join(' ')}`;
    joins.push({
      node: invitee.node,
      command,
      token: await invitation(context, invitee),
    });
  }
  return joins;
}

async function invitation(context: CommandContext, { node, role }: Invited): Promise<string> {
  const request = { node, role, lifetimeMs: INVITATION_MS };
  return (await context.client.call('invite', request)).data.token;
}

/** Ends with the command to type. `joins` is null if the daemon was not started. */
export function nextSteps(path: string, joins: readonly Join[] | null): Lines {
  if (joins === null) {
    return [
      '',
      'To add a node later: `holdfast invite` here, `holdfast join --address …` there.',
      'Next, start the daemon:',
      `  holdfast run --config ${path}`,
    ];
  }
  if (joins.length === 0) {
    const next = 'Three voters survive the loss of one. Next, invite each other machine:';
    return ['', next, '  holdfast invite --node NAME'];
  }
  return [
    '',
    'Each of these tokens works once, within an hour.',
    ...joins.flatMap((join) => ['', `${join.node}:`, join.token]),
    '',
    'Next, run one command on each machine, with its addresses, and paste its token:',
    ...joins.map(({ command }) => command),
  ];
}

/** Checks the flags, and then asks for missing values. @throws {HoldfastError} what `answers.ts` throws */
async function complete({ cluster, node, address = [], invite = [] }: InitOptions) {
  expectAnswers({ '--cluster': cluster, '--node': node, '--address': address[0] });
  if (cluster !== undefined) checkName(cluster);
  if (node !== undefined) checkName(node, invite);
  for (const [at, name] of invite.entries()) checkName(name, invite.slice(0, at));
  const given = await addressesOf(address);
  return {
    clusterId: cluster ?? (await ask('Name of the cluster', 'cluster', checkName)),
    node: node ?? (await askNode(invite)),
    addresses:
      address.length > 0
        ? given
        : await askSecondAddress('lan-b', await askAddresses(['lan-a'], given)),
  };
}
