/** What a new user meets: the questions of `init`, the choice of the timeouts, and a machine without a cluster. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { addressesOf } from '../../../src/cli/setup/answers.ts';
import { explainMissingDaemon, SERVICE_FILE } from '../../../src/cli/setup/systemd-unit.ts';
import { chooseTimeouts, renderTimeouts } from '../../../src/cli/setup/timeouts.ts';
import { loadConfig } from '../../../src/config/load.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { DEFAULT_SOCKET } from '../../../src/operator/api/client.ts';
import { freeEndpoints } from '../../tools/demo/loopback.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { LAUNCHER } from '../holdfast.ts';

const directory = suiteScratch('holdfast-first-');

it('init in a virtual machine asks again after each wrong answer', async () => {
  const [first, other] = freeEndpoints(2);
  const answers = ['my shop', 'shop', 'n1', '10.1.0', '203.0.113.9', first, first, other];
  writeFileSync(join(directory, 'systemd-detect-virt'), '#!/bin/sh\necho kvm\n', { mode: 0o755 });
  const env = { PATH: `${directory}:${process.env['PATH']}`, TERM: 'dumb', NO_COLOR: '1' };
  const line = `${process.execPath} ${LAUNCHER} init --data-directory ${directory}`;
  const terminal = spawn('script', ['-qec', line, '/dev/null'], { env, timeout: 25_000 });
  let seen = '';
  let answered = 0;
  terminal.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    seen += chunk;
    const asked = seen.match(/(Name of|Address on) .*: /g)?.length ?? 0;
    if (asked > answered) terminal.stdin.write(`${answers[answered++]}\r`);
  });
  const [status] = await once(terminal, 'close');
  expect(status, seen).toBe(0);
  const refusals = ['NAME_INVALID', 'ADDRESS_INVALID', 'ADDRESS_NOT_LOCAL', 'DUPLICATE_ADDRESS'];
  expect(seen.match(/^[A-Z_]+(?=:)/gm)).toEqual(refusals);
  expect(seen).toContain('A lease lasts 6.0 s');
  expect(seen).toMatch(/holdfast run --config \S+\s*$/);
  expect(await loadConfig(join(directory, 'holdfast.yaml'))).toMatchObject({
    clusterId: 'shop',
    timeouts: { leaseMs: 6_000 },
    members: [{ node: 'n1', addresses: { 'lan-a': first, 'lan-b': other } }],
  });
});

it('init takes a single address', async () => {
  const [only] = freeEndpoints(1);
  const own = join(directory, 'one-network');
  const argv = ['init', '--cluster', 'shop', '--node', 'n1', '--address', `lan=${only}`];
  execFileSync(process.execPath, [LAUNCHER, ...argv, '--data-directory', own]);
  expect(await loadConfig(join(own, 'holdfast.yaml'))).toMatchObject({ interconnects: ['lan'] });
});

it.each([
  ['203.0.113.9', '203.0.113.9:7400'],
  ['2001:db8::9', '[2001:db8::9]:7400'],
])('%s is tried with the usual port', async (host, address) => {
  await expect(addressesOf([`lan-a=${host}`])).rejects.toMatchObject({ context: { address } });
});

it.each([
  [{}, null, 100, /lasts 6.0 s\.$/],
  [{}, 'kvm', 1_000, /virtual machine.*`detection` is 1s/],
  [{ detection: 200 }, 'kvm', 200, /Warning/],
])('%j on hypervisor %s gives a detection of %i ms', (wanted, hypervisor, detectionMs, words) => {
  const timeouts = chooseTimeouts(wanted, hypervisor);
  expect(timeouts).toEqual({ detectionMs, leaseMs: 6_000 });
  expect(renderTimeouts(timeouts, hypervisor).join(' ')).toMatch(words);
});

it('only a machine without a configuration is told how to begin', () => {
  const usual = new HoldfastError('DAEMON_UNREACHABLE', { socket: DEFAULT_SOCKET });
  const other = new HoldfastError('DAEMON_UNREACHABLE', { socket: '/run/other.sock' });
  expect(String(explainMissingDaemon(usual, () => false))).toMatch(/NOT_SET_UP.*holdfast init/);
  expect(explainMissingDaemon(usual, (path) => path === SERVICE_FILE)).toBe(usual);
  expect(explainMissingDaemon(other, () => false)).toBe(other);
});
