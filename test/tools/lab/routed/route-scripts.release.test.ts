/** The scripts in config/routes, with each provider's own command. `moto` stands for AWS. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { provideBuild } from '../../sandbox/builds.ts';
import { provide } from '../../sandbox/packages.ts';
import { ROOT } from '../../tiers.ts';
import { until } from '../../until.ts';
import { providerApi } from './provider-api.ts';

const ADDRESS = '10.100.1.9';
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
  return {
    nodes: interfaces.map((INTERFACE) => ({
      ...account,
      ADDRESS,
      ROUTE_TABLES: tables.join(' '),
      INTERFACE,
    })),
    withoutApi: { AWS_ENDPOINT_URL: NO_API },
  };
}

async function hetzner(): Promise<Provider> {
  provide({ hcloud: 'hcloud-cli' });
  const server = providerApi(ADDRESS, () => {}).listen(0, '127.0.0.1');
  afterAll(() => void server.close());
  await once(server, 'listening');
  const account = {
    FLOATING_IP: '1',
    HCLOUD_TOKEN: 'x'.repeat(64),
    HCLOUD_ENDPOINT: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  return {
    nodes: ['1', '2'].map((SERVER) => ({ ...account, SERVER })),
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

    it('fails a claim without the API, and only warns in a check', async () => {
      const cutOff = { ...first, ...withoutApi };
      expect((await script('claim', cutOff)).status).not.toBe(0);
      expect(await script('check', cutOff)).toMatchObject({
        status: 190,
        stderr: expect.stringContaining('clients are cut off if it is wrong'),
      });
    });
  },
);
