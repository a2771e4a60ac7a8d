/** Who sees the values in definitions: asked of the daemon's own view, over every route that there is. */

import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { decodeState, encodeState } from '../../../src/cluster/codec.ts';
import type { GroupDefinition } from '../../../src/cluster/definition.ts';
import type { NodeConfig } from '../../../src/config/types.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { HIDDEN } from '../../../src/lib/secrets.ts';
import type { Answer } from '../../../src/operator/api/operator.ts';
import { createMetrics } from '../../../src/operator/metrics/metrics.ts';
import { createOperatorView } from '../../../src/operator/operator-view.ts';
import { writerFor } from '../../../src/operator/server/disclosure.ts';
import { ROUTES } from '../../../src/operator/server/routes.ts';
import { createOperatorServer, type OperatorServer } from '../../../src/operator/server/server.ts';
import { type ClusterSnapshot, whatIf } from '../../../src/operator/what-if/what-if.ts';
import { groupNamed, volumeNamed } from '../../daemon/a-group.ts';
import { scratch } from '../../tools/scratch.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import { askAs, type Request } from './as-another.ts';

const SECRET = 'hunter2';
const ADMINS = 5_001;
const READERS = 5_002;
const ACCESS = { adminGroup: ADMINS, readOnlyGroup: READERS };

const bare = groupNamed('g', ['node1']);
/** Every resource has one, whatever its type. */
const secretive: GroupDefinition = {
  ...bare,
  resources: bare.resources.map((resource) => ({
    ...resource,
    parameters: {
      command: ['/bin/database', `--password=${SECRET}`, 'c2VjcmV0='],
      environment: [`PGPASSWORD=${SECRET}`],
      'environment@node2': [`PGPASSWORD=${SECRET}`],
      readiness: ['http', `http://ada:${SECRET}@127.0.0.1/`],
      token: SECRET,
    },
  })),
};

/** The disk's agent takes only its own parameters. */
const secretDisk = {
  ...assertDefined(bare.resources[0], 'a disk'),
  parameters: { device: `emulated:/${SECRET}#g` },
};

/** What measures latencies finds nothing, and stays on this machine. */
class LocalCluster extends ScenarioCluster {
  override configOf(node: string): NodeConfig {
    const config = super.configOf(node);
    const members = config.members.map((member) => {
      const { number } = member;
      return { ...member, addresses: { ic1: `127.0.1.${number}:1`, ic2: `127.0.2.${number}:1` } };
    });
    return { ...config, members };
  }
}

let directory = '';
let socketPath = '';
let cluster: ScenarioCluster;
let server: OperatorServer;

beforeEach(async () => {
  directory = scratch('holdfast-disclosure-');
  chmodSync(directory, 0o755);
  socketPath = join(directory, 'socket');
  cluster = new LocalCluster({
    nodes: 3,
    groups: [{ ...secretive, resources: [secretDisk, ...secretive.resources.slice(1)] }],
    volumes: [volumeNamed('shared')],
  });
  cluster.start();
  const { clock } = cluster;
  const { driver, runtime } = cluster.machine('node1');
  const isServed = (): boolean => driver.replica.state.groups['g']?.phase === 'serving';
  expect(await clock.until(isServed, 20_000), cluster.story()).toBe(true);
  const daemon = createOperatorView(runtime, {
    metrics: createMetrics({ build: { version: '1', node: 'node1', cluster: 'memory' } }),
    version: '1',
    issueToken: async () => '',
  });
  server = createOperatorServer({ daemon, socketPath, access: ACCESS });
  await server.start();
});

afterEach(async () => {
  await server.stop();
  cluster.end();
});

const GETS: readonly Request[] = [
  // No other node can answer for its disks while the virtual clock stalls.
  ...ROUTES.filter(({ method, path }) => method === 'GET' && path !== '/v1/disks').map(
    ({ path }) => ({
      method: 'GET' as const,
      path: path.replace('{group}', 'g').replace('{node}', 'node1').replace('{volume}', 'shared'),
    }),
  ),
  { method: 'GET', path: '/metrics' },
  { method: 'GET', path: '/v1/openapi.json' },
  {
    method: 'GET',
    path: '/v1/events',
    headers: { 'last-event-id': '0' },
    until: '"event":"serving"',
  },
];

describe('the values of parameters', () => {
  const shownTo = async (gid: number): Promise<readonly string[]> => {
    const told = await askAs({ uid: gid, gid }, socketPath, GETS);
    expect(told.map(({ status }) => status)).toEqual(GETS.map(() => 200));
    return GETS.flatMap(({ path }, at) => (told[at]?.text.includes(SECRET) ? [path] : []));
  };

  it('are in no answer to a reader', async () => {
    expect(await shownTo(READERS)).toEqual([]);
  });

  it('are not needed to know what would happen', async () => {
    const path = '/v1/plan/snapshot';
    const asked = [{ method: 'GET', path }] as const;
    const [told] = await askAs({ uid: READERS, gid: READERS }, socketPath, asked);
    const { data } = JSON.parse(told?.text ?? '') as Answer<ClusterSnapshot>;
    expect(decodeState(encodeState(data.state))).toMatchObject({ ok: true });
    expect(whatIf(data, ['node1 dies'])).toMatchObject({ ok: true, value: { noQuorum: '' } });
  });

  it('are shown to an administrator, who needs them to define a group anew', async () => {
    expect(await shownTo(ADMINS)).toEqual(['/v1/history', '/v1/plan/snapshot', '/v1/events']);
  });
});

it("a reader gets no program's output", async () => {
  const path = '/v1/groups/g/output';
  const asked = [
    { method: 'GET', path },
    { method: 'POST', path },
  ] as const;
  const told = await askAs({ uid: READERS, gid: READERS }, socketPath, asked);
  expect(told.map(({ status }) => status)).toEqual([405, 403]);
});

it('a reader sees which parameters there are', () => {
  const seen = JSON.parse(writerFor('read-only')(secretive)) as GroupDefinition;
  expect(seen.resources[0]).toEqual({
    ...secretive.resources[0],
    parameters: {
      command: HIDDEN,
      environment: [`PGPASSWORD=${HIDDEN}`],
      'environment@node2': [`PGPASSWORD=${HIDDEN}`],
      readiness: HIDDEN,
      token: HIDDEN,
    },
  });
});
