/**
 * Linux clients of NFSv3 and NFSv4 each lock a file once and keep writing to it. The group moves, and then its owner
 * loses power. No call may fail, and the kernel of each new owner must hold the locks.
 *
 * The storage guest is the client. The sabotage `memory` deletes what the server remembers of its clients.
 */

import { Background } from '../background.ts';
import { daemonFiles } from '../daemon-command.ts';
import { FailoverLab, type Owner } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import type { Lab, Machine } from '../lab.ts';
import { FLOATING_IP, GROUP, MOUNT_POINT } from '../lab-config.ts';
import { holdfastCommand } from '../program.ts';
import type { Scenario, ScenarioContext, ScenarioReport } from '../scenario.ts';
import { USUAL_GROUP } from './story.ts';

const FILES = `${MOUNT_POINT}/files`;
const MEMORY = `${MOUNT_POINT}/server`;
const GRACE_SECONDS = 30;
const LIMIT_MS = 1_500 * GRACE_SECONDS;
/** The export is the root for NFSv4, because a guest cannot export the directories above it. */
const CLIENTS = [
  { version: '3', path: FILES },
  { version: '4.2', path: '/' },
];

/** Prints each number that the server has made durable. Over NFS, flock(2) takes a lock on the server. */
const WRITER = `use Fcntl qw(:DEFAULT :flock); $| = 1;
sysopen F, $ARGV[0], O_WRONLY | O_CREAT | O_SYNC or die "error: open: $!";
flock F, LOCK_EX or die "error: lock: $!";
for ($n = 1; !-e "/run/enough"; $n++) {
  syswrite F, "$n\\n" or die "error: write: $!";
  print "$n\\n"; select undef, undef, undef, 0.2;
}
flock F, LOCK_UN or die "error: unlock: $!";
close F or die "error: close: $!"`;

export const nfsLocks: Scenario = {
  name: 'nfs-locks',
  about: 'clients of NFSv3 and NFSv4 keep their files and locks over a move and a power loss',
  lab: { needs: { 'rpc.nfsd': 'nfs-kernel-server' } },
  sabotages: ['memory'],
  run,
};

async function run({ lab, report, sabotage, record }: ScenarioContext): Promise<ScenarioReport> {
  const say = (line: string) => report.say(line);
  await Promise.all(lab.nodes.map((guest) => startRpcbind(guest, 'nfsd')));
  const all = await FailoverLab.start({ lab, say, clients: false, groups: [await group(lab)] });
  await record(all, [USUAL_GROUP]);
  let owner = await all.served();
  const writers = await startWriters(lab.storage);
  const errors = () => writers.flatMap(({ log }) => log.match(/^error.*/gm) ?? []);
  const goOn = async (when: string) => {
    const before = writers.map((writer) => acknowledged(writer).length);
    const hasWritten = (background: Background, i: number) =>
      acknowledged(background).length > (before[i] ?? 0) + 5;
    const writes = await eventually(() => errors().length > 0 || writers.every(hasWritten));
    report.check(`${when}, both clients write`, writes && errors().length === 0, errors().join());
    for (const { name } of writers) {
      const held = await eventually(() => isLocked(lab.guest(owner.id), name));
      report.check(`${when}, ${owner.node} holds the lock of ${name}`, held);
    }
  };
  await goOn('at first');
  if (sabotage === 'memory') await lab.guest(owner.id).ok(`rm -r ${MEMORY}/*; sync`);
  else {
    owner = await move(all, owner);
    await goOn('after a move');
  }
  say(`${owner.node} loses its power`);
  await lab.guest(owner.id).powerOff();
  owner = await all.served({ not: owner.id, after: owner.epoch });
  await goOn('after a power loss');

  await lab.storage.ok('touch /run/enough');
  const total = { acknowledged: 0, lost: 0 };
  for (const writer of writers) {
    const ended = await eventually(async () => !(await writer.isRunning()));
    report.check(`${writer.name} unlocks and closes`, ended && !writer.log.includes('error'));
    const stored = (await lab.guest(owner.id).ok(`cat ${FILES}/${writer.name}`)).split('\n');
    total.acknowledged += acknowledged(writer).length;
    total.lost += acknowledged(writer).filter((line, at) => stored[at] !== line).length;
  }
  report.check('every acknowledged line is there', total.lost === 0);
  if (!report.done().ok) {
    say(
      (await lab.guest(owner.id).exec(`dmesg | tail; tail ${daemonFiles.state}/output/*/*`)).output,
    );
    say((await lab.storage.exec('dmesg | tail')).output);
  }
  return { ...report.done(), summary: { ...total, errors: errors().length } };
}

async function group(lab: Lab): Promise<object> {
  const chain = Object.entries({
    disk: await lab.diskParameters(0),
    filesystem: { disk: 'disk', directory: MOUNT_POINT, fstype: 'ext4' },
    'nfs-server': { directory: MEMORY, address: FLOATING_IP, 'grace-seconds': GRACE_SECONDS },
    'nfs-export': {
      directory: FILES,
      clients: ['10.99.3.0/24'],
      options: ['rw', 'sync', 'no_root_squash', 'fsid=0'],
    },
    'floating-ip': { address: `${FLOATING_IP}/24`, device: 'eth3' },
  });
  const resources = chain.map(([type, parameters]) => ({ type, ...parameters }));
  return { name: GROUP, preferred: ['node1'], resources };
}

/** A guest has no name server. It may have cached that the package's files were missing. */
function startRpcbind(guest: Machine, modules: string): Promise<string> {
  return guest.ok(`echo 3 > /proc/sys/vm/drop_caches; echo 'hosts: files' > /etc/nsswitch.conf
    modprobe -a ${modules} && mkdir -p /run/rpcbind && rpcbind`);
}

async function startWriters(client: Machine): Promise<readonly Background[]> {
  await startRpcbind(client, 'nfsv3 nfsv4');
  await client.ok('rpc.statd --no-notify');
  const writers = [];
  for (const { version, path } of CLIENTS) {
    const writer = new Background(client, `v${version}`);
    const at = `/mnt/${writer.name}`;
    await client.ok(`mkdir ${at} && mount -t nfs -o vers=${version} ${FLOATING_IP}:${path} ${at}`);
    await writer.start(`perl -e '${WRITER}' ${at}/${writer.name}`);
    writers.push(writer);
  }
  return writers;
}

async function move(all: FailoverLab, from: Owner): Promise<Owner> {
  await all.lab.guest(from.id).ok(await holdfastCommand(`move --no-wait ${GROUP}`));
  return await all.served({ not: from.id, after: from.epoch });
}

async function isLocked(server: Machine, file: string): Promise<boolean> {
  const inode = `$(stat -c %i ${FILES}/${file})`;
  return (await server.exec(`grep "POSIX.*WRITE.*:${inode} " /proc/locks`)).status === 0;
}

const acknowledged = ({ log }: Background): readonly string[] => log.match(/^\d+$/gm) ?? [];

function eventually(holds: () => boolean | Promise<boolean>): Promise<boolean> {
  return until(holds, { what: 'NFS', limitMs: LIMIT_MS, intervalMs: 1_000 }).catch(() => false);
}
