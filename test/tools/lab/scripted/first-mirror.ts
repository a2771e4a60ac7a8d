/**
 * A new user follows docs/install/mirror.md on two fresh machines, with node3 as the witness, up to a served
 * PostgreSQL. Then the daemons restart, each node loses its power while it owns the group, and the standby and the
 * owner shut down.
 */
import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { TWO_NODES } from '../first-hour/manual.ts';
import {
  deployOnMirror,
  losePowerOfEach,
  NEEDS_OF_A_MIRROR,
  serversOf,
} from '../first-hour/on-a-mirror.ts';
import { until } from '../kernel/index.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

/** When the unit has stopped, this writes its result, and then each map and each program of a mirror that is left. */
const NOTE_LEFTOVERS = `mkdir -p /run/systemd/system/holdfast.service.d
  echo '{ echo $SERVICE_RESULT; cat /sys/block/dm-*/dm/name /sys/block/nbd*/backend 2>/dev/null
    pgrep -a qemu-nbd; pgrep -afx "sleep infinity"; } > /root/leftovers; true' > /run/note-leftovers
  printf '[Service]\\nExecStopPost=sh /run/note-leftovers\\n' > /run/systemd/system/holdfast.service.d/lab.conf
  systemctl daemon-reload`;

export const firstMirror: Scenario = {
  name: 'first-mirror',
  about: 'docs/install/mirror.md on fresh machines; a restart, a power loss and a shutdown of each',
  lab: NEEDS_OF_A_MIRROR,
  async run(context) {
    const installer = new Installer(context.lab, context.report);
    try {
      await deployOnMirror(context, installer, 'Deploy it on a mirror');
      await installer.follow('Use it, and break it', TWO_NODES);
      await restartDaemons(context, installer);
      await losePowerOfEach(context, installer);
      await shutDown(context, installer);
      await (await installer.served()).ok('holdfast mirror verify db', LIMIT_MS);
    } finally {
      await installer.keepLogs();
    }
    return context.report.done();
  },
};

/** The unit must neither end the export, nor keep the next daemon from adopting the link. */
async function restartDaemons(context: ScenarioContext, installer: Installer): Promise<void> {
  await installer.redundant();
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
  await installer.redundant();
  context.report.check('the same export still runs', (await exportPid()) === before);
}

/** The daemon must remove its maps and end its programs while the network is still there. */
async function shutDown(context: ScenarioContext, installer: Installer): Promise<void> {
  const owner = await installer.served();
  const standby = context.lab.guest(owner.id === 1 ? 2 : 1);
  for (const server of [standby, owner]) {
    await server.ok(NOTE_LEFTOVERS, LIMIT_MS);
    await server.exec('systemctl poweroff');
    await until(() => !server.isOn, { what: `${server.name} is off`, limitMs: LIMIT_MS });
    await installer.checkOrder(`after the shutdown of ${server.name}`);
    await context.lab.boot(server.id);
    const left = (await server.ok('cat /root/leftovers')).trim();
    context.report.check('its daemon had left nothing', left === 'success', left);
    await installer.voting(TWO_NODES);
    await installer.redundant();
  }
}
