/**
 * A new user follows docs/mirror.md on two fresh machines, with node3 as the witness, up to a served PostgreSQL. Then
 * the daemons restart, and each node loses its power while it owns the group.
 */
import { packageVersion } from '../../../../config/package/bundle.ts';
import { buildWitnessDeb } from '../../../../config/package/deb.ts';
import { hand, Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { commandsUnder, TWO_NODES } from '../first-hour/manual.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

const WITNESS = 3;
/** Gives the second disk of a guest the name that it has in the guide. */
const NAME_THE_DISK = `echo 'KERNEL=="ubdb", SYMLINK+="disk/by-id/virtio-db"' > /etc/udev/rules.d/70-lab.rules
  udevadm control --reload; udevadm trigger --settle /dev/ubdb; test -b /dev/disk/by-id/virtio-db`;

export const firstMirror: Scenario = {
  name: 'first-mirror',
  about: 'docs/mirror.md on fresh machines; a restart of the daemons, and a power loss of each',
  lab: { systemd: true, memoryMb: 900, localDisks: 1 },
  async run(context) {
    const installer = new Installer(context.lab, context.report);
    try {
      await deploy(context, installer);
      await restartDaemons(context, installer);
      await losePower(context, installer);
    } finally {
      await installer.keepLogs();
    }
    return context.report.done();
  },
};

const serversOf = ({ lab }: ScenarioContext): readonly Machine[] => lab.nodes.slice(0, 2);

async function deploy(context: ScenarioContext, installer: Installer): Promise<void> {
  const witness = context.lab.guest(WITNESS);
  await installer.prepare(['qemu-utils', 'dmsetup']);
  const deb = await installer.build(packageVersion(), buildWitnessDeb);
  await witness.ok(`mv ${hand(witness, deb)} /root`);
  for (const server of serversOf(context)) await server.ok(NAME_THE_DISK, LIMIT_MS);
  for (const command of commandsUnder('Deploy it on a mirror', TWO_NODES)) {
    if (command.on !== 'witness') await installer.type(command);
    else {
      await installer.type({ ...command, on: witness.name });
      // A person types more slowly than the witness starts.
      const listens = async () => (await witness.ok('ss -Hltn sport 7401')).trim() !== '';
      await until(listens, { what: 'the witness listens', limitMs: LIMIT_MS, intervalMs: 1_000 });
    }
  }
  await redundant(installer);
  await installer.follow('Use it, and break it', TWO_NODES);
  // The reader of the guide has not synced the packages, which a power loss would then take.
  for (const server of serversOf(context)) await server.ok('sync', LIMIT_MS);
}

/** The unit must neither end the export, nor keep the next daemon from adopting the link. */
async function restartDaemons(context: ScenarioContext, installer: Installer): Promise<void> {
  await redundant(installer);
  const standby = context.lab.guest((await installer.served()).id === 1 ? 2 : 1);
  const exportPid = async () => (await standby.ok('pidof qemu-nbd')).trim();
  const before = await exportPid();
  for (const server of serversOf(context)) {
    await server.ok('systemctl restart holdfast', LIMIT_MS);
    await installer.voting(TWO_NODES);
    await installer.until('each lease is an ordinary one', ({ groups }) =>
      groups.every(({ extension }) => !extension),
    );
  }
  await installer.checkOrder('after a restart of both daemons');
  await redundant(installer);
  context.report.check('the same export still runs', (await exportPid()) === before);
}

/** After each boot, the daemon has to get the kernel's modules by itself. */
async function losePower(context: ScenarioContext, installer: Installer): Promise<void> {
  for (const _ of TWO_NODES) {
    const owner = await installer.served();
    await owner.powerOff();
    await installer.checkOrder(`after ${owner.name} lost its power`);
    await context.lab.boot(owner.id);
    await installer.voting(TWO_NODES);
    await redundant(installer);
  }
  await (await installer.served()).ok('holdfast mirror verify db', LIMIT_MS);
}

async function redundant(installer: Installer): Promise<void> {
  await installer.until(
    'both legs are current',
    ({ groups: [group] }) => group?.mirrors?.[0]?.state === 'redundant',
  );
}
