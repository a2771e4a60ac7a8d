/** The claims that the manifests name. `npm run generate` writes this file. */
import type { ClaimRule } from './kinds.ts';

export const CLAIMS_BY_TYPE: Readonly<Record<string, readonly ClaimRule[]>> = {
  application: [{ parameter: 'pid-file', kind: 'pid file' }],
  bind: [{ parameter: 'directory', kind: 'mount point' }],
  disk: [
    { parameter: 'identity', kind: 'disk' },
    { parameter: 'device', kind: 'disk' },
  ],
  'emulated-address': [{ parameter: 'address', kind: 'emulated address', within: 'segment' }],
  filesystem: [{ parameter: 'directory', kind: 'mount point' }],
  'floating-ip': [{ parameter: 'address', kind: 'IP address' }],
  mariadb: [{ parameter: 'directory', kind: 'directory' }],
  mysql: [{ parameter: 'directory', kind: 'directory' }],
  'nfs-export': [
    { parameter: 'directory', kind: 'export' },
    { parameter: 'options', kind: 'fsid' },
  ],
  'nfs-server': [{ parameter: 'directory', kind: 'directory' }],
  nginx: [{ parameter: 'directory', kind: 'directory' }],
  opensmtpd: [{ parameter: 'directory', kind: 'directory' }],
  postgresql: [{ parameter: 'directory', kind: 'directory' }],
  redis: [{ parameter: 'directory', kind: 'directory' }],
  replicated: [{ parameter: 'directory', kind: 'mount point' }],
  samba: [{ parameter: 'directory', kind: 'directory' }],
  systemd: [{ parameter: 'unit', kind: 'unit' }],
  'virtual-mac': [{ parameter: 'mac', kind: 'MAC address' }],
  'volume-group': [{ parameter: 'vgname', kind: 'volume group' }],
};
