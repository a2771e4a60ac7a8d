/**
 * Loads real firewalls below a service on a virtual MAC, and prints a line of JSON for each:
 * `unshare --net node firewall-runner.ts`. What Holdfast reads in the rules must agree with what a client finds.
 */
import { deepEqual, equal, match } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { examinePrerequisites } from '../../../src/cli/doctor/prerequisites.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { FloatingIpAgent } from '../../../src/resources/network/floating-ip/agent.ts';
import { hostFacts } from '../../../src/resources/prerequisites/host-facts.ts';
import { Prerequisites } from '../../../src/resources/prerequisites/prerequisites.ts';
import { survey } from '../../../src/resources/prerequisites/survey.ts';
import {
  addressOnMac,
  filter,
  floatingIp,
  lease,
  MAC,
  virtualMac,
} from '../../resources/scenarios/labs.ts';
import { contextOf, resource } from '../../resources/support/definitions.ts';
import { NetworkStage, PUBLIC } from '../../resources/support/network-stage.ts';
import { must } from '../../resources/support/shell.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';

const IP = '192.0.2.10';
const FIREWALLS = join(import.meta.dirname, '../../linux/network/firewalls');
const address = addressOnMac(`${IP}/24`);
const app = resource('application', {
  command: ['true'],
  readiness: ['http', `http://${IP}:7000/`],
});
const context = contextOf({ resources: [MAC, address, app] });

const site = (rules: string, sets = '') => `nft 'table inet site { ${sets}
  chain input { type filter hook input priority 0; policy drop; ct state established,related accept; ${rules}; }; }'`;
const ON_PARENT = site(`iifname ${PUBLIC} tcp dport 7000 accept`);
const UFW = `iptables-restore ${FIREWALLS}/ufw.rules`;
const FIREWALLD = `nft -f ${FIREWALLS}/firewalld.nft`;
const OMITS = 'FIREWALL_OMITS_MAC';

const CASES: readonly (readonly [name: string, script: string, code: string | null])[] = [
  ['no firewall', 'true', null],
  ['a rule for the parent', ON_PARENT, OMITS],
  ['and one for hf*', `${ON_PARENT}; nft 'add rule inet site input iifname "hf*" accept'`, null],
  [
    'a rule for all devices',
    site(`iif ${PUBLIC} tcp dport 22 accept; tcp dport 6000-8000 accept`),
    null,
  ],
  ['a rule for some clients', site('ip saddr 192.0.2.0/24 tcp dport { 80, 7000 } accept'), null],
  [
    'a rule for another address',
    site('ip daddr 198.51.100.0/24 accept; udp dport 7000 accept'),
    'FIREWALL_CLOSED',
  ],
  [
    'a named set',
    site('iifname @lan accept', `set lan { type ifname; elements = { ${PUBLIC} }; };`),
    OMITS,
  ],
  ['a map of verdicts', site(`iifname vmap { ${PUBLIC} : accept, lo : accept }`), OMITS],
  ['iptables that drops all other devices', `iptables -A INPUT ! -i ${PUBLIC} -j DROP`, OMITS],
  ['ufw', UFW, OMITS],
  ['ufw with hf+', `${UFW}; iptables -A ufw-user-input -i hf+ -p tcp --dport 7000 -j ACCEPT`, null],
  ['firewalld', FIREWALLD, OMITS],
  ['firewalld with hf+', `sed 's/"${PUBLIC}"/"hf*"/' ${FIREWALLS}/firewalld.nft | nft -f -`, null],
];

const stage = await NetworkStage.build();
/** The kernel completes the handshake, so this process may block meanwhile. */
const clientConnects = () =>
  stage
    .outside('sh', '-c', `timeout 2 bash -c ': <>/dev/tcp/${IP}/7000' 2>/dev/null; echo $?`)
    .trim() === '0';
const load = async (script: string) => {
  must('sh', '-ec', `nft flush ruleset; ${script}`);
  await lease(IP);
};
const codes = async (role: 'owner' | 'standby') =>
  (await survey(context, hostFacts(), role)).lacks.map(({ code }) => code);

try {
  await reporting()('a standby finds a listener on all addresses, and no other', async () => {
    for (const [host, expected] of [
      ['127.0.0.1', []],
      ['0.0.0.0', ['PORT_IN_USE']],
      ['::', ['PORT_IN_USE']],
    ] as const) {
      const other = createServer().listen(7000, host);
      await once(other, 'listening');
      deepEqual(await codes('standby').finally(() => other.close()), expected);
    }
  });
  await reporting()('a standby and its doctor name the firewall', async () => {
    await load(ON_PARENT);
    deepEqual(await codes('standby'), [OMITS]);
    const groups = [{ group: context.group, preferred: [], resources: context.resources }];
    const [finding] = await examinePrerequisites({ ...context, groups }, null);
    equal(finding?.level, 'warning');
    match(finding.text, /inet site input admits TCP port 7000 .* on public0, but not on hf/);
    match(finding.advice, /iifname "hf\*"/);
  });
  await virtualMac.start(MAC, context);
  await floatingIp.start(address, context);
  await once(createServer((socket) => socket.destroy()).listen(7000), 'listening');
  await reporting()('the owner is degraded', async () => {
    const prerequisites = new Prerequisites({ clock, log: () => {} });
    const agent = new FloatingIpAgent({ clock, filter, log: () => {}, prerequisites });
    const monitor = () => agent.monitor(address, context);
    await until(async () => (await monitor()).code === OMITS, { what: 'it is named' });
    equal((await monitor()).status, 190);
  });
  for (const [name, script, code] of CASES) {
    await reporting()(name, async () => {
      await load(script);
      deepEqual(await codes('owner'), code === null ? [] : [code]);
      if (code === null) await until(clientConnects, { what: 'the client connects' });
      else equal(clientConnects(), false);
    });
  }
} finally {
  await stage.destroy();
}
process.exit(0);
