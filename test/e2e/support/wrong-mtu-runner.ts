/**
 * Three daemons on two switches, one of which drops large frames: `node wrong-mtu-runner.ts DIRECTORY`, a line of JSON
 * for each chapter. Start it in network and mount namespaces of its own.
 */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { NODES, PATIENT_TIMEOUTS } from '../../../src/demo/cluster/embedded-config.ts';
import type { ClusterStatus } from '../../../src/operator/api/operator.ts';
import { ask } from '../../operator/server/unix-client.ts';
import { addMachines, inside, sh } from '../../resources/support/machines.ts';
import { works } from '../../resources/support/shell.ts';
import { reporting } from '../../tools/contract/report-line.ts';
import { EmbeddedCluster } from '../../tools/demo/embedded-cluster.ts';
import { until } from '../../tools/until.ts';
import { dataFrom, on } from './workspace.ts';

/** The log is compacted before it has so many. */
const ENTRIES = 2_100;

const report = reporting();
const directory = join(process.argv[2] ?? '', 'cluster');
addMachines(...NODES);
const cluster = await EmbeddedCluster.lay(directory, { timeouts: PATIENT_TIMEOUTS, growing: true });
const file = parse(readFileSync(cluster.config.path, 'utf8'));
sh('ip link add lan-a up type bridge; ip link add lan-b up type bridge');
for (const [at, node] of NODES.entries()) {
  const [a, b] = [`2001:db8::${at + 1}`, `192.0.2.${at + 1}`];
  file.members[at].addresses = { 'lan-a': `[${a}]:7400`, 'lan-b': `${b}:7400` };
  cluster.prefixes.set(node, inside(node));
  // A veth would pass a packet of several segments, even above its MTU.
  sh(`for lan in lan-a lan-b; do
      ip link add $lan-${node} up master $lan type veth peer name $lan gso_max_segs 1 netns ${node}
      ip -n ${node} link set $lan up
    done
    ip -n ${node} addr add ${a}/64 dev lan-a nodad; ip -n ${node} addr add ${b}/24 dev lan-b`);
}
writeFileSync(cluster.config.path, stringify(file));

const setPorts = (lan: string, how: string) =>
  sh(NODES.map((node) => `ip link set ${lan}-${node} ${how}`).join('\n'));
const named = ({ verdict }: ClusterStatus) =>
  verdict.dangers.flatMap(({ name, text }) => (text.includes('MTU_MISMATCH') ? name : [])).join();
const roles = ({ term, leader, groups }: ClusterStatus) => [term, leader, groups[0]?.epoch];

try {
  await cluster.start();
  const before = await cluster.whole(...NODES);
  const leader = before.leader ?? '';
  const spare = NODES.find((node) => node !== leader && node !== before.groups[0]?.owner) ?? '';
  const now = () => cluster.seen(leader, 'it has a quorum', ({ quorate }) => quorate);
  const applyLarge = async (name: string) => {
    const resources = [
      {
        name,
        type: 'application',
        command: ['sh', '-c', 'exec sleep 600', ...Array(20).fill('x'.repeat(500))],
      },
    ];
    file.groups.push({ name, preferred: [leader], resources });
    writeFileSync(join(directory, 'more.yaml'), stringify({ groups: file.groups }));
    await dataFrom(cluster, spare, 'apply', '-f', join(directory, 'more.yaml'));
  };
  await cluster.seen(leader, 'all is well', ({ verdict }) => verdict.level === 'ok');
  // Snapshots take the last interconnect.
  setPorts('lan-b', 'mtu 1300');

  await report('a large change is applied', () => applyLarge('more'));

  await report('status, why and doctor name the interconnect', async () => {
    await cluster.seen(leader, 'lan-b is named', (status) => named(status) === 'lan-b');
    for (const words of [['status'], ['why', spare], ['doctor']]) {
      const { stdout } = await on(cluster, leader, ...words);
      match(stdout.replace(/\s+/g, ' '), /MTU_MISMATCH.*set the same MTU/i);
    }
  });

  await report('a member that was away gets its snapshot', async () => {
    cluster.powerOff(spare);
    // Until then, the leader would keep the entries that the member lacks.
    await cluster.seen(leader, 'it has been silent for a lease', ({ members }) =>
      members.some(
        ({ node, links }) =>
          node === spare &&
          links.every(({ silentMs }) => (silentMs ?? 0) > PATIENT_TIMEOUTS.leaseMs),
      ),
    );
    const order = (mode: string) =>
      ask(cluster.config.socketOf(leader), 'POST', '/v1/mode', {
        body: JSON.stringify({ subject: { kind: 'node', node: spare }, mode }),
      });
    while ((await now()).commitIndex < ENTRIES)
      await Promise.all(
        Array.from({ length: 32 }, (_, at) => order(at % 2 ? 'online' : 'standby')),
      );
    cluster.startDaemon(spare);
    await cluster.seen(spare, 'it has caught up', ({ commitIndex }) => commitIndex >= ENTRIES);
    const trace = join(cluster.config.dataOf(leader), 'trace');
    await until(() => works('sh', '-c', `zcat ${trace}/*.gz | grep -q snapshot-reply`), {
      intervalMs: 500,
    });
  });

  await report('that interconnect alone carries the cluster', async () => {
    await cluster.seen(spare, 'all links live', ({ members }) =>
      members.every(({ links }) => links.every(({ state }) => state === 'alive')),
    );
    setPorts('lan-a', 'nomaster');
    await applyLarge('most');
  });

  await report('the warning follows the fault to a network of IPv6', async () => {
    setPorts('lan-b', 'mtu 1500');
    setPorts('lan-a', 'master lan-a mtu 1300');
    await cluster.seen(leader, 'only lan-a is named', (status) => named(status) === 'lan-a');
  });

  await report('there was no election, no failover and no lapse', async () => {
    deepEqual(roles(await now()), roles(before));
    doesNotMatch(NODES.map((node) => cluster.logOf(node)).join(), /has lapsed/);
    equal(cluster.running.length, NODES.length);
  });
} finally {
  cluster.down();
}
