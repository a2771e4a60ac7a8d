/** A local user without rights who attacks every node. See "The hostile user" in ../README.md. */
import { copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { FUSE_SERVER, plantCommand, removeCommand } from '../hostile-user/commands.ts';
import { everyPlant, type PlantsOf, type Victim } from '../hostile-user/plants.ts';
import { run } from '../kernel/host.ts';
import { LabError } from '../kernel/lab-error.ts';
import type { Lab, Machine } from '../lab.ts';
import type { Site } from '../loop/site.ts';
import type { Fault, Heal } from './fault.ts';

export const hostileUserWith = (plantsOf: PlantsOf): Fault => ({
  name: 'hostile-user',
  reach: 'cluster',
  isBackground: true,
  fits: ({ lab }) => lab !== 'kernel',
  inject: ({ site }) => attack(site, plantsOf),
});

export const hostileUser: Fault = hostileUserWith(everyPlant);

const mountPointsOf = (groups: readonly Victim[]) =>
  groups.flatMap(({ directories }) => directories);

/** @throws LabError GUEST_COMMAND_FAILED if a plant has failed; the others are removed then */
async function attack(site: Site, plantsOf: PlantsOf): Promise<Heal> {
  const { lab, groups, power, rootFiles } = site;
  if (lab.kind !== 'native') throw new LabError('USAGE', 'hostile-user needs --lab native');
  await installFuseServer(lab);
  await rootFiles.watch();
  const plant = (node: Machine, owned: readonly Victim[]) =>
    node.ok(plantCommand(plantsOf(groups, owned), mountPointsOf(owned)));
  const ownedBy = ({ id }: Machine) => groups.filter((group) => site.ownerOf(group).node === id);
  const remove = () => {
    power.beforeDaemon = undefined;
    const nodes = lab.nodes.filter((node) => !power.isAway(node));
    return Promise.all(nodes.map((node) => node.ok(removeCommand(mountPointsOf(groups)))));
  };
  const results = await Promise.allSettled(lab.nodes.map((node) => plant(node, ownedBy(node))));
  const failure = results.find((result) => result.status === 'rejected');
  if (failure !== undefined) {
    await remove();
    throw failure.reason;
  }
  power.beforeDaemon = (node) => plant(node, []);
  return remove;
}

async function installFuseServer({ directory, nodes }: Lab): Promise<void> {
  const program = join(directory, FUSE_SERVER);
  if (existsSync(program)) return;
  const source = join(import.meta.dirname, `../hostile-user/${FUSE_SERVER}.c`);
  await run(['gcc', '-Wall', '-Werror', '-I/usr/include/fuse3', '-o', program, source, '-lfuse3']);
  for (const { share } of nodes) copyFileSync(program, join(share, FUSE_SERVER));
}
