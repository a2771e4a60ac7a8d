/** The recipe for NFS. The address comes last, so that a client always finds the export. */
import { DURABLE, type Recipe } from './recipe.ts';

export const nfs: Recipe = {
  about: 'An NFS server whose clients keep their open files and locks',
  write: ({ directory, ip, host, address }) => ({
    install:
      'apt install nfs-kernel-server && systemctl mask --now nfs-server nfs-mountd nfsdcld rpc-statd',
    ports: [2049],
    notes: [
      `After the first start, create directories for your users in ${directory}/files. On a client:`,
      `  mount -t nfs4 -o hard ${host}:/ /mnt`,
    ],
    beforeAddress: 'export',
    resources: `- name: server
  type: nfs-server
  needs: [data]
  parameters:
    directory: ${directory}/server
    address: "${ip}"

- name: export
  type: nfs-export
  needs: [server]
  parameters:
    directory: ${directory}/files
    clients: ["${address}"] # Every machine in this network may mount it.
    options:
      - rw
      - sync ${DURABLE}
      - no_subtree_check
      - fsid=0 # the root for NFSv4, so that no file handle depends on the node`,
  }),
};
