/**
 * The manual on the kernel that servers run, under QEMU. Unlike user-mode Linux, it has the families inet and arp of
 * nftables, AppArmor, an initramfs and a watchdog chip. The clients' device is a bond, which also carries a VLAN.
 */
import { Watch } from '../clients.ts';
import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { commandsUnder, TWO_NODES } from '../first-hour/manual.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import { FLOATING_IP } from '../lab-config.ts';
import { turnsOf } from '../recording/watch/double-answers.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

/** An emulated CPU is about thirty times slower. */
export const TIMEOUTS = '--detection 3s --lease 30s';
const VLAN_ADDRESS = '10.99.7.100';
const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id';
const WAIT = { limitMs: LIMIT_MS, intervalMs: 2_000 };

type Story = ScenarioContext & { readonly installer: Installer };
/** Begins a fault, and answers how to end it. */
type Fault = (scenario: Story, owner: Machine) => Promise<() => Promise<void>>;

const FAULTS: Readonly<Record<string, Fault>> = {
  async 'a cut'({ lab }, owner) {
    await lab.cut(...([0, 1, 2] as const).map((network) => ({ guest: owner.id, network })));
    return () => lab.restoreAll();
  },
  async 'a power loss'({ lab }, owner) {
    await owner.powerOff();
    return () => lab.boot(owner.id);
  },
  async 'a kernel panic'({ report }, owner) {
    const chip = await owner.ok('cd /sys/class/watchdog/watchdog0; cat identity state');
    report.check('the guardian feeds the chip', chip === 'i6300ESB timer\nactive\n', chip);
    const before = await owner.ok(`sysctl -q kernel.panic=0; ${BOOT_ID}`);
    await owner.exec('echo c > /proc/sysrq-trigger', 5_000);
    return async () => {
      const isUp = async () => (await owner.exec('true', 5_000)).status === 0;
      await until(isUp, { what: `${owner.name} boots by itself`, ...WAIT });
      report.check('the watchdog has reset the machine', (await owner.ok(BOOT_ID)) !== before);
    };
  },
};

export const ordinaryKernel: Scenario = {
  name: 'ordinary-kernel',
  about:
    "docs/install/shared-disk.md on Debian's kernel under QEMU; a cut, a power loss, a watchdog's reset",
  lab: { nodes: 2, luns: 2, memoryMb: 1500, systemd: true, qemu: true },
  async run(context) {
    const scenario = { ...context, installer: new Installer(context.lab, context.report) };
    try {
      await deploy(scenario);
      await checkMachine(scenario);
      await bearFaults(scenario);
    } finally {
      await scenario.installer.keepLogs();
    }
    return context.report.done();
  },
};

async function deploy(scenario: Story): Promise<void> {
  const { installer } = scenario;
  await installer.prepare();
  await installer.follow('Attach an iSCSI disk', TWO_NODES);
  const commands = commandsUnder('Deploy it', TWO_NODES);
  // Side by side, because each takes minutes.
  const installs = commands.filter(({ text }) => text.startsWith('apt '));
  await Promise.all(installs.map((command) => installer.type(command)));
  for (const command of commands.filter((candidate) => !installs.includes(candidate))) {
    if (command.text.startsWith('holdfast apply')) await addToManual(scenario);
    const text = command.text.replace(/^holdfast init/, `$& ${TIMEOUTS}`);
    await installer.type({ ...command, text });
  }
  await installer.follow('Use it, and break it', TWO_NODES);
}

/** A second address, more time for both addresses, and the watchdog. */
async function addToManual({ lab, installer }: Story): Promise<void> {
  await lab.guest(1).ok(
    `cd; echo '      - { name: tagged, type: floating-ip, address: ${VLAN_ADDRESS}/24 }' >> db.yaml
     sed -i 's/type: floating-ip/&, start-timeout: 30s, stop-timeout: 30s, monitor-timeout: 30s/' db.yaml`,
  );
  const guard = `echo 'watchdog: { device: /dev/watchdog, timeout: 30s }' >> /etc/holdfast/holdfast.yaml
    sync; systemctl restart holdfast`;
  await Promise.all(lab.nodes.map((node) => node.ok(guard, LIMIT_MS)));
  await installer.voting(TWO_NODES);
}

async function checkMachine({ report, installer }: Story): Promise<void> {
  const owner = await installer.served();
  const shows = async (what: string, command: string, wanted: RegExp): Promise<void> => {
    const { output } = await owner.exec(command);
    report.check(what, wanted.test(output), output.trim());
  };
  await shows("the kernel is Debian's", 'uname -r', /-amd64$/m);
  await shows('it came by an initramfs', 'ls -d /run/initramfs', /^\/run/);
  await shows('AppArmor enforces profiles', 'aa-status --enforced', /^[1-9]/);
  await shows('it has denied nothing', `dmesg | grep -c 'apparmor="DENIED"'`, /^0$/m);
  await shows('the filter has both families', 'nft list tables | sort', /arp h.*\n.*inet h/s);
}

async function bearFaults(scenario: Story): Promise<void> {
  const { lab, report, installer } = scenario;
  const watch = new Watch(lab, FLOATING_IP);
  await watch.ready;
  // Broadcasts, so that each machine hears each question.
  lab.client.spawn(['arping', '-q', '-b', '-I', 'br3', FLOATING_IP]);
  let owner = await installer.served();
  const owners = [owner.id];
  await until(() => watch.heard.length > 0, { what: 'the first owner answers', ...WAIT });
  for (const [name, begin] of Object.entries(FAULTS)) {
    report.say(`${name} hits ${owner.name}`);
    const [victim, survivor] = [owner, lab.guest(owner.id === 1 ? 2 : 1)];
    const end = await begin(scenario, victim);
    const isReady = async () =>
      (await survivor.exec('pg_isready -h /run/holdfast.db/postgresql')).status === 0;
    await until(isReady, { what: `${survivor.name} serves`, ...WAIT });
    await end();
    await installer.voting(TWO_NODES);
    await installer.checkOrder(`after ${name}`);
    const { output } = await victim.exec(`ssh-keyscan -T 30 -t ed25519 ${VLAN_ADDRESS}`);
    report.check('the address in the VLAN answers', output.includes('ssh-ed25519'));
    owner = survivor;
    owners.push(owner.id);
  }
  const heard = turnsOf(watch.heard, FLOATING_IP).map(({ guest }) => guest);
  report.check('each owner was silent once the next spoke', `${heard}` === `${owners}`, `${heard}`);
}
