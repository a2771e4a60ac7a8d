/**
 * A new user follows docs/install/shared-disk.md on two fresh machines, up to a served PostgreSQL. Then come a power
 * loss, a third server, an upgrade, `remove`, `install` and `purge`. Nothing may be left behind.
 */
import { isDeepStrictEqual } from 'node:util';
import { packageVersion } from '../../../../config/package/bundle.ts';
import { daemonPid } from '../daemon-process.ts';
import { hand, Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { inventory, leftBehind } from '../first-hour/inventory.ts';
import { commandsUnder, MOST_COMMANDS, THREE_NODES, TWO_NODES } from '../first-hour/manual.ts';
import { until } from '../kernel/index.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

export const firstHour: Scenario = {
  name: 'first-hour',
  about:
    'docs/install/shared-disk.md on fresh machines; upgrade, remove, install and purge leave nothing',
  lab: { systemd: true, memoryMb: 900, luns: 2 },
  async run(context) {
    const installer = new Installer(context.lab, context.report);
    const summary = await story(context, installer).finally(() => installer.keepLogs());
    return { ...context.report.done(), summary };
  },
};

async function story(context: ScenarioContext, installer: Installer) {
  const { lab, report } = context;
  await installer.prepare();
  await installer.follow('Attach an iSCSI disk');
  const { before, ...deployed } = await deploy(context, installer);
  for (const command of commandsUnder('Find the identity'))
    await installer.type({ ...command, shows: ['group db', 'witness', 'node1 (sd', 'node2 (sd'] });
  await installer.follow('Use it, and break it', TWO_NODES);
  const owner = await installer.served();
  await owner.powerOff();
  await installer.checkOrder(`after ${owner.name} lost its power`);
  await lab.boot(owner.id);
  await installer.voting(TWO_NODES);

  for (const command of commandsUnder('Add a third server')) {
    if (command.text.startsWith('holdfast invite')) before.push(await inventory(lab.guest(3)));
    await installer.type(command);
  }
  await installer.voting(THREE_NODES);
  await installer.until('the witness stands by', ({ witness }) => witness?.votes === false);

  const left = async () =>
    (await Promise.all(lab.nodes.map(inventory))).flatMap((now, i) =>
      leftBehind(before[i] ?? [], now).map((item) => `node${i + 1}: ${item}`),
    );
  const inUse = await left();
  const unseen = ['file', 'process', 'mount', 'address', 'filter', 'cgroup', 'unit'].filter(
    (kind) => !inUse.some((item) => item.includes(`: ${kind} `)),
  );
  report.check(
    'the search for leftovers sees a running cluster',
    unseen.length === 0,
    `unseen: [${unseen}]`,
  );

  await rebootOwner(context, installer);
  await changePackages(context, installer);
  await installer.follow('Remove Holdfast');
  const [disk] = await lab.reservations(1, LIMIT_MS);
  const found = [
    ...(await left()),
    ...Object.values(disk?.keys ?? {}).map((key) => `disk: key ${key}`),
  ];
  report.check('nothing is left behind', disk !== undefined && found.length === 0, `[${found}]`);
  return { ...deployed, leftBehind: found };
}

/** `before` is each machine before Holdfast's first command, so that Debian's packages do not count as leftovers. */
async function deploy({ lab, report }: ScenarioContext, installer: Installer) {
  const wanted = commandsUnder('Deploy it', TWO_NODES);
  const earlier = installer.typed.length;
  const beganMs = performance.now();
  let before: (readonly string[])[] = [];
  for (const command of wanted) {
    if (command.text.startsWith('holdfast init'))
      before = await Promise.all(lab.nodes.slice(0, 2).map(inventory));
    await installer.type(command);
    if (!command.text.startsWith('holdfast init')) continue;
    const file = await lab.guest(1).ok('cat /etc/holdfast/holdfast.yaml');
    report.check('`init` is patient with a virtual machine', file.includes('detection: 1s'));
  }
  const seconds = Math.round((performance.now() - beganMs) / 1000);
  const typed = installer.typed.slice(earlier);
  await installer.voting(TWO_NODES);
  const nice = await lab.guest(1).ok(`ps -o nice= ${await daemonPid(lab.guest(1))}`);
  report.check('the unit lets the daemon raise its priority', nice.trim() === '-10', nice.trim());
  const { epoch } = await installer.until('the group exists', ({ groups }) => groups[0]);
  report.check('the first owner still serves', epoch === 1, `epoch ${epoch}`);
  report.check(
    `at most ${MOST_COMMANDS} commands lead to a database`,
    typed.length <= MOST_COMMANDS,
    `${typed.length} in ${seconds} s`,
  );
  return {
    before,
    commands: typed.length,
    seconds,
    typedFromManual: isDeepStrictEqual(typed, wanted),
  };
}

async function rebootOwner({ lab, report }: ScenarioContext, installer: Installer): Promise<void> {
  const owner = await installer.served();
  const other = lab.guest(owner.id === 1 ? 2 : 1);
  // A guest cannot boot by itself.
  const bootAgain = async () => {
    const isDown = async () =>
      (await other.exec(`ssh-keyscan -T 20 ${owner.name} | grep -q .`)).status !== 0;
    await until(isDown, { what: `${owner.name} goes down`, limitMs: LIMIT_MS, intervalMs: 2_000 });
    await owner.powerOff();
    await lab.boot(owner.id);
  };
  const [output] = await Promise.all([
    other.ok(`holdfast reboot ${owner.name}`, LIMIT_MS),
    bootAgain(),
  ]);
  report.check('`holdfast reboot` brings the owner back', output.includes('is back'), output);
  await installer.checkOrder(`after the reboot of ${owner.name}`);
  const { missing } = JSON.parse(
    await owner.ok('holdfast debug report --json /lab/report.tar.gz', LIMIT_MS),
  );
  report.check('`holdfast debug report` finds all its parts', missing.length === 0, `${missing}`);
}

async function changePackages(
  { lab, report }: ScenarioContext,
  installer: Installer,
): Promise<void> {
  const version = packageVersion().replace(/\d+$/, (patch) => `${Number(patch) + 1}`);
  const newer = await installer.build(version);
  const serving = await installer.served();
  const postmaster = () => serving.ok('head -n 3 /srv/db/data/postmaster.pid || true');
  const before = await postmaster();
  await serving.ok('systemctl restart holdfast', LIMIT_MS);
  await installer.voting(THREE_NODES);
  for (const node of lab.nodes) {
    await node.ok(`rm /root/holdfast_*.deb; mv ${hand(node, newer)} /root`);
    for (const command of commandsUnder('Upgrade')) {
      await installer.type({
        ...command,
        on: node.name,
        text: command.text.replace('node1', node.name),
      });
    }
    const runs = JSON.parse(await node.ok('holdfast status --json')).data.version;
    report.check(`the daemon of ${node.name} is upgraded`, runs === version, runs);
  }
  await installer.checkOrder('after the upgrade');
  await installer.until('each lease is an ordinary one', ({ groups }) =>
    groups.every(({ extension }) => !extension),
  );
  const after = await postmaster();
  report.check(
    'a restart and the upgrade left PostgreSQL running',
    /^\d+/.test(after) && after === before,
  );

  const owner = await installer.served();
  await owner.ok('apt-get remove -y holdfast', LIMIT_MS);
  await owner.ok('apt-get install -y /root/holdfast_*.deb', LIMIT_MS);
  await installer.voting(THREE_NODES);
  report.check('the removal handed the group over', (await installer.served()) !== owner);
  await installer.checkOrder(`after remove and install on ${owner.name}`);
}
