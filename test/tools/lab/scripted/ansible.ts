/**
 * The Ansible role installs the guides for two servers on fresh machines, each with its example inventory. The operator
 * types only those commands of a guide that the role leaves to them.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { provideBuild } from '../../sandbox/builds.ts';
import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { commandsUnder, TWO_NODES } from '../first-hour/manual.ts';
import { NEEDS_OF_A_MIRROR, prepareForMirror } from '../first-hour/on-a-mirror.ts';
import { Playbook } from '../first-hour/playbook.ts';
import { guestAddress } from '../kernel/network.ts';
import { ownAddress } from '../routed/addresses.ts';
import { startBalancer } from '../routed/recipes.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { firstCloud } from './first-cloud.ts';

type Guide = {
  readonly heading: string;
  readonly inventory: string;
  /** Answers the variables that the inventory lacks. */
  prepare(context: ScenarioContext, installer: Installer): Promise<object>;
  /** Answers the variables as they are in the end. */
  afterwards?(site: Site): Promise<object>;
};

type Site = ScenarioContext & {
  readonly installer: Installer;
  readonly playbook: Playbook;
  readonly variables: object;
};

/** The first one is the kernel's own for user-mode-linux, which wants a program on the host. */
const WATCHDOG = '/dev/watchdog1';
/** The guests have these from the start, because an installation takes them minutes. */
const PACKAGES = ['postgresql', 'qemu-utils', 'dmsetup'];
const NOT_TYPED = /^(apt|systemctl|holdfast init|holdfast join) /;

export const ansibleDisk: Scenario = {
  name: 'ansible-disk',
  about:
    'docs/install/shared-disk.md by the Ansible role; metrics, notifications and a watchdog without an outage',
  lab: { systemd: true, memoryMb: 900, nodes: 2, luns: 2, packages: PACKAGES },
  run: following({
    heading: 'Deploy it',
    inventory: 'disk-witness.yaml',
    async prepare(_, installer) {
      const deb = await installer.prepare();
      await installer.follow('Attach an iSCSI disk', TWO_NODES);
      return { holdfast_package: deb };
    },
    afterwards: changeSettings,
  }),
};

export const ansibleMirror: Scenario = {
  name: 'ansible-mirror',
  about: 'docs/install/mirror.md by the Ansible role, with the machine of the witness',
  lab: { ...NEEDS_OF_A_MIRROR, packages: PACKAGES },
  run: following({
    heading: 'Deploy it on a mirror',
    inventory: 'network-witness.yaml',
    prepare: withWitnessMachine,
  }),
};

export const ansibleCloud: Scenario = {
  name: 'ansible-cloud',
  about: 'docs/install/routed-networks.md by the Ansible role: each machine has one NIC',
  lab: { ...firstCloud.lab, packages: PACKAGES },
  run: following({
    heading: 'Deploy it on two cloud VMs',
    inventory: 'one-nic.yaml',
    prepare(context, installer) {
      startBalancer(context.lab);
      return withWitnessMachine(context, installer);
    },
  }),
};

async function withWitnessMachine(context: ScenarioContext, installer: Installer): Promise<object> {
  const { deb, witnessDeb } = await prepareForMirror(context, installer);
  const address = context.lab.router ? ownAddress(3) : guestAddress(3, 3);
  appendFileSync(installer.sshConfig, `Host witness\nHostName ${address}\n`);
  return {
    holdfast_package: deb,
    holdfast_witness_package: witnessDeb,
    holdfast_notifications: [{ syslog: true }],
  };
}

function following(guide: Guide): Scenario['run'] {
  return async (context) => {
    const installer = new Installer(context.lab, context.report);
    await install(context, installer, guide).finally(() => installer.keepLogs());
    return context.report.done();
  };
}

async function install(context: ScenarioContext, installer: Installer, guide: Guide) {
  const { lab, report } = context;
  const program = `${provideBuild('ansible')}/bin/ansible-playbook`;
  const playbook = new Playbook(context, installer, program, `inventories/${guide.inventory}`);
  const fresh = await guide.prepare(context, installer);

  const predicted = await playbook.run(fresh, { check: true });
  const look = 'find /etc /usr/bin /var/cache /var/lib -maxdepth 1 -name "holdfast*" ! -empty';
  const found = (await Promise.all(lab.nodes.map((node) => node.ok(look)))).join('').trim();
  report.check('check mode only reports', predicted.changes > 0 && found === '', found);
  await playbook.run(fresh);
  await installer.voting(TWO_NODES);
  await installer.until('the witness votes', ({ witness }) => witness?.votes && !witness.problem);

  const groups = join(lab.directory, 'db.yaml');
  const variables = { ...fresh, holdfast_groups_file: groups };
  for (const command of commandsUnder(guide.heading, TWO_NODES)) {
    if (command.on === 'witness' || NOT_TYPED.test(command.text)) continue;
    if (lab.router && command.text.startsWith('pg_isready')) await installer.balanced();
    if (command.text.startsWith('holdfast apply')) {
      writeFileSync(groups, await lab.guest(1).ok('cat /root/db.yaml'));
      await playbook.run(variables);
    } else await installer.type(command);
  }
  const last =
    (await guide.afterwards?.({ ...context, installer, playbook, variables })) ?? variables;
  report.check('another run changes nothing', (await playbook.run(last)).changes === 0);
  const { changes } = await playbook.run(last, { check: true });
  report.check('check mode predicts that', changes === 0);
}

async function changeSettings({ lab, report, installer, playbook, variables }: Site) {
  const database = async () => {
    const owner = await installer.served();
    return `${owner.name}: ${await owner.ok('head -n 1 /srv/db/data/postmaster.pid')}`;
  };
  const before = await database();
  for (const node of lab.nodes) await node.ok('modprobe softdog nowayout=0');
  const settings = {
    ...variables,
    holdfast_metrics: '0.0.0.0:9413',
    holdfast_notifications: [{ command: ['/bin/sh', '-c', 'cat >> /root/notified'] }],
    holdfast_watchdog: { device: WATCHDOG, timeout: '60s' },
  };
  await playbook.run(settings);
  await lab.guest(1).ok('holdfast doctor --notify', LIMIT_MS);
  for (const node of lab.nodes) {
    const { status, output } = await node.exec(
      `set -ex; test -s /root/notified; ss -Hltn sport 9413 | grep .; ls -l /proc/[0-9]*/fd 2>&1 | grep ${WATCHDOG}`,
    );
    report.check(`${node.name} notifies, has metrics and feeds its watchdog`, status === 0, output);
  }
  report.check('the database has not restarted', (await database()) === before);

  // Only the daemon finds out that this device is no watchdog. The owner's turn is the risky one.
  const owner = await installer.served();
  const device = `{{ '/dev/null' if inventory_hostname == '${owner.name}' else '${WATCHDOG}' }}`;
  const broken = { ...settings, holdfast_watchdog: { ...settings.holdfast_watchdog, device } };
  const { output } = await playbook.run(broken, { fails: true });
  report.check('a daemon that fails gets its old file', output.includes('the old ones again'));
  await installer.served();
  return settings;
}
