/** What the guides with a mirror have in common: two servers, and node3 as the witness. */
import { packageVersion } from '../../../../config/package/bundle.ts';
import { buildWitnessDeb } from '../../../../config/package/deb.ts';
import { type LabOptions, until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { ScenarioContext } from '../scenario.ts';
import { hand, type Installer, LIMIT_MS } from './installer.ts';
import { commandsUnder, TWO_NODES } from './manual.ts';

export const NEEDS_OF_A_MIRROR: LabOptions = { systemd: true, memoryMb: 900, localDisks: 1 };

export const WITNESS = 3;
/** Gives the second disk of a guest the name that it has in the guide. */
const NAME_THE_DISK = `echo 'KERNEL=="ubdb", SYMLINK+="disk/by-id/virtio-db"' > /etc/udev/rules.d/70-lab.rules
  udevadm control --reload; udevadm trigger --settle /dev/ubdb; test -b /dev/disk/by-id/virtio-db`;

export const serversOf = ({ lab }: ScenarioContext): readonly Machine[] => lab.nodes.slice(0, 2);

/** Prepares the machines and their disks. Answers the paths of both packages. */
export async function prepareForMirror(context: ScenarioContext, installer: Installer) {
  const deb = await installer.prepare(['qemu-utils', 'dmsetup']);
  const witnessDeb = await installer.build(packageVersion(), buildWitnessDeb);
  for (const server of serversOf(context)) await server.ok(NAME_THE_DISK, LIMIT_MS);
  return { deb, witnessDeb };
}

/** Types the commands under the heading, and waits for the first copy. */
export async function deployOnMirror(
  context: ScenarioContext,
  installer: Installer,
  heading: string,
): Promise<void> {
  const witness = context.lab.guest(WITNESS);
  const { witnessDeb } = await prepareForMirror(context, installer);
  await witness.ok(`mv ${hand(witness, witnessDeb)} /root`);
  await followOnMirror(context, installer, heading);
}

/** As `deployOnMirror`, on machines that are prepared and have their packages in /root. */
export async function followOnMirror(
  context: ScenarioContext,
  installer: Installer,
  heading: string,
): Promise<void> {
  const witness = context.lab.guest(WITNESS);
  for (const command of commandsUnder(heading, TWO_NODES)) {
    // The guide for a cloud lets its reader wait for the balancer.
    if (context.lab.router && command.text.startsWith('pg_isready')) await installer.balanced();
    if (command.on !== 'witness') await installer.type(command);
    else {
      await installer.type({ ...command, on: witness.name });
      // A person types more slowly than the witness starts.
      const listens = async () => (await witness.ok('ss -Hltn sport 7401')).trim() !== '';
      await until(listens, { what: 'the witness listens', limitMs: LIMIT_MS, intervalMs: 1_000 });
    }
  }
  await installer.redundant();
  // The reader of the guide has not synced the packages, which a power loss would then take.
  for (const server of serversOf(context)) await server.ok('sync', LIMIT_MS);
}

/** After each boot, the daemon has to get the kernel's modules by itself. */
export async function losePowerOfEach(
  context: ScenarioContext,
  installer: Installer,
): Promise<void> {
  for (const _ of TWO_NODES) {
    const owner = await installer.served();
    await owner.powerOff();
    await installer.checkOrder(`after ${owner.name} lost its power`);
    await context.lab.boot(owner.id);
    await installer.voting(TWO_NODES);
    await installer.redundant();
  }
}
