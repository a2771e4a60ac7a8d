/** The example of an NFS server, with one mistake at a time. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { checkGroupsFile } from '../../src/config/groups-file.ts';

const EXAMPLE = readFileSync(
  new URL('../../config/examples/nfs-server.yaml', import.meta.url),
  'utf8',
);

it.each([
  ['type: nfs-server', '$&\n        needs: []', 'server must start after filesystem'],
  ['type: nfs-export', '$&\n        needs: [filesystem]', 'export must start after nfs-server'],
  ['type: floating-ip', '$&\n        needs: [nfs-server]', 'ip must start after nfs-export'],
  ['/srv/share/server', '/var/lib/nfs', '/var/lib/nfs would not move'],
  ['/srv/share/files', '/srv/share', 'clients could change /srv/share/server'],
  ['192.0.2.10/24', '192.0.2.11/24', 'no floating-ip 192.0.2.10'],
])('%s written as %s is refused: %s', (right, wrong, words) => {
  const { wanted, faults } = checkGroupsFile('nfs.yaml', EXAMPLE.replace(right, wrong), null);
  expect(wanted).toBeNull();
  expect(JSON.stringify(faults)).toContain(words);
});
