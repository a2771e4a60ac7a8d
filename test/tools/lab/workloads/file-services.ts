/** The services that store files. A receipt is the content of a file, because an empty file of that name is a loss. */

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { busyboxImage, IMAGE } from '../../../resources/support/busybox-image.ts';
import { CURL } from '../../contract/services/fixture.ts';
import { enableUploads } from '../../contract/services/nginx-uploads.ts';
import { ENGINES, MAIL_SERVER, NGINX, SAMBA } from '../../sandbox/needs.ts';
import type { Machine } from '../lab.ts';
import { fromRecipe } from './recipe.ts';
import { commandSession } from './sessions.ts';
import { isEach, READ_LIMIT_MS, type Workload } from './workload.ts';

const THINK_MS = 200;

/** A client may rename or remove a file meanwhile, so an error means nothing. A missing receipt does. */
const readFiles = async (owner: Machine, directory: string, more = '') =>
  (
    await owner.exec(`find ${directory} -type f ${more} -exec cat {} +`, READ_LIMIT_MS)
  ).output.replaceAll(/^(cat|find): .*/gm, '');

export const nginx: Workload = {
  name: 'nginx',
  needs: NGINX,
  program: ({ group }) => `^nginx: master .*/holdfast[.]${group}/`,
  // `admit` reloads nginx by hand, so the option is there from the start, as the recipe advises.
  define: async (place) => ({
    ...(await fromRecipe('nginx', place, '--device eth3')),
    mountOptions: ['sync'],
  }),
  admit: ({ directory, group }) =>
    enableUploads(`${directory}/data`, `/run/holdfast.${group}/nginx`, 'lab:lab'),
  thinkMs: THINK_MS,
  connect: ({ lab, address }, limitMs) =>
    commandSession(
      lab,
      (receipt) => `echo ${receipt} | ${CURL} -u lab:lab -T - http://${address}/uploads/${receipt}`,
      limitMs,
    ),
  read: ({ directory }, owner) => readFiles(owner, `${directory}/data/www/uploads`),
};

export const samba: Workload = {
  name: 'samba',
  needs: SAMBA,
  program: ({ group }) => `^[^ ]*smbd .*/holdfast[.]${group}/`,
  afterBoot: "grep -q ^lab: /etc/passwd || echo 'lab:x:4242:100::/:/bin/false' >> /etc/passwd",
  define: (place) => fromRecipe('samba', place),
  admit: ({ group }) =>
    `printf 'lab\\nlab\\n' | smbpasswd -c /run/holdfast.${group}/samba/smb.conf -s -a lab`,
  thinkMs: THINK_MS,
  connect: ({ lab, address }, limitMs) => {
    const run = (commands: string) =>
      `smbclient //${address}/files -s /dev/null -U lab%lab -c '${commands}'`;
    // smbclient reports only the result of its last command. `read` leaves the drafts out.
    const store = (receipt: string) => {
      if (!isEach(4, receipt)) return run(`put - ${receipt}`);
      const verb = isEach(8, receipt) ? 'scopy' : 'rename';
      return `${run(`put - ${receipt}.draft`)} && ${run(`${verb} ${receipt}.draft ${receipt}`)}`;
    };
    return commandSession(lab, (receipt) => `echo ${receipt} | ${store(receipt)}`, limitMs);
  },
  read: ({ directory }, owner) => readFiles(owner, `${directory}/data/files`, "! -name '*.draft'"),
};

/** The storage guest is the client, because the host's kernel may lack one. */
export const nfs: Workload = {
  name: 'nfs',
  needs: { 'rpc.nfsd': 'nfs-kernel-server' },
  needsGuests: true,
  program: () => null,
  afterBoot: 'modprobe nfsd; mkdir -p /run/rpcbind; pidof rpcbind || rpcbind',
  define: (place) => fromRecipe('nfs', place, `--clients ${place.address}/24`),
  admit: ({ directory }) => `install -d -o nobody ${directory}/files/lab`,
  thinkMs: THINK_MS,
  connect: ({ lab, address }) => ({
    close() {},
    // A hard mount waits for the server, so the write gets no shorter limit.
    async write(receipt) {
      const mount = `grep -q ' /mnt ' /proc/mounts || { modprobe nfsv4; mount -t nfs4 -o hard ${address}:/ /mnt; }`;
      await lab.storage.ok(
        `${mount}; echo ${receipt} | busybox dd of=/mnt/lab/${receipt}`,
        READ_LIMIT_MS,
      );
    },
  }),
  read: ({ directory }, owner) => readFiles(owner, `${directory}/files`),
};

export const opensmtpd: Workload = {
  name: 'opensmtpd',
  needs: MAIL_SERVER,
  fixedDirectory: '/var/spool/smtpd',
  program: () => '^[^ ]*smtpd -d ',
  afterBoot: 'grep -q $(hostname) /etc/hosts || echo "127.0.1.1 $(hostname)" >> /etc/hosts',
  define: (place) => fromRecipe('opensmtpd', place),
  thinkMs: THINK_MS,
  connect: ({ lab, address }, limitMs) => {
    const envelope = '--mail-from lab@example.net --mail-rcpt nobody@localhost';
    const send = `${CURL} ${envelope} -T - smtp://${address}/client.example`;
    return commandSession(
      lab,
      (receipt) => `printf 'Subject: lab\\r\\n\\r\\n${receipt}\\r\\n' | ${send}`,
      limitMs,
    );
  },
  deliversLater: true,
  async read({ directory }, owner) {
    // A delivery that a fault has interrupted would be tried again only after minutes.
    await owner.exec('smtpctl schedule all');
    return await readFiles(owner, `${directory}/mail`, "-path '*/new/*'");
  },
};

/** A script for busybox that appends each line to a file in `directory`, and answers. It never syncs. */
export const appendingServer = (directory: string): string => `trap exit TERM
nc -ll -p 8080 -e sh -c 'read line && echo $line >> ${directory}/receipts && echo stored' & wait`;

export const container: Workload = {
  name: 'container',
  needs: ENGINES.podman,
  needsGuests: true,
  program: () => '^/bin/sh -c trap exit TERM',
  prepare(lab) {
    const image = busyboxImage(join(lab.directory, 'image'), appendingServer('/data'));
    for (const { share } of lab.nodes) copyFileSync(image, join(share, 'image.tar'));
  },
  afterBoot: `mountpoint -q /sys/fs/cgroup || mount -t cgroup2 none /sys/fs/cgroup
    mkdir -p /var/lib/containers; mount -t tmpfs none /var/lib/containers
    podman load -q -i /lab/image.tar`,
  define: (place) => fromRecipe('container', place, `--image ${IMAGE} --port 8080 --volume /data`),
  thinkMs: THINK_MS,
  connect: ({ lab, address }, limitMs) =>
    commandSession(
      lab,
      (receipt) => `exec 3<>/dev/tcp/${address}/8080; echo ${receipt} >&3; grep -qx stored <&3`,
      limitMs,
    ),
  read: ({ directory }, owner) => readFiles(owner, `${directory}/data`),
};
