/** Real daemons restart no server that keeps its probe out, and every node shows the reason. */
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { NGINX, POSTGRESQL } from '../../sandbox/needs.ts';
import { until } from '../../until.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

/** A single failed probe would restart the resource. */
const STRICT = { 'monitor-interval': '500ms', 'failure-threshold': 1 };
const SERVERS = 'head -qn1 /srv/shop/data/postmaster.pid /run/holdfast.shop/nginx/pid';

/** glibc's hesiod with a silent name server stands for an LDAP server that hangs. */
const DIRECTORY_DOWN = `printf 'lhs=.ns\\nrhs=.example\\n' > /etc/hesiod.conf
  rm -f /etc/resolv.conf
  printf 'nameserver 10.99.3.77\\noptions timeout:30\\n' > /etc/resolv.conf
  ip neighbour add 10.99.3.77 lladdr 02:00:00:00:00:77 dev eth3
  sed -i 's/^group:.*/group: files hesiod/' /etc/nsswitch.conf`;

/** Each worker of nginx has 512 connections. */
const IDLE_CLIENTS = `const hold = () => require('net').connect(80, '${floatingAddress(0)}')
    .on('error', () => {}).on('close', () => setTimeout(hold, 700)).resume().write('GET / HTTP/1.1\\r\\n');
  for (let count = 600 * require('os').cpus().length; count > 0; count -= 1) hold();`;

let stage: Stage;
let servers: string;

async function expectShown(text: string): Promise<void> {
  let status = '';
  const isShown = async () => {
    status = (await stage.run(3, 'holdfast status')).output;
    return status.includes(text);
  };
  await until(isShown, { what: text, limitMs: 60_000, intervalMs: 300 }, () => status);
  expect(await stage.ok(1, SERVERS)).toBe(servers);
}

beforeAll(async () => {
  stage = await Stage.open({ needs: { ...POSTGRESQL, ...NGINX } });
  return () => stage.close();
});

beforeAll(async () => {
  const shop = await stage.serviceGroup('shop', 0, { type: 'postgresql', ...STRICT });
  const web = { type: 'nginx', directory: '/srv/shop/web', ...STRICT };
  const worker = {
    type: 'application',
    user: 'daemon',
    command: ['sleep', 'infinity'],
    monitor: { command: ['true'] },
    ...STRICT,
  };
  const { status, output } = await stage.apply([
    { ...shop, resources: [...shop.resources, web] },
    { name: 'worker', preferred: ['node1'], resources: [worker] },
  ]);
  expect(status, output).toBe(0);
  await stage.served('shop', 1);
  await stage.served('worker', 1);
  servers = await stage.ok(1, SERVERS);
});

it('a stranger holds all connections of nginx', async () => {
  const stranger = stage.lab.client.spawn([process.execPath, '-e', IDLE_CLIENTS]);
  onTestFinished(() => void stranger.kill());
  await expectShown('APPLICATION_DEGRADED');
});

it('the directory of users hangs, and PostgreSQL then demands a password', async () => {
  await stage.ok(1, DIRECTORY_DOWN);
  await expectShown('PROBE_CANNOT_RUN');
  await stage.ok(
    1,
    'cd /srv/shop/data && sed -i s/peer$/scram-sha-256/ pg_hba.conf && kill -HUP $(head -n1 postmaster.pid)',
  );
  await expectShown('no password supplied');
});
