/** The scripts in config/routes, with each provider's own command. `moto` stands for AWS. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { provideBuild } from '../../sandbox/builds.ts';
import { provide } from '../../sandbox/packages.ts';
import { ROOT } from '../../tiers.ts';
import { until } from '../../until.ts';
import { providerApi } from './provider-api.ts';

const ADDRESS = '10.100.1.9';
const MAC = '02:00:00:00:00:01';
/** No program listens there. */
const NO_API = 'http://127.0.0.1:1';

type Variables = Readonly<Record<string, string>>;
type Provider = { readonly nodes: readonly Variables[]; readonly withoutApi: Variables };

function call(file: string, argv: readonly string[], variables: Variables) {
  const env = { PATH: process.env['PATH'], ...variables };
  return new Promise<{ status: unknown; stdout: string; stderr: string }>((resolve) =>
    execFile(file, argv, { env }, (error, stdout, stderr) =>
      resolve({ status: error?.code ?? 0, stdout: stdout.trim(), stderr }),
    ),
  );
}

/** Starts one machine's metadata service, and returns its URL. Each question needs the `token`, as in IMDSv2. */
async function metadata(answers: Variables, token?: string): Promise<string> {
  const server = createServer(({ method, url = '', headers }, response) => {
    if (method === 'PUT' && url === '/latest/api/token') return response.end(token);
    const answer = headers['x-aws-ec2-metadata-token'] === token ? answers[url] : undefined;
    return response.writeHead(answer === undefined ? 404 : 200).end(answer);
  }).listen(0, '127.0.0.1');
  afterAll(() => void server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const ofInstance = (nic: string) =>
  metadata(
    {
      '/latest/meta-data/mac': MAC,
      [`/latest/meta-data/network/interfaces/macs/${MAC}/interface-id`]: nic,
    },
    'a-token',
  );

async function aws(): Promise<Provider> {
  const bin = join(provideBuild('moto'), 'bin');
  const server = spawn('setpriv', ['--pdeathsig', 'KILL', `${bin}/moto_server`, '--port', '0']);
  afterAll(() => void server.kill('SIGKILL'));
  let log = '';
  server.stderr.on('data', (text) => (log += text));
  const endpoint = await until(() => /Running on (http:\/\/127\S+\d)/.exec(log)?.[1], {
    limitMs: 120_000,
  });
  const account = {
    PATH: `${bin}:${process.env['PATH']}`,
    AWS_ENDPOINT_URL: endpoint,
    AWS_DEFAULT_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  };
  const ec2 = async (command: string, query: string) => {
    const argv = ['ec2', ...command.split(' '), '--output', 'text', '--query', query];
    const { status, stdout, stderr } = await call(`${bin}/aws`, argv, account);
    expect(status, stderr).toBe(0);
    return stdout;
  };
  const vpc = await ec2('create-vpc --cidr-block 10.0.0.0/16', 'Vpc.VpcId');
  const interfaces: string[] = [];
  const tables: string[] = [];
  for (const zone of [1, 2]) {
    const subnet = await ec2(
      `create-subnet --vpc-id ${vpc} --cidr-block 10.0.${zone}.0/24`,
      'Subnet.SubnetId',
    );
    const nic = await ec2(
      `create-network-interface --subnet-id ${subnet}`,
      'NetworkInterface.NetworkInterfaceId',
    );
    const table = await ec2(`create-route-table --vpc-id ${vpc}`, 'RouteTable.RouteTableId');
    // Each table begins with another node, so neither node has the whole route.
    const route = `--destination-cidr-block ${ADDRESS}/32 --network-interface-id ${nic}`;
    await ec2(`create-route --route-table-id ${table} ${route}`, 'Return');
    interfaces.push(nic);
    tables.push(table);
  }
  const services = await Promise.all(interfaces.map(ofInstance));
  return {
    nodes: services.map((METADATA) => ({
      ...account,
      ADDRESS,
      ROUTE_TABLES: tables.join(' '),
      METADATA,
    })),
    withoutApi: { AWS_ENDPOINT_URL: NO_API },
  };
}

provide({ hcloud: 'hcloud-cli', curl: 'curl' });

async function hetzner(): Promise<Provider> {
  const server = providerApi(ADDRESS, () => {}).listen(0, '127.0.0.1');
  afterAll(() => void server.close());
  await once(server, 'listening');
  const account = {
    FLOATING_IP: '1',
    HCLOUD_TOKEN: 'x'.repeat(64),
    HCLOUD_ENDPOINT: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  const ofServer = (id: string) => metadata({ '/hetzner/v1/metadata/instance-id': id });
  const services = await Promise.all(['1', '2'].map(ofServer));
  return {
    nodes: services.map((METADATA) => ({ ...account, METADATA })),
    withoutApi: { HCLOUD_ENDPOINT: NO_API },
  };
}

describe.each(Object.entries({ aws: await aws(), hetzner: await hetzner() }))(
  'the script %s',
  (name, { nodes: [first = {}, second = {}], withoutApi }) => {
    const script = (verb: string, variables: Variables) =>
      call(join(ROOT, 'config/routes', name), [verb], variables);
    const checks = async () => [
      (await script('check', first)).status,
      (await script('check', second)).status,
    ];

    it('passes its check only on the node that has claimed the route last', async () => {
      expect(await checks()).toEqual([1, 1]);
      expect(await script('claim', first)).toMatchObject({ status: 0 });
      expect(await checks()).toEqual([0, 1]);
      expect(await script('claim', second)).toMatchObject({ status: 0 });
      expect(await script('claim', second)).toMatchObject({ status: 0 });
      expect(await checks()).toEqual([1, 0]);
    });

    it.each([
      ['the API', withoutApi],
      ['the metadata service', { METADATA: NO_API }],
    ])('fails a claim without %s, and only warns in a check', async (_, outage) => {
      const cutOff = { ...first, ...outage };
      expect((await script('claim', cutOff)).status).not.toBe(0);
      expect(await script('check', cutOff)).toMatchObject({
        status: 190,
        stderr: expect.stringContaining('clients are cut off if it is wrong'),
      });
    });
  },
);
