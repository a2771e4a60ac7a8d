/**
 * The network tools of other distributions beside a serving cluster. node1 has firewalld and NetworkManager, as RHEL
 * does, and node2 has netplan, as Ubuntu does. They manage the NIC that carries the only interconnect and the clients.
 *
 * It runs under QEMU, because firewalld needs the family inet of nftables.
 */
import { networkWitness, witnessSecret } from '../failover-lab.ts';
import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { TWO_NODES } from '../first-hour/manual.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

const ADDRESS = '10.99.2.100';
/** With an emulated CPU, a reload may take the node's own address away for seconds. */
const TIMEOUTS = '--detection 6s --lease 30s';
const INSTALL_LIMIT_MS = 1_500_000;
const WAIT = { limitMs: 300_000, intervalMs: 2_000 };

const INSTALL = 'DEBIAN_FRONTEND=noninteractive apt-get install -y';
const AS_RHEL = `set -e
  mkdir -p /etc/NetworkManager/conf.d
  printf '%s\\n' '[main]' 'no-auto-default=*' '[keyfile]' 'unmanaged-devices=*,except:interface-name:eth2' \\
    > /etc/NetworkManager/conf.d/lab.conf
  ${INSTALL} --no-install-recommends firewalld network-manager
  systemctl start firewalld NetworkManager
  nmcli connection add type ethernet con-name lan ifname eth2 \\
    ipv4.method manual ipv4.addresses 10.99.2.11/24 ipv6.method ignore
  nmcli connection up lan
  firewall-cmd --permanent --add-port=7400/tcp --add-port=7400/udp; firewall-cmd --reload`;
/** The NIC is flushed first, because systemd-networkd 252 loops on an address that has no broadcast address. */
const AS_UBUNTU = `set -e
  ${INSTALL} --no-install-recommends netplan.io
  mkdir -p /etc/netplan; install -m 600 /dev/null /etc/netplan/lab.yaml
  echo 'network: { version: 2, ethernets: { eth2: { addresses: [10.99.2.12/24] } } }' > /etc/netplan/lab.yaml
  ip address flush dev eth2; systemctl start systemd-networkd; netplan apply`;

const PATIENT = 'start-timeout: 60s, stop-timeout: 60s, monitor-timeout: 60s';
const GROUP = `groups:
  - name: web
    resources:
      - { type: floating-ip, address: ${ADDRESS}/24, link-grace: 60s, ${PATIENT} }
      - { type: route, destination: 198.51.100.0/24, device: eth2, gateway: 10.99.2.254, table: 100, ${PATIENT} }
      - { type: routing-rule, from: ${ADDRESS}, table: 100, ${PATIENT} }
      - { type: application, command: [/bin/sleep, "86400"], ${PATIENT} }`;
const APPLICATION_PID = "pgrep -f 'sleep [8]6400$'";
const HAS_EVERYTHING = `set -e
  ip address show dev eth2 | grep -F ${ADDRESS}/
  ip route show table 100 | grep -F 198.51.100.0/24
  ip rule show | grep -F ${ADDRESS}
  nft list tables | grep 'inet holdfast_'`;

/** `needsRepair`: on the owner, the command removes something of the group. */
const RELOADS = [
  { on: 1, command: 'firewall-cmd --reload', needsRepair: false },
  { on: 1, command: 'nmcli connection up lan', needsRepair: true },
  { on: 2, command: 'netplan apply', needsRepair: true },
  { on: 2, command: 'systemctl restart systemd-networkd', needsRepair: false },
] as const;

type Story = ScenarioContext & { readonly installer: Installer };

export const networkReloads: Scenario = {
  name: 'network-reloads',
  about: 'firewalld, NetworkManager and netplan reload the only NIC of the owner and the standby',
  lab: { nodes: 2, memoryMb: 1500, systemd: true, qemu: true },
  async run(context) {
    const story = { ...context, installer: new Installer(context.lab, context.report) };
    try {
      await deploy(story);
      await reloadAll(story);
      await context.lab.guest(1).ok('holdfast move web', LIMIT_MS);
      await reloadAll(story);
    } finally {
      await story.installer.keepLogs();
    }
    return context.report.done();
  },
};

async function deploy({ lab, installer }: Story): Promise<void> {
  await installer.prepare(['firewalld', 'network-manager', 'netplan.io']);
  const install = (node: Machine, tools: string) =>
    node.ok(`${tools}\n${INSTALL} /root/holdfast_*.deb`, INSTALL_LIMIT_MS);
  await Promise.all([install(lab.guest(1), AS_RHEL), install(lab.guest(2), AS_UBUNTU)]);
  const hasAddress = async () => (await lab.guest(2).ok('ip address')).includes('10.99.2.12/');
  await until(hasAddress, { what: 'netplan has set the address of node2', ...WAIT });
  const witness = await networkWitness(lab);
  installer.secret = await witnessSecret(lab);
  const type = (on: string, text: string) => installer.type({ on, text, shows: [] });
  const init = 'holdfast init --cluster shop --node node1 --start --invite node2';
  await type('node1', `${init} --witness ${witness} ${TIMEOUTS} --address lan=10.99.2.11:7400`);
  await type('node2', 'holdfast join --start --address lan=10.99.2.12:7400');
  await installer.voting(TWO_NODES);
  await lab.guest(1).ok(`echo '${GROUP}' > /root/web.yaml`);
  await type('node1', 'holdfast apply -f web.yaml');
}

async function reloadAll(story: Story): Promise<void> {
  const { lab, report, installer } = story;
  const owner = await installer.served();
  const epochNow = async () =>
    (await installer.until('the group exists', ({ groups }) => groups[0])).epoch;
  const repairs = async () =>
    (await owner.ok('holdfast history', LIMIT_MS)).split('put back').length;
  const [epoch, pid] = [await epochNow(), await owner.ok(APPLICATION_PID)];
  const connection = await connect(story);
  for (const { on, command, needsRepair } of RELOADS) {
    const node = lab.guest(on);
    report.say(`${node.name}# ${command}, while ${owner.name} serves`);
    const earlier = await repairs();
    await node.ok(command, LIMIT_MS);
    // Otherwise the checks below could pass because the command has done nothing yet.
    if (needsRepair && node === owner)
      await until(async () => (await repairs()) > earlier, { what: 'a repair begins', ...WAIT });
    const isWhole = async () => (await owner.exec(HAS_EVERYTHING)).status === 0;
    await until(isWhole, { what: 'address, route, rule and filter are there', ...WAIT });
    await installer.voting(TWO_NODES);
    report.check("a client's connection has survived", await connection.echoes(command));
    report.check('the group has not moved', (await epochNow()) === epoch);
    report.check('the application runs on', (await owner.exec(APPLICATION_PID)).output === pid);
  }
  connection.close();
}

/** Opens one TCP connection to the floating address, at whose end `cat` runs. */
async function connect({ lab, installer }: Story) {
  const ssh = lab.client.spawn(['ssh', '-F', installer.sshConfig, ADDRESS, 'cat']);
  let received = '';
  ssh.stdout.setEncoding('utf8').on('data', (text: string) => {
    received += text;
  });
  // `echoes` reports a connection that has ended.
  ssh.stdin.on('error', () => {});
  const echoes = async (line: string): Promise<boolean> => {
    ssh.stdin.write(`${line}\n`);
    const isOver = () => received.includes(line) || ssh.exitCode !== null;
    await until(isOver, { what: 'the connection answers or ends', ...WAIT });
    return received.includes(line);
  };
  // The login must be over before the first reload.
  await echoes('hello');
  return { echoes, close: () => ssh.kill() };
}
