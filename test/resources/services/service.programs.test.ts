/** What all services share. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { OK } from '../../../src/resources/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { applicationSchema } from '../../../src/resources/programs/application/manifest.ts';
import { ContainerAgent } from '../../../src/resources/programs/container/agent.ts';
import { ProcessHomes } from '../../../src/resources/programs/process-home.ts';
import { as, type Service, UNPRIVILEGED } from '../../../src/resources/services/port.ts';
import { ServiceAgent } from '../../../src/resources/services/service-agent.ts';
import { DRAFT, Setup } from '../../../src/resources/services/setup.ts';
import { scratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';

const tools = { clock, logDirectory: tmpdir(), cgroups: false, log: () => {} };
const service: Service = {
  programName: 'no-such-server',
  servers: async () => [],
  application: ({ ips }) => ({ command: ['server', ...ips] }),
  needsRoot: true,
  accounts: [],
  create: async () => {},
  vet: async () => {},
  configure: async () => {},
  inspect: async () => ({ places: [], settings: { lines: async () => [] } }),
  probe: async () => OK,
};
const definition = resource('any', { directory: '/srv/data', port: 1 }, { needs: ['address'] });
const on = (address: string) =>
  contextOf({ resources: [resource('floating-ip', { address }, { name: 'address' })] });

it.each([
  ['service', new ServiceAgent(tools, service), definition],
  ['container', new ContainerAgent(tools), resource('container', { image: 'web' })],
])('renewals parse the application of a %s once', (_, agent, own) => {
  const parse = vi.spyOn(applicationSchema, 'safeParse');
  onTestFinished(() => parse.mockRestore());
  agent.teardown(own, on('192.0.2.1/24'));
  agent.teardown(own, on('192.0.2.1/24'));
  expect(parse).toHaveBeenCalledTimes(1);
});

it('a service follows a new address, without its prefix length', () => {
  const teardown = vi.spyOn(ApplicationAgent.prototype, 'teardown');
  onTestFinished(() => teardown.mockRestore());
  const agent = new ServiceAgent(tools, service);
  for (const ip of ['127.0.0.9', '2001:db8::9']) {
    agent.teardown(definition, on(`${ip}/8`));
    expect(teardown.mock.lastCall?.[0].parameters['command']).toEqual(['server', ip]);
  }
});

it('a service does not start outside the mounts of its group', async () => {
  const { detail } = await new ServiceAgent(tools, service).start(definition, on('192.0.2.1/24'));
  expect(detail).toContain('it would not move');
});

it('the preflight reports leftover processes before a missing program', async () => {
  const check = () => new ServiceAgent(tools, service).preflight(definition, on('192.0.2.1/24'));
  vi.spyOn(ProcessHomes.prototype, 'inhabited').mockResolvedValueOnce('/left');
  expect(await check()).toMatchObject({ code: 'RESOURCE_HELD' });
  expect(await check()).toMatchObject({ code: 'COMMAND_NOT_FOUND', missing: 'no-such-server' });
});

it('a set-up takes only a missing file for an empty one', async () => {
  const setup = new Setup(async () => null, new AbortController().signal);
  expect(await setup.read('head', '/no/such/file')).toBe('');
  await expect(setup.read('head', '/')).rejects.toThrow(/SERVICE_SETUP_FAILED.*Is a directory/);
  expect(await setup.succeeds('test', '.', '-ef', '/proc/self/cwd')).toBe(true);
  expect(await setup.succeeds('test', '.', '-ef', '/proc/0/cwd')).toBe(false);
});

it("a set-up hands a secret to the service's user, and to nobody else", async () => {
  const setup = new Setup(null, new AbortController().signal, as(UNPRIVILEGED));
  await expect(
    setup.feed('secret', 'sh', '-c', '(id -un; stat -c%a -; cat) >&2; false'),
  ).rejects.toThrow('daemon\n600\nsecret');
});

it('a set-up neither shows a half-made file, nor replaces one that has appeared meanwhile', async () => {
  const setup = new Setup(null, new AbortController().signal);
  const path = join(scratch('holdfast-setup-'), 'file');
  await expect(setup.addFile(path, 'secret', 'no-such-mode')).rejects.toThrow('chmod');
  expect(await setup.output('stat', '-c%a', `${path}${DRAFT}`)).toBe('600');
  await setup.addFile(path, 'first');
  vi.spyOn(setup, 'exists').mockResolvedValue(false);
  // Whether mv calls this an error depends on its version.
  await Promise.allSettled([setup.addFile(path, 'second')]);
  expect(await setup.output('cat', path)).toBe('first');
});
