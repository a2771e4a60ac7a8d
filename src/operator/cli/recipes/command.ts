/** `holdfast recipe` writes the file of a group for a common service. It needs no daemon, and overwrites no file. */
import { writeFile } from 'node:fs/promises';
import { checkGroupsFile } from '../../../config/groups-file.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { cidr } from '../../../resources/values.ts';
import type { ClusterSnapshot } from '../../what-if/what-if.ts';
import { ask, checkName, expectAnswers } from '../answers.ts';
import { type CommandContext, printResult } from '../command.ts';
import { checkVirtualMac, trialOn } from '../doctor/virtual-mac.ts';
import type { ExitCode } from '../exit-codes.ts';
import { container } from './container.ts';
import { mariadb } from './mariadb.ts';
import { nfs } from './nfs.ts';
import { nginx } from './nginx.ts';
import { opensmtpd } from './opensmtpd.ts';
import { postgresql } from './postgresql.ts';
import { groupsFile, type Recipe, type Site } from './recipe.ts';
import { redis } from './redis.ts';
import { samba } from './samba.ts';

export const RECIPES: ReadonlyMap<string, Recipe> = new Map(
  Object.entries({ postgresql, mariadb, redis, nginx, samba, nfs, opensmtpd, container }),
);

export type RecipeOptions = {
  readonly disk?: string;
  readonly address?: string;
  readonly device?: string;
  readonly virtualMac?: boolean;
  readonly group?: string;
  readonly directory?: string;
  readonly filesystem: string;
  readonly image?: string;
  readonly engine: string;
  readonly port: number;
  readonly volume: string;
  readonly output: string;
};

/** @throws {HoldfastError} USAGE, NAME_INVALID, FILE_UNWRITABLE */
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
  const site = await siteOf(context, chosen, checkName(options.group ?? name), options);
  const text = groupsFile(chosen, site);
  const { output: file } = options;
  const { wanted, faults } = checkGroupsFile(file, text, null);
  if (wanted === null)
    throw usage(faults.map(({ detail, remedy }) => `${detail} (${remedy})`).join('; '));
  if (file === '-') return printResult(context, { ok: true, text }, [text.trimEnd()]);
  await writeFile(file, text, { flag: 'wx' }).catch((cause: NodeJS.ErrnoException) => {
    const detail =
      cause.code === 'EEXIST' ? 'the file exists; name another with --output' : cause.message;
    throw new HoldfastError('FILE_UNWRITABLE', { file, detail }, { cause });
  });
  const { install, notes } = chosen.write(site);
  return printResult(context, { ok: true, file, group: site.group, install }, [
    `Wrote group ${site.group} to ${file}. Next:`,
    `  on every node:    ${install}`,
    `  for a new disk:   holdfast disk format --type ${site.filesystem} ${site.disk}`,
    `  on one node:      holdfast apply -f ${file}`,
    '',
    ...notes,
  ]);
}

async function siteOf(
  context: CommandContext,
  chosen: Recipe,
  group: string,
  options: RecipeOptions,
): Promise<Site> {
  const hasImage = chosen === container;
  if (!hasImage && options.image !== undefined)
    throw usage('only the recipe `container` takes --image');
  const directory = word(options.directory ?? chosen.directory ?? `/srv/${group}`);
  if (directory !== (chosen.directory ?? directory))
    throw usage(`this service needs ${chosen.directory}; leave out --directory`);
  expectAnswers({
    ...{ '--disk': options.disk, '--address': options.address, '--device': options.device },
    ...(hasImage ? { '--image': options.image } : {}),
  });
  const disk = await answer(options.disk, 'Identity of the shared disk', JSON.stringify);
  const address = await answer(
    options.address,
    'Floating address, such as 192.0.2.10/24',
    checkAddress,
  );
  const device = await answer(options.device, "Device in the clients' network", word);
  const image = hasImage ? await answer(options.image, 'Image', word) : '';
  const { filesystem, engine, port } = options;
  const [ip = ''] = address.split('/');
  return {
    ...{ group, disk, address, ip, device, filesystem, directory },
    ...(await chooseMac(context, device, options.virtualMac)),
    host: ip.includes(':') ? `[${ip}]` : ip,
    run: `/run/holdfast.${group}`,
    container: { image, engine, port, volume: word(options.volume) },
  };
}

async function chooseMac({ client }: CommandContext, device: string, wanted: boolean | undefined) {
  if (wanted !== undefined) return { virtualMac: wanted, macReason: 'the command line said so' };
  // Without a daemon, the trial asks the neighbours that this machine knows.
  const snapshot = await client.get<ClusterSnapshot>('/v1/plan/snapshot').catch(() => null);
  const members = Object.values(snapshot?.data.state.members ?? {}).map(({ member }) => member);
  const { level, text } = checkVirtualMac(device, await trialOn(device, members));
  return { virtualMac: level === 'good', macReason: text };
}

async function answer(
  given: string | undefined,
  question: string,
  check: (text: string) => string,
) {
  return given === undefined ? await ask(question, '', check) : check(given);
}

function checkAddress(text: string): string {
  if (cidr.safeParse(text).success) return word(text);
  throw usage(
    `${text} is no floating address; expected one with its prefix, such as 192.0.2.10/24`,
  );
}

/** The value goes into scripts that run as root, so it must need no quotes. */
function word(text: string): string {
  if (/^[\w/][\w/.:@+-]*$/.test(text)) return text;
  throw usage(`a recipe cannot use "${text}"; use only letters, digits and _ / . : @ + -`);
}

const usage = (detail: string) => new HoldfastError('USAGE', { detail });
