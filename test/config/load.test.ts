import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeEach, describe, expect, it } from 'vitest';
import { resolveGroup } from '../../src/cluster/parameters.ts';
import { checkConfig, loadConfig } from '../../src/config/load.ts';
import { scratch } from '../tools/scratch.ts';
import { edited, faultsOf, VALID } from './fixture.ts';

const EXAMPLE = fileURLToPath(new URL('../../config/three-nodes.yaml', import.meta.url));

let directory = '';
beforeEach(() => {
  directory = scratch('holdfast-config-');
});

describe('loadConfig', () => {
  it('the example of three nodes loads on each of its nodes without a warning', async () => {
    for (const node of ['node1', 'node2', 'node3']) {
      const warnings: string[] = [];
      const config = await loadConfig(EXAMPLE, { node }, (fault) => warnings.push(fault.detail));
      expect(config).toMatchObject({
        clusterId: 'example',
        node,
        timeouts: { detectionMs: 100, leaseMs: 6_000 },
      });
      expect(warnings).toEqual([]);
    }
  });

  it('definitions are the same on every node, and each node reads its own values from them', async () => {
    const [config, three] = await Promise.all([
      loadConfig(EXAMPLE, { node: 'node1' }),
      loadConfig(EXAMPLE, { node: 'node3' }),
    ]);
    expect(config?.groups).toEqual(three?.groups);
    const parents = ['node1', 'node3'].map((node) =>
      three?.groups
        .flatMap((group) => resolveGroup(group, node).resources)
        .find((resource) => resource.type === 'virtual-mac'),
    );
    expect(parents.map((each) => each?.parameters['parent'])).toEqual(['eth2', 'enp3s0']);
  });

  it('a resource needs what its parameters refer to, without being told twice', () => {
    const needs = checkConfig('lab.yaml', VALID).config?.groups[0]?.resources.map(
      ({ name, needs }) => [name, needs],
    );
    expect(needs).toEqual([
      ['disk', []],
      ['data', ['disk']],
      ['mac', []],
      ['address', ['mac']],
      ['app', ['data', 'address']],
    ]);
  });

  it('timeouts have their defaults where the file says nothing', () => {
    const { config } = checkConfig('lab.yaml', edited('timeouts: {}', ''));
    expect(config?.timeouts).toEqual({ detectionMs: 100, leaseMs: 6_000 });
    const app = config?.groups[0]?.resources.at(-1);
    expect(app).toMatchObject({ startTimeoutMs: 20_000, stopTimeoutMs: 15_000 });
  });

  it('one timeout leaves the other at its default', () => {
    const text = edited('timeouts: {}', 'timeouts: { lease: 0.5s }');
    expect(checkConfig('lab.yaml', text).config?.timeouts).toEqual({
      detectionMs: 100,
      leaseMs: 500,
    });
  });

  it('a watchdog is fed only where the file names one', () => {
    expect(checkConfig('lab.yaml', VALID).config?.watchdog).toBeUndefined();
    const short = edited('timeouts: {}', 'timeouts: {}\nwatchdog: {}');
    const full = edited(
      'timeouts: {}',
      'timeouts: {}\nwatchdog: { device: /dev/watchdog1, timeout: 1min }',
    );
    expect([short, full].map((text) => checkConfig('lab.yaml', text).config?.watchdog)).toEqual([
      { device: '/dev/watchdog', timeoutMs: 10_000 },
      { device: '/dev/watchdog1', timeoutMs: 60_000 },
    ]);
  });

  it('the command line beats the file', async () => {
    const file = join(directory, 'lab.yaml');
    writeFileSync(file, VALID);
    const overrides = {
      node: 'node2',
      dataDirectory: '/tmp/d',
      socketPath: '/tmp/s',
    } as const;
    expect(await loadConfig(file, overrides)).toMatchObject(overrides);
  });

  it('directory, socket and log may differ from node to node', () => {
    const text = edited(
      'data-directory: /var/lib/holdfast',
      'data-directory: { per-node: { node1: /d/1, node2: /d/2, node3: /d/3 } }\n' +
        'log: { level: warn, file: { per-node: { node1: /l/1, node2: /l/2, node3: /l/3 } } }',
    );
    expect(checkConfig('lab.yaml', text, { node: 'node3' }).config).toMatchObject({
      dataDirectory: '/d/3',
      log: { level: 'warn', file: '/l/3', trace: null },
    });
  });

  it('groups of operators', () => {
    const text = `${VALID}operators: { admin-group: holdfast, read-only-group: 5002 }\n`;
    const { config, faults } = checkConfig('f.yaml', text);
    expect(faults).toEqual([]);
    expect(config).toMatchObject({ operators: { adminGroup: 'holdfast', readOnlyGroup: '5002' } });
    const wrong = checkConfig('f.yaml', `${VALID}operators: { admins: wheel }\n`);
    expect(wrong.faults).toMatchObject([{ code: 'CONFIG_UNKNOWN_KEY', path: 'operators.admins' }]);
  });

  it('the port for Prometheus is open only where the file says so, for all nodes or for each', () => {
    expect(checkConfig('f.yaml', VALID).config?.metrics).toBeUndefined();
    const metricsOf = (value: string): unknown =>
      checkConfig('f.yaml', `${VALID}metrics: ${value}\n`).config?.metrics;
    expect(metricsOf('0.0.0.0:9413')).toEqual({ host: '0.0.0.0', port: 9413 });
    expect(metricsOf('"[::]:9413"')).toEqual({ host: '::', port: 9413 });
    const perNode = '{ per-node: { node1: 10.1.0.1:9413, node2: 10.1.0.2:9413 } }';
    expect(metricsOf(perNode)).toEqual({ host: '10.1.0.1', port: 9413 });
  });

  it('a file that is not there, a directory and a binary file are each refused', async () => {
    const missing = join(directory, 'missing.yaml');
    await expect(loadConfig(missing)).rejects.toMatchObject({
      code: 'CONFIG_NOT_FOUND',
      context: { place: missing },
    });
    await expect(loadConfig(directory)).rejects.toMatchObject({ code: 'CONFIG_NOT_FOUND' });
    const binary = join(directory, 'binary');
    writeFileSync(binary, Buffer.from([0, 1, 2, 0]));
    await expect(loadConfig(binary)).rejects.toMatchObject({ code: 'CONFIG_SYNTAX' });
  });

  it('the error is that of the first fault and carries all, each with cause, remedy and place', async () => {
    const file = join(directory, 'lab.yaml');
    writeFileSync(
      file,
      edited('    number: 2\n', '    number: 1\n', edited('timeouts:', 'timeout:')),
    );
    const error = await loadConfig(file).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      code: 'CONFIG_UNKNOWN_KEY',
      context: {
        place: `${file}:5:1`,
        path: 'timeout',
        detail: 'unknown key `timeout`',
        faults: [
          { code: 'CONFIG_UNKNOWN_KEY', remedy: expect.stringContaining('write `timeouts`') },
          {
            code: 'DUPLICATE_NAME',
            place: `${file}:13:13`,
            detail: 'number 1 is already used in line 9 (member node1)',
          },
        ],
      },
    });
  });

  it('the fixture itself has no fault', () => {
    expect(faultsOf(VALID)).toEqual([]);
    expect(faultsOf(VALID, 'warning')).toEqual([]);
  });
});
