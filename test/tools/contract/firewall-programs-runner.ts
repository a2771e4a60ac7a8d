/**
 * Runs firewalld, ufw or dockerd beside floating addresses, with the commands of `docs/configure/network.md`:
 * `node firewall-programs-runner.ts NAME`, in new namespaces for the network, mounts and processes.
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { run } from '../../../src/linux/process/run.ts';
import { hostFacts } from '../../../src/resources/prerequisites/host-facts.ts';
import { survey } from '../../../src/resources/prerequisites/survey.ts';
import { filter } from '../../resources/scenarios/labs.ts';
import { busyboxImage, IMAGE } from '../../resources/support/busybox-image.ts';
import { addMachines, inside, sh } from '../../resources/support/machines.ts';
import {
  ALL,
  clientReaches,
  groupOn,
  letLeaseEnd,
  numberDevices,
  OWN,
  PLAIN,
  PORT,
  renew,
} from '../../resources/support/served-addresses.ts';
import { must, works } from '../../resources/support/shell.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';

const [name = ''] = process.argv.slice(2);
const report = reporting();
const PATIENT = { limitMs: 120_000, intervalMs: 500 };
const MANUAL = readFileSync(
  join(import.meta.dirname, '../../../docs/configure/network.md'),
  'utf8',
);
const section = MANUAL.split('\n### ').find((candidate) => candidate.startsWith(name)) ?? '';
const [opening = '', forMacs = '', againstTrap = ''] = Array.from(
  section.matchAll(/```sh\n(.*?)```/gs),
  (found) => found[1],
);

addMachines('client');
sh(`ip link add public0 up type veth peer name wire netns client; ip -n client link set wire up
  ip addr add 10.99.1.11/24 dev public0; ip -n client addr add 10.99.1.12/24 dev wire
  mkdir /run/etc /run/work /run/dbus /run/lock; mount -t tmpfs log /var/log
  mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work etc /etc`);
numberDevices({ own: 'public0', client: 'wire' });
const { context, act } = groupOn('public0');
for (const port of [PORT, 7400]) createServer((socket) => socket.destroy()).listen(port);

/** The agents renew their addresses meanwhile. */
async function type(script: string): Promise<void> {
  const { status, stderr } = await run(['sh', '-ec', script], { timeoutMs: PATIENT.limitMs });
  equal(status, 0, `${script}: ${stderr}`);
}

function rules(whose: 'ours' | 'theirs'): string[] {
  const tables = sh('nft --stateless --terse list ruleset').split(/^(?=table )/m);
  return tables.filter((table) => table.includes(filter.table) === (whose === 'ours'));
}

/** A standby must say what the client finds after a start. */
async function takeOver(codes: readonly string[], reached: readonly string[]): Promise<void> {
  const theirs = rules('theirs');
  await act('stop');
  await filter.remove();
  const { lacks } = await survey(context, hostFacts(), 'standby');
  await renew();
  await act('start');
  await clientReaches(reached);
  deepEqual(
    lacks.map(({ code }) => code),
    codes,
  );
  deepEqual(rules('theirs'), theirs);
}

/** No renewal follows a reload here, so the filter must survive it. */
async function survives(reload: () => Promise<void>): Promise<void> {
  const ours = rules('ours');
  await reload();
  deepEqual(rules('ours'), ours);
  await clientReaches([OWN, ...ALL]);
  await act('monitor');
  await letLeaseEnd();
  await reload();
  await clientReaches([OWN]);
  await renew();
  await clientReaches([OWN, ...ALL]);
}

/** Pings each 10 ms, in both directions. */
async function losesPings(script: string): Promise<boolean> {
  const ping = ['ping', '-n', '-i', '0.01'];
  const both = [
    [...ping, '10.99.1.12'],
    [...inside('client'), ...ping, '10.99.1.11'],
  ].map(([file = '', ...args]) => spawn(file, args));
  await Promise.all(both.map(({ stdout }) => once(stdout, 'readable')));
  const outputs = Promise.all(both.map(({ stdout }) => text(stdout)));
  await type(script);
  for (const child of both) child.kill('SIGINT');
  const lost = (await outputs).map((output) => {
    const [, sent, received] = /(\d+) packets transmitted, (\d+) received/.exec(output) ?? [];
    return Number(sent) - Number(received);
  });
  // The last ping may still be on its way.
  return !lost.every((count) => count <= 1);
}

async function firewall(options: {
  /** Shows the harm that the manual's third block prevents. */
  readonly trap: () => Promise<void>;
  readonly onlyParent: string;
  readonly reload: string;
}) {
  await report('a standby names the closed port', () =>
    takeOver(Array(4).fill('FIREWALL_CLOSED'), []),
  );
  await type(opening);
  await report('control: the ports alone are not enough', options.trap);
  await report('the commands of the manual admit clients and peers', async () => {
    await type(againstTrap);
    await takeOver([], [OWN, ...ALL]);
    must(...inside('client'), 'bash', '--norc', '-c', ': <>/dev/tcp/10.99.1.11/7400');
  });
  await report('a reload loses no ping', async () => ok(!(await losesPings(options.reload))));
  await report('a standby names a rule that omits the virtual MAC', async () => {
    await type(options.onlyParent);
    await takeOver(Array(2).fill('FIREWALL_OMITS_MAC'), [OWN, ...PLAIN]);
  });
  await report('the commands of the manual admit the virtual MAC', async () => {
    await type(forMacs);
    await takeOver([], [OWN, ...ALL]);
  });
  await report('the filter survives a reload', () => survives(() => type(options.reload)));
}

/** Starts a daemon, and returns a function that restarts it. */
async function daemon(command: string, isReady: string): Promise<() => Promise<void>> {
  const start = async () => {
    const argv = ['--bounding-set', '-sys_module', ...command.split(' ')];
    const started = spawn('setpriv', argv, { stdio: ['ignore', 'ignore', 'inherit'] });
    await until(() => works('sh', '-c', isReady), { ...PATIENT, what: isReady });
    return started;
  };
  let child = await start();
  return async () => {
    child.kill();
    await once(child, 'exit');
    child = await start();
  };
}

if (name === 'firewalld') {
  sh('dbus-daemon --system --fork >/dev/null 2>&1');
  const restart = await daemon('firewalld --nofork', 'firewall-cmd --state');
  await firewall({
    trap: () => takeOver(['FIREWALL_REVERSE_PATH'], [OWN, ...ALL.slice(0, -1)]),
    onlyParent: `firewall-cmd --permanent --remove-port=${PORT}/tcp
      firewall-cmd --permanent --zone=internal --add-interface=public0
      firewall-cmd --permanent --zone=internal --add-port=${PORT}/tcp; firewall-cmd --reload`,
    reload: 'firewall-cmd --reload',
  });
  await report('the filter survives a restart', () => survives(restart));
} else if (name === 'ufw') {
  await type('ufw --force enable');
  await firewall({
    trap: async () => ok(await losesPings('ufw reload')),
    onlyParent: `ufw delete allow ${PORT}/tcp; ufw allow in on public0 to any port ${PORT} proto tcp`,
    reload: 'ufw reload',
  });
  await report('the filter survives a flush of all its rules', () =>
    survives(() => type('/lib/ufw/ufw-init flush-all; /lib/ufw/ufw-init start')),
  );
} else {
  const restart = await daemon('dockerd --data-root /run/data -s vfs -l error', 'docker version');
  await type(`docker load -i ${busyboxImage('/run/image', 'exec httpd -f -p 80')}
    docker run -d --restart always --stop-timeout 0 -p 8080:80 ${IMAGE}`);
  await report('a standby finds no obstacle', () => takeOver([], [OWN, ...ALL]));
  await report('the filter survives a restart', () => survives(restart));
  await report('a published port falls silent with the lease', async () => {
    ok(/DNAT/i.test(rules('theirs').join()));
    await clientReaches([OWN, ...ALL], 8080);
    await letLeaseEnd();
    await clientReaches([OWN], 8080);
  });
  await type('docker rm -f $(docker ps -aq)');
}
process.exit(0);
