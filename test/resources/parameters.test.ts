import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import type { Parameter } from '../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../src/linux/clock.ts';
import { OK } from '../../src/resources/agent.ts';
import { floatingIpSchema } from '../../src/resources/network/floating-ip/manifest.ts';
import { parametersOf } from '../../src/resources/parameters.ts';
import { ApplicationAgent } from '../../src/resources/programs/application/agent.ts';
import { applicationSchema } from '../../src/resources/programs/application/manifest.ts';
import { ocfSchema } from '../../src/resources/programs/ocf/manifest.ts';
import { filesystemSchema } from '../../src/resources/storage/filesystem/manifest.ts';
import { contextOf, resource } from './support/definitions.ts';

const mount = { disk: 'disk', directory: '/srv', fstype: 'xfs' };

it.each([
  [{ command: ['x'], environment: { A: 'b=c', N: 1, E: '' } }, applicationSchema],
  [{ command: ['x'], environment: {}, readiness: { tcp: '[::1]:80' } }, applicationSchema],
  [
    { start: ['x'], readiness: { http: 'http://h/?a=b' }, monitor: { command: ['a', 'b'] } },
    applicationSchema,
  ],
  [{ agent: 'heartbeat:pgsql', parameters: { 'a-b': true } }, ocfSchema],
  [{ ...mount, options: 'noatime, sync' }, filesystemSchema],
  [{ address: '2001:DB8:0::9/64', on: 'mac' }, floatingIpSchema],
])(
  'an agent reads what was committed for %j, and ignores an unknown parameter',
  (written, schema) => {
    const committed = schema.parse(written) as Record<string, Parameter>;
    expect(parametersOf(resource('any', { ...committed, newer: 1 }), schema)).toEqual(committed);
  },
);

it('a file cannot ask for a read-only mount or an unknown signal', () => {
  expect(filesystemSchema.safeParse({ ...mount, options: ['ro'] }).success).toBe(false);
  expect(applicationSchema.safeParse({ command: ['x'], 'stop-signal': 'SIGNONE' }).success).toBe(
    false,
  );
});

it('a resource with refused parameters does not start, and has nothing to stop', async () => {
  const agent = new ApplicationAgent({ clock, logDirectory: tmpdir() });
  const call = [resource('application', {}), contextOf()] as const;
  expect(await agent.start(...call)).toMatchObject({ status: 6 });
  expect(await agent.stop(...call)).toEqual(OK);
  expect(await agent.kill(...call)).toEqual(OK);
  expect(agent.teardown(...call)).toEqual([]);
});

it('parses the parameters of a definition once, although each renewal reads them', () => {
  const definition = resource('any', { command: ['x'] });
  const first = parametersOf(definition, applicationSchema);
  expect(parametersOf(definition, applicationSchema)).toBe(first);
  expect(() => parametersOf(definition, ocfSchema)).toThrow('RESOURCE_MISCONFIGURED');
});
