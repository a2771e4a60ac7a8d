/** The members and a probe have host names, and the name server has troubles. Each test continues the one before it. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { daemonFiles } from '../daemon-command.ts';
import { guestAddress } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Zone } from './name-server.ts';
import { Stage } from './stage.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const POLLING = { timeout: 60_000, interval: 500 };
const ALL = [1, 2, 3];
const STORE = `${daemonFiles.state}/known-addresses.json`;
/** Prints its process id. A single failed probe would restart it. */
const APPLICATION = {
  type: 'application',
  command: [
    process.execPath,
    '-e',
    "require('http').createServer((_, answer) => answer.end(String(process.pid))).listen(7000)",
  ],
  readiness: { tcp: '127.0.0.1:7000' },
  monitor: { http: 'http://app.test:7000/' },
  'monitor-interval': '500ms',
  'monitor-timeout': '2s',
  'failure-threshold': 1,
};

const hosts: Record<string, string> = { app: '127.0.0.1' };
for (const id of ALL)
  Object.assign(hosts, { [`a${id}`]: guestAddress(id, 1), [`b${id}`]: guestAddress(id, 2) });

let stage: Stage;
let before: readonly unknown[];

function setZone(nodes: readonly Machine[], mode: Zone['mode']): void {
  for (const { share } of nodes) {
    writeFileSync(join(share, 'zone.new'), JSON.stringify({ mode, hosts }));
    renameSync(join(share, 'zone.new'), join(share, 'zone.json'));
  }
}

async function startNameServer(node: Machine): Promise<void> {
  await node.ok(`rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 > /etc/resolv.conf
    echo 'hosts: files dns' > /etc/nsswitch.conf
    setsid node ${join(import.meta.dirname, 'name-server.ts')} /lab/zone.json > /dev/null 2>&1 &
    until ss -Hlun | grep -q 127.0.0.1:53; do sleep 0.1; done`);
}

const running = async () => [
  (await stage.served('web', 1)).epoch,
  await stage.ok(1, 'curl -s http://127.0.0.1:7000/'),
];

beforeAll(async () => {
  stage = await Stage.open({
    release: 'previous',
    needs: { curl: 'curl' },
    timeouts: { detectionMs: 2_000, leaseMs: 6_000 },
    hostOf: (id, network) => `${network === 1 ? 'a' : 'b'}${id}.test`,
    afterBoot: startNameServer,
    prepare: async (lab) => setZone(lab.nodes, 'well'),
  });
  return () => stage.close();
});

test('the upgrade has no stored address, and outlasts a slow server', async () => {
  const web = { name: 'web', preferred: ['node1'], resources: [APPLICATION] };
  expect(await stage.apply([web])).toMatchObject({ status: 0 });
  before = await running();
  setZone(stage.lab.nodes, 'slow');
  await stage.restartDaemon(1);
  setZone(stage.lab.nodes, 'well');
  for (const id of [2, 3]) await stage.restartDaemon(id);
  expect(await running()).toEqual(before);
});

test.each(['failing', 'denying', 'silent'] as const)(
  'a restart kills nothing while the server is %s',
  async (mode) => {
    setZone(stage.lab.nodes, mode);
    await stage.ok(1, `echo damaged > ${STORE}`);
    await stage.restartDaemon(1);
    expect(await running()).toEqual(before);
  },
);

test('a probe that cannot look up its host restarts nothing', async () => {
  await stage.waitForGroup('web', 'has a probe that cannot run', ({ resources }) =>
    resources.some(({ code }) => code === 'PROBE_CANNOT_RUN'),
  );
  expect(await running()).toEqual(before);
});

test('the group is served after a power loss of all nodes, while the server is silent', async () => {
  await Promise.all(stage.lab.nodes.map((node) => node.powerOff()));
  await Promise.all(ALL.map((id) => stage.bootAgain(id)));
  await stage.daemons.whole();
  await stage.waitForGroup(
    'web',
    'is served again',
    ({ served, epoch }) => served && epoch > Number(before[0]),
  );
  expect((await stage.run(1, 'timeout 1 getent hosts a1.test')).status).toBe(124);
});

test('all nodes follow a name to its new address', async () => {
  const [old, moved] = [guestAddress(2, 1), '10.99.1.52'];
  await stage.ok(2, `ip address add ${moved}/24 dev eth1`);
  hosts['a2'] = moved;
  setZone(stage.lab.nodes, 'well');
  const listeners = () => stage.ok(2, 'ss -Hlnt');
  await expect.poll(listeners, POLLING).toContain(`${moved}:7400`);
  await expect.poll(listeners, POLLING).not.toContain(`${old}:7400`);
  for (const id of ALL)
    await expect.poll(() => stage.ok(id, `cat ${STORE}`), POLLING).toContain(moved);
  await stage.daemons.whole();
});
