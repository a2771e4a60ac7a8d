/** How the scenario `recipes` installs, uses and reads each service. All commands are shell text. */

import { IMAGE } from '../../../resources/support/busybox-image.ts';
import { MAILBOX } from '../../../resources/support/mail-server.ts';
import { ENGINES, MAIL_SERVER, NGINX, POSTGRESQL } from '../../sandbox/needs.ts';
import type { Needs } from '../../sandbox/packages.ts';
import { localPsql, PSQL } from '../psql.ts';

export type Service = {
  readonly name: string;
  /** Installed on the host, whose files the guests see. */
  readonly needs: Needs;
  /** More options for `holdfast recipe`. */
  readonly options?: string;
  readonly onEachNode?: string;
  /** Lets the clients in, on the first owner. Its last word of output is their `$secret`. */
  readonly admit?: string;
  /** Prepares the storage guest as the client, because the host's kernel may lack that client. */
  readonly guestClient?: string;
  /** Stores the word `$receipt` at `$ip`. Status 0 is the acknowledgement. */
  readonly write: string;
  /** Prints all stored receipts, on the owner. */
  readonly read: string;
  /** Succeeds on the owner when `read` is final. */
  readonly settled?: string;
};

/** The program of the container appends each line to a file and answers. It never syncs. */
export const CONTAINER_SCRIPT = `trap exit TERM
nc -ll -p 8080 -e sh -c 'read line && echo $line >> /data/receipts && echo stored' & wait`;

const files = (directory: string) => `find ${directory} -type f -exec cat {} +`;

const LOCAL_PSQL = localPsql('postgresql');
const LOCAL_MARIADB = 'mariadb -S /run/holdfast.mariadb/mariadb/socket';
const REDIS_PASSWORD = "cut -d ' ' -f 2 /srv/redis/data/redis.conf";
const CURL = "curl -sSf --noproxy '*'";

export const SERVICES: readonly Service[] = [
  {
    name: 'postgresql',
    needs: POSTGRESQL,
    admit: `${LOCAL_PSQL} -c "alter user postgres password 'lab'; create table receipts (word text)"`,
    write: `PGPASSWORD=lab ${PSQL} -XAt -U postgres -h $ip -c "insert into receipts values ('$receipt')"`,
    read: `${LOCAL_PSQL} -c 'select word from receipts'`,
  },
  {
    name: 'mariadb',
    needs: { 'mariadbd-safe': 'mariadb-server' },
    admit: `${LOCAL_MARIADB} -e "create database lab; create table lab.receipts (word text);
      grant all on lab.* to lab identified by 'lab'"`,
    write: `mariadb --no-defaults -h $ip -u lab -plab -e "insert into lab.receipts values ('$receipt')"`,
    read: `${LOCAL_MARIADB} -e 'select word from lab.receipts'`,
  },
  {
    name: 'redis',
    needs: { 'redis-server': 'redis-server' },
    admit: REDIS_PASSWORD,
    write: 'REDISCLI_AUTH=$secret redis-cli -h $ip sadd receipts $receipt | grep -x 1',
    read: `REDISCLI_AUTH=$(${REDIS_PASSWORD}) redis-cli -s /run/holdfast.redis/redis/socket smembers receipts`,
  },
  {
    name: 'nginx',
    needs: NGINX,
    options: '--device eth3',
    admit: "echo 'lab:{PLAIN}lab' >> /srv/nginx/data/passwords",
    write: `echo $receipt | ${CURL} -u lab:lab -T - http://$ip/uploads/$receipt`,
    read: files('/srv/nginx/data/www/uploads'),
  },
  {
    name: 'samba',
    needs: { smbd: 'samba', smbclient: 'smbclient' },
    onEachNode: "echo 'lab:x:4242:100::/:/bin/false' >> /etc/passwd",
    admit: "printf 'lab\\nlab\\n' | smbpasswd -c /run/holdfast.samba/samba/smb.conf -s -a lab",
    write: 'echo $receipt | smbclient //$ip/files -U lab%lab -c "put - $receipt"',
    read: files('/srv/samba/data/files'),
  },
  {
    name: 'nfs',
    needs: { 'rpc.nfsd': 'nfs-kernel-server' },
    onEachNode: 'modprobe nfsd; mkdir -p /run/rpcbind; rpcbind',
    admit: 'install -d -o nobody /srv/nfs/files/lab',
    guestClient: 'modprobe nfsv4; mount -t nfs4 -o hard $ip:/ /mnt',
    write: 'echo $receipt | busybox dd of=/mnt/lab/$receipt',
    read: files('/srv/nfs/files'),
  },
  {
    name: 'opensmtpd',
    needs: MAIL_SERVER,
    write: `printf 'Subject: lab\\r\\n\\r\\n%s\\r\\n' $receipt |
      ${CURL} --mail-from lab@example.net --mail-rcpt nobody@localhost -T - smtp://$ip/client.example`,
    read: `[ ! -e ${MAILBOX}/new ] || ${files(`${MAILBOX}/new`)}`,
    settled: "! find /var/spool/smtpd/queue -type f -size +0 | grep -E '/[0-9a-f]{16}$'",
  },
  {
    name: 'container',
    needs: ENGINES.podman,
    options: `--image ${IMAGE} --port 8080`,
    onEachNode: `mount -t cgroup2 none /sys/fs/cgroup
      mkdir -p /var/lib/containers; mount -t tmpfs none /var/lib/containers
      podman load -q -i /lab/image.tar`,
    write: `bash -c "exec 3<>/dev/tcp/$ip/8080; echo $receipt >&3; grep -qx stored <&3"`,
    read: files('/srv/container/data'),
  },
];
