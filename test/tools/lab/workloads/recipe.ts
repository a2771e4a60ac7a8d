/** A shipped service runs with the file that `holdfast recipe` prints. So the loop also tests the recipes. */
import { parse } from 'yaml';
import { holdfastCommand } from '../program.ts';
import type { Place, Resource, ServiceGroup } from './workload.ts';

const LIMIT_MS = 120_000;

/** `options` are further arguments of the command. With `--routed`, they replace the place's address. */
export async function fromRecipe(name: string, place: Place, options = ''): Promise<ServiceGroup> {
  const { lab, group, address } = place;
  const site = `--group ${group} --disk ${(await lab.diskParameters(0))['identity']}`;
  const recipe = `${await holdfastCommand()} recipe ${name} ${site} ${options}`;
  // The trial of a virtual MAC needs a known neighbour.
  const command = options.includes('--routed')
    ? recipe
    : `busybox ping -c 1 10.99.3.12 >/dev/null; ${recipe} --address ${address}/24`;
  const [{ name: _, resources, ...keys }] = parse(await lab.guest(1).ok(command, LIMIT_MS)).groups;
  const [, filesystem, ...rest] = resources as readonly Resource[];
  return {
    keys,
    mountOptions: (filesystem?.['options'] ?? []) as readonly string[],
    resources: rest,
  };
}
