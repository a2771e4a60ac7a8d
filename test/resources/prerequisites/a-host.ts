import type { HostFacts } from '../../../src/resources/prerequisites/host-facts.ts';

/** A machine that has everything, except as `changes` say. */
export function aHost(changes: Partial<HostFacts> = {}): HostFacts {
  return {
    firewall: async () => null,
    takenPorts: async () => new Set(),
    ids: async () => '100:100',
    missingProgram: async () => null,
    deviceFor: async () => 'eth0',
    defaultDevice: async () => 'eth1',
    lacksIpv6: async () => false,
    ...changes,
  };
}
