import { describe, expect, it } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { mayOverlap } from '../../src/resources/overlap.ts';

type Parameters = ResourceDefinition['parameters'];

function resource(name: string, type: string, parameters: Parameters = {}): ResourceDefinition {
  const times = { startTimeoutMs: 1, stopTimeoutMs: 1, monitorIntervalMs: 1, monitorTimeoutMs: 1 };
  return { name, type, needs: [], parameters, ...times };
}

const data = resource('data', 'filesystem');
const mac = resource('mac', 'virtual-mac');
const hidden = resource('ip', 'floating-ip', { address: '10.0.0.9/24', on: 'mac' });
const all = [data, mac, hidden];

function server(needs: readonly string[], parameters: Parameters = { overlap: true }) {
  return { ...resource('server', 'application', parameters), needs };
}

describe('an application may start beside its predecessor', () => {
  it('when it says so, its data are on a mount, and its address on a virtual MAC', () => {
    expect(mayOverlap(server(['data', 'ip']), all)).toBe(true);
    expect(mayOverlap(server(['data']), all)).toBe(true);
  });

  it('never when it does not say so', () => {
    expect(mayOverlap(server(['data', 'ip'], {}), all)).toBe(false);
  });

  it('never without a disk that refuses the other one', () => {
    expect(mayOverlap(server(['ip']), all)).toBe(false);
  });

  it('never when its address cannot be bound to before it is seen', () => {
    const open = resource('ip', 'floating-ip', { address: '10.0.0.9/24', device: 'eth0' });
    const six = resource('ip', 'floating-ip', { address: '2001:db8::9/64', on: 'mac' });
    for (const ip of [open, six]) {
      expect(mayOverlap(server(['data', 'ip']), [data, mac, ip])).toBe(false);
    }
  });

  it('never before another application that it needs', () => {
    const database = resource('db', 'application', { overlap: true });
    expect(mayOverlap(server(['data', 'db']), [data, database])).toBe(false);
  });
});
