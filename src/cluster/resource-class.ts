/** Decides when a resource may start: `address` and `application` wait until the old lease has run out. */
export type ResourceClass = 'disk' | 'mount' | 'address' | 'application';

export const RESOURCE_CLASSES: Readonly<Record<string, ResourceClass>> = {
  disk: 'disk',
  partition: 'mount',
  'volume-group': 'mount',
  luks: 'mount',
  filesystem: 'mount',
  volume: 'mount',
  bind: 'mount',
  // Clients do not see it. The run still lets it wait for the old lease.
  'power-fence': 'mount',
  'virtual-mac': 'address',
  'floating-ip': 'address',
  'emulated-address': 'address',
  route: 'address',
  'routing-rule': 'address',
  application: 'application',
  steps: 'application',
  container: 'application',
  systemd: 'application',
  ocf: 'application',
  'nfs-server': 'application',
  'nfs-export': 'application',
  module: 'application',
};
