/** `holdfast recipe` prints the file of a group for a common service. It needs no daemon. */
import { checkGroupsFile } from '../../config/groups-file.ts';
import { cidr } from '../../resources/values.ts';
import { type CommandContext, printResult, snapshotOf, usage } from '../command.ts';
import { checkVirtualMac, trialOn } from '../doctor/virtual-mac.ts';
import type { ExitCode } from '../exit-codes.ts';
import { ask, checkName, expectAnswers } from '../setup/answers.ts';
import { type Choices, groupsFile, RECIPES, type Recipe } from './recipes.ts';

export type RecipeOptions = Partial<
  Omit<Choices, 'macReason' | 'storage' | 'network' | 'volumes' | 'clients'>
> &
  Pick<Choices, 'engine' | 'port'> & {
    readonly volume?: readonly string[];
    readonly clients?: readonly string[] | undefined;
    readonly disk?: string | undefined;
    readonly mirror?: string;
    readonly replicated?: string;
    readonly address?: string;
    readonly routed?: string;
  };

/** @throws {HoldfastError} USAGE, NAME_INVALID */
export async function recipe(
  context: CommandContext,
  name: string | undefined,
  options: RecipeOptions,
): Promise<ExitCode> {
  if (name === undefined) {
    const recipes = [...RECIPES].map(([name, { about }]) => ({ name, about }));
    return printResult(
      context,
      { ok: true, recipes },
      recipes.map(({ name, about }) => `${name.padEnd(12)}${about}`),
    );
  }
  const chosen = RECIPES.get(name);
  if (chosen === undefined)
    throw usage(`there is no recipe ${name}; choose one of ${[...RECIPES.keys()].join(', ')}`);
  const choices = await choose(context, chosen, checkName(options.group ?? name), options);
  const text = groupsFile(name, chosen, choices);
  const { wanted, faults } = checkGroupsFile(name, text, null);
  if (wanted === null)
    throw usage(faults.map(({ detail, remedy }) => `${detail} (${remedy})`).join('; '));
  return printResult(context, { ok: true, text }, [text]);
}

async function choose(
  context: CommandContext,
  chosen: Recipe,
  group: string,
  options: RecipeOptions,
): Promise<Choices> {
  const hasImage = chosen === RECIPES.get('container');
  if (!hasImage && options.image !== undefined)
    throw usage('only the recipe `container` takes --image');
  if (!chosen.needsClients && options.clients !== undefined)
    throw usage('only the recipe `nfs` takes --clients');
  if (chosen !== RECIPES.get('postgresql') && options.replicated !== undefined)
    throw usage('only the recipe `postgresql` takes --replicated; other servers need --mirror');
  const directory = word(options.directory ?? chosen.directory ?? `/srv/${group}`);
  if (directory !== (chosen.directory ?? directory))
    throw usage(`this service needs ${chosen.directory}; leave out --directory`);
  expectAnswers({
    '--disk': options.disk ?? options.mirror ?? options.replicated,
    '--address': options.address ?? options.routed,
    ...(hasImage ? { '--image': options.image } : {}),
    ...(chosen.needsClients ? { '--clients': options.clients } : {}),
  });
  const storage = await chooseStorage(options);
  if (options.routed !== undefined && chosen.needsOneAddress)
    throw usage('the clients of this server must keep one address, so it needs --address');
  const network = await chooseNetwork(options);
  const device = options.device === undefined ? undefined : word(options.device);
  const image = hasImage ? await answer(options.image, 'Image', word) : '';
  const volumes = hasImage ? await chooseVolumes(options) : [];
  const clients = chosen.needsClients
    ? await answer(
        options.clients?.join(),
        'Hosts or networks that may read and write',
        checkClients,
      )
    : [];
  const mac = await chooseMac(
    context,
    device,
    network.kind === 'routed' ? false : options.virtualMac,
  );
  return {
    ...options,
    ...mac,
    group,
    storage,
    network,
    device,
    directory,
    image,
    volumes,
    clients,
  };
}

async function chooseStorage({
  disk,
  mirror,
  replicated,
}: RecipeOptions): Promise<Choices['storage']> {
  if (replicated !== undefined) {
    const nodes = listOf(replicated);
    if (nodes.length !== 2) throw usage('--replicated takes two nodes, such as node1,node2');
    return { type: 'replicated', nodes: nodes.map((node) => checkName(node)) };
  }
  if (mirror === undefined) {
    const identity = await answer(disk, 'Identity of the shared disk', JSON.stringify);
    return { type: 'disk', identity };
  }
  const legs = mirror.split(',').map((leg) => leg.split('='));
  if (legs.length !== 2 || legs.some((leg) => leg.length !== 2))
    throw usage('--mirror takes two nodes with their disks, such as node1=/dev/vdb,node2=/dev/vdb');
  const written = legs.map(([node = '', device = '']) => `"${checkName(node)}": ${word(device)}`);
  return { type: 'mirror', legs: `{ ${written.join(', ')} }` };
}

async function chooseNetwork({ address, routed }: RecipeOptions): Promise<Choices['network']> {
  if (routed !== undefined) return { kind: 'routed', addresses: routed.split(',').map(word) };
  const question = 'Floating address, such as 192.0.2.10/24';
  return { kind: 'shared', addresses: [await answer(address, question, checkAddress)] };
}

/** A container may have no data. If its image declares a volume that is missing here, `apply` names it. */
async function chooseVolumes({ volume }: RecipeOptions): Promise<readonly string[]> {
  const given = volume?.join() ?? (process.stdin.isTTY === true ? undefined : '');
  const question =
    'Directories in which it keeps data, with commas (leave it empty if there are none)';
  return await answer(given, question, (text) => (text === '' ? [] : listOf(text).map(word)));
}

/** The check of the whole file judges each word. */
function checkClients(text: string): readonly string[] {
  if (!listOf(text).includes('')) return listOf(text);
  throw usage('NFS has no login, so name its clients, such as 192.0.2.21,192.0.2.64/28');
}

const listOf = (text: string): readonly string[] => text.split(',').map((item) => item.trim());

async function chooseMac({ client }: CommandContext, device?: string, wanted?: boolean) {
  if (device === undefined && wanted) throw usage('--virtual-mac needs --device');
  if (device === undefined || wanted !== undefined)
    return { virtualMac: wanted ?? false, macReason: 'the command line said so' };
  // Without a daemon, the trial asks the neighbours that this machine knows.
  const snapshot = await snapshotOf({ client }).catch(() => null);
  const members = Object.values(snapshot?.data.state.members ?? {}).map(({ member }) => member);
  const { level, text } = checkVirtualMac(device, await trialOn(device, members));
  return { virtualMac: level === 'good', macReason: text };
}

async function answer<T>(given: string | undefined, question: string, check: (text: string) => T) {
  return given === undefined ? await ask(question, '', check) : check(given);
}

function checkAddress(text: string): string {
  if (cidr.safeParse(text).success) return word(text);
  throw usage(
    `${text} is not a floating address; expected one with its prefix, such as 192.0.2.10/24`,
  );
}

/** The value must need no quotes in YAML. */
function word(text: string): string {
  if (/^[\w/][\w/.:@+-]*$/.test(text)) return text;
  throw usage(`a recipe cannot use "${text}"; use only letters, digits and _ / . : @ + -`);
}
