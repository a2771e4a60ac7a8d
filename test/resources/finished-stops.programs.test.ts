/** A stop or a kill whose resource is down must not fail. Three failed kills of an address reset the machine. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { monotonicClock as clock } from '../../src/linux/clock.ts';
import {
  FloatingIpAgent,
  type FloatingIpOptions,
} from '../../src/resources/network/floating-ip/agent.ts';
import { SystemdAgent } from '../../src/resources/programs/systemd/agent.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { contextOf, resource } from './support/definitions.ts';

const directory = suiteScratch('holdfast-finished-stops-');

it('a systemd that answers later than the monitor would wait does not fail the stop', async () => {
  const script = join(directory, 'systemctl');
  writeFileSync(
    script,
    'case "$*" in show*db.service) sleep 0.2; echo ActiveState=inactive;; esac',
  );
  const systemctl = ['/bin/sh', script];
  const agent = new SystemdAgent({ clock, systemctl, runtimeDirectory: directory });
  const unit = resource('systemd', { unit: 'db' }, { monitorTimeoutMs: 50 });
  expect(await agent.stop(unit, contextOf())).toMatchObject({ status: 0, code: null });
});

/** No device has this address, and no call adds it. */
const ABSENT = resource('floating-ip', { address: '203.0.113.77/32' });

function withBrokenFilter() {
  const block = vi.fn(() => Promise.reject(new Error('the packet filter refuses')));
  const filter = { block, guard: async () => {} } as unknown as FloatingIpOptions['filter'];
  return { block, agent: new FloatingIpAgent({ clock, filter, log: vi.fn() }) };
}

it('a new daemon does not wait for the packet filter to kill an address that is gone', async () => {
  const { agent, block } = withBrokenFilter();
  expect(await agent.kill(ABSENT, contextOf())).toMatchObject({ status: 0 });
  expect(block).not.toHaveBeenCalled();
});

it('a packet filter that refuses does not fail the kill of an address that is gone', async () => {
  const { agent, block } = withBrokenFilter();
  const address = { ...ABSENT, parameters: { ...ABSENT.parameters, device: 'hf-absent0' } };
  expect(await agent.prepare(address, contextOf())).toMatchObject({ status: 0 });
  expect(await agent.kill(address, contextOf())).toMatchObject({ status: 0 });
  expect(block).toHaveBeenCalledOnce();
});
