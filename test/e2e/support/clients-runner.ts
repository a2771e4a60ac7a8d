/**
 * Three daemons with real floating addresses, and clients that never send: `node clients-runner.ts DIRECTORY`, a line
 * of JSON for each chapter. Start it in network and mount namespaces of its own.
 */
import { deepEqual, doesNotMatch } from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import { GROUP, NODES, PATIENT_TIMEOUTS } from '../../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { SilentClients } from '../../linux/network/routed-stage.ts';
import { addMachines, inside, sh } from '../../resources/support/machines.ts';
import { reporting } from '../../tools/contract/report-line.ts';
import { EmbeddedCluster } from '../../tools/demo/embedded-cluster.ts';
import { until } from '../../tools/until.ts';
import { dataFrom } from './workspace.ts';

const HOSTS = ['198.51.100.50', '2001:db8::50'] as const;
const PORT = 7000;
const EACH = 500;
/** While its file exists, the server waits in that step, and says so by a second file. It refuses clients meanwhile. */
const SERVER = `
  const { existsSync, writeFileSync } = require('fs');
  const pass = (step, then) => {
    const file = process.argv[1] + '/' + step;
    if (!existsSync(file)) return then();
    writeFileSync(file + '.reached', '');
    setTimeout(pass, 20, step, then);
  };
  const server = require('net').createServer((socket) => socket.on('error', () => {}));
  pass('start', () => server.listen(${PORT}, '::', 4096));
  process.on('SIGTERM', () => { server.close(); pass('stop', process.exit); });`;

const report = reporting();
const directory = join(process.argv[2] ?? '', 'cluster');
addMachines(...NODES, 'client');
const cluster = await EmbeddedCluster.lay(directory, { timeouts: PATIENT_TIMEOUTS });
const file = parse(readFileSync(cluster.config.path, 'utf8'));
const LANS = ['lan-a', 'lan-b', 'public'];
for (const lan of LANS) sh(`ip link add ${lan} up type bridge`);
for (const [at, node] of [...NODES, 'client'].entries()) {
  const [a, b] = [`192.0.2.${at + 1}`, `203.0.113.${at + 1}`];
  sh(`for lan in ${LANS.join(' ')}; do
      ip link add $lan-${node} up master $lan type veth peer name $lan netns ${node}
      ip -n ${node} link set $lan up
    done
    ip -n ${node} addr add ${a}/24 dev lan-a; ip -n ${node} addr add ${b}/24 dev lan-b
    ip -n ${node} addr add 198.51.100.${at + 1}/24 dev public
    ip -n ${node} addr add 2001:db8::${at + 1}/64 dev public nodad`);
  if (node === 'client') continue;
  file.members[at].addresses = { 'lan-a': `${a}:7400`, 'lan-b': `${b}:7400` };
  cluster.prefixes.set(node, inside(node));
}
const resources = [
  { name: 'four', type: 'floating-ip', address: `${HOSTS[0]}/24`, 'hold-clients': '2min' },
  { name: 'mac', type: 'virtual-mac', parent: 'public', mac: '02:00:5e:00:00:50' },
  { name: 'six', type: 'floating-ip', address: `${HOSTS[1]}/64`, 'hold-clients': '2min' },
  {
    type: 'application',
    command: [process.execPath, '-e', SERVER, directory],
    readiness: { tcp: `${HOSTS[0]}:${PORT}` },
    'start-timeout': '2min',
    'stop-timeout': '2min',
  },
];
writeFileSync(cluster.config.path, stringify({ ...file, groups: [] }));
const groupFile = join(directory, 'group.yaml');
writeFileSync(groupFile, stringify({ groups: [{ name: GROUP, preferred: NODES, resources }] }));

using clients = new SilentClients('nsenter', '--net=/run/netns/client');

async function connect(count: number): Promise<void> {
  for (const host of HOSTS) await clients.ask({ kind: 'connect', host, port: PORT, count });
}

/** Makes the server wait in a step. The result resolves when it does, with the function that lets it go on. */
function pauseIn(step: 'start' | 'stop'): () => Promise<() => void> {
  const path = join(directory, step);
  rmSync(`${path}.reached`, { force: true });
  writeFileSync(path, '');
  return async () => {
    const bound = { what: `the server is in its ${step}`, limitMs: PATIENCE_MS };
    await until(
      () => existsSync(`${path}.reached`),
      bound,
      () => cluster.logs(),
    );
    return () => rmSync(path);
  };
}

/** The clients' machine sends one SYN for each connection from now on. So only a replay connects a held client. */
function sendEachSynOnce(): void {
  const isSyn = 'tcp flags == syn';
  sh(`${inside('client').join(' ')} nft 'flush ruleset; table inet once {
    set seen { type nf_proto . inet_service; flags dynamic; }
    chain out { type filter hook output priority 0; ${isSyn} meta nfproto . tcp sport @seen drop
      ${isSyn} add @seen { meta nfproto . tcp sport }; }; }'`);
}

try {
  await cluster.start();
  await cluster.seen('node1', 'it has a quorum', ({ quorate }) => quorate);
  // A new cluster raises its feature level a moment after its start.
  const apply = () => dataFrom(cluster, 'node1', 'apply', '-f', groupFile).catch(() => null);
  await until(apply, { limitMs: PATIENCE_MS }, () => cluster.logs());
  const first = await cluster.served();
  await cluster.whole(...NODES);

  await report('clients that connect during a move are served by the next owner', async () => {
    await connect(1);
    await clients.reach({ open: 2 });
    sendEachSynOnce();
    const [inStop, inStart] = [pauseIn('stop'), pauseIn('start')];
    const moved = dataFrom(cluster, first.node, 'move', GROUP);
    const endStop = await inStop();
    await connect(10);
    deepEqual(await clients.states(), { open: 2, connecting: 20 });
    endStop();
    const endStart = await inStart();
    await connect(10);
    await clients.reach({ closed: 2, connecting: 40 });
    endStart();
    await moved;
    await clients.reach({ closed: 2, open: 40 });
    await clients.ask({ kind: 'forget' });
  });

  await report('after a power loss, old clients are reset and new ones wait', async () => {
    const owner = await cluster.served();
    const inStart = pauseIn('start');
    sendEachSynOnce();
    await connect(EACH);
    await clients.reach({ open: 2 * EACH });
    // Only a connection that is a second old is sure to be reset. A busy machine needs longer.
    await pause(3_000);
    sh(LANS.map((lan) => `ip link set ${lan}-${owner.node} down`).join('\n'));
    cluster.powerOff(owner.node);
    const endStart = await inStart();
    await clients.reach({ ECONNRESET: 2 * EACH });
    await clients.ask({ kind: 'forget' });
    sendEachSynOnce();
    await connect(10);
    deepEqual(await clients.states(), { connecting: 20 });
    endStart();
    await clients.reach({ open: 20 });
  });

  await report('no daemon has had trouble with its clients', async () => {
    const logs = NODES.map((node) => cluster.logOf(node)).join();
    doesNotMatch(logs, /cannot hold|cannot be listed|cannot be reset|may be refused|FRAME_GARBLED/);
  });
} finally {
  cluster.down();
}
