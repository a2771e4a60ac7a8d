/**
 * The Ansible role sets up three fresh machines with two paths to the disk. Then their operator follows the manual
 * to replace a dead server, and to restore a lost cluster.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ANSIBLE } from '../../sandbox/needs.ts';
import { provide } from '../../sandbox/packages.ts';
import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { commandsUnder, THREE_NODES } from '../first-hour/manual.ts';
import { Playbook } from '../first-hour/playbook.ts';
import { secondPortal } from '../multipath.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

const SETTINGS = '/etc/postgresql-common/createcluster.d';

export const secondDay: Scenario = {
  name: 'second-day',
  about: 'the Ansible role; multipath, a new server, backup and restore as in the manual',
  lab: { systemd: true, memoryMb: 900, nodes: 4 },
  async run(context) {
    const installer = new Installer(context.lab, context.report);
    await story(context, installer).finally(() => installer.keepLogs());
    return context.report.done();
  },
};

async function story(context: ScenarioContext, installer: Installer): Promise<void> {
  const { lab, report } = context;
  provide(ANSIBLE, (line) => report.say(line));
  const all = lab.nodes.map(({ name }) => name);
  const playbook = new Playbook(context, installer, 'ansible-playbook', 'inventory.yaml');
  const variables = { holdfast_package: await installer.prepare() };
  await secondPortal(lab);
  await installer.follow('Attach an iSCSI disk', all);
  await playbook.run(variables);
  await installer.voting(THREE_NODES);

  await lab.guest(4).ok('apt-get install -y /root/holdfast_*.deb', LIMIT_MS);
  // The user postgres gets another number on the new server. Debian's own instance would only cost time.
  await lab.guest(4).ok('adduser --system --group earlier');
  const postgresql = `mkdir -p ${SETTINGS}; echo 'create_main_cluster = false' > ${SETTINGS}/lab.conf
    DEBIAN_FRONTEND=noninteractive apt-get install -y postgresql`;
  await Promise.all(lab.nodes.map((node) => node.ok(postgresql, LIMIT_MS)));
  for (const command of commandsUnder('Deploy it')) {
    if (/^holdfast (disk|recipe) /.test(command.text)) await installer.type(command);
  }
  await installer.follow('Use several paths', all);
  const groups = join(lab.directory, 'db.yaml');
  writeFileSync(groups, await lab.guest(1).ok('cat /root/db.yaml'));
  const withGroups = { ...variables, holdfast_groups_file: groups };
  report.check('Ansible defines the group', (await playbook.run(withGroups)).changes > 0);
  const source = await (await installer.served()).ok(
    'lsblk -dno TYPE $(findmnt -no SOURCE /srv/db)',
  );
  report.check('the owner has mounted the multipath map', source.trim() === 'mpath', source.trim());
  report.check('another run changes nothing', (await playbook.run(withGroups)).changes === 0);
  await installer.follow('Use it, and break it');

  await lab.guest(3).powerOff();
  await installer.checkOrder('without node3');
  await installer.standIn(lab.guest(4), lab.guest(3));
  await installer.follow('Replace a dead server');
  await installer.voting(THREE_NODES);
  await lab.guest(1).ok('holdfast group drill db node3', LIMIT_MS);
  await installer.checkOrder('on the new server');

  await installer.follow('Back up');
  const lose = 'systemctl stop holdfast && rm -r /var/lib/holdfast /etc/holdfast';
  await Promise.all(lab.nodes.filter(({ isOn }) => isOn).map((node) => node.ok(lose, LIMIT_MS)));
  const restore = commandsUnder('Restore a lost cluster');
  for (const command of restore.slice(0, -1)) await installer.type(command);
  // The manual's last command would fail, because no node may use the disk yet.
  await lab.guest(1).ok('holdfast online --cluster --no-wait', LIMIT_MS);
  await installer.voting(THREE_NODES);
  // These machines were erased, but have kept their initiator names.
  await installer.until('each machine with an old name is refused the disk', ({ members }) =>
    members.every(({ clash }) => clash),
  );
  for (const node of THREE_NODES)
    await lab.guest(1).ok(`holdfast member inherit ${node}`, LIMIT_MS);
  for (const command of restore.slice(-1)) await installer.type(command);
  await installer.checkOrder('in the restored cluster');
}
