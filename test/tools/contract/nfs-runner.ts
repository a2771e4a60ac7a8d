/**
 * An NFS export with the kernel's own server and a client of it: `node nfs-runner.ts DIRECTORY`, a line of JSON
 * for each clause of the contract and each scenario. To be started in a guest of the laboratory.
 */
import { equal, match, notEqual, throws } from 'node:assert/strict';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { undo } from '../../../src/linux/undo.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { NfsExportAgent } from '../../../src/resources/programs/nfs-export/agent.ts';
import { NfsServerAgent } from '../../../src/resources/programs/nfs-server/agent.ts';
import { FilesystemAgent } from '../../../src/resources/storage/filesystem/agent.ts';
import {
  contextOf,
  deviceOf,
  filesystemOn,
  resource,
} from '../../resources/support/definitions.ts';
import { DiskStage } from '../../resources/support/disk-stage.ts';
import { must, works } from '../../resources/support/shell.ts';
import { reporting } from './report-line.ts';
import { type AgentLab, RESOURCE_AGENT_CONTRACT, reset } from './resource-agent.ts';

const [place] = process.argv.slice(2);
if (place === undefined) throw new Error('usage: nfs-runner.ts DIRECTORY');
const report = reporting();
const context = contextOf();
const disks = new DiskStage(place);
const [served, seen] = [disks.directory('served'), disks.directory('seen')];

/** Version 4 alone: it needs no port mapper. */
function startServer(): void {
  mkdirSync('/var/lib/nfs/v4recovery', { recursive: true });
  works('nfsdcld');
  must('rpc.mountd', '--no-nfs-version', '3');
  must('rpc.nfsd', '--no-nfs-version', '3', '4');
}

const filesystem = new FilesystemAgent({ clock, deviceOf });
const mount = filesystemOn({
  device: disks.disk('exported', 'ext4'),
  directory: served,
  fstype: 'ext4',
});
equal((await filesystem.start(mount, context)).status, 0);
writeFileSync(join(served, 'paid'), 'paid', { flush: true });

const filter = new PacketFilter({ clusterId: 'nfs', clock });
const { signal } = context;
const lab: AgentLab = {
  agent: new NfsExportAgent({ clock }),
  definition: resource('nfs-export', {
    directory: served,
    clients: ['127.0.0.1'],
    // The root of what clients see: nothing above it can be exported in a guest.
    options: ['rw', 'sync', 'no_subtree_check', 'no_root_squash', 'fsid=0'],
  }),
  context,
  lease: async () => {},
  undo: (item) => undo(item, { filter, clock, timeoutMs: 20_000, signal }),
  newAgent: () => new NfsExportAgent({ clock }),
  holds: true,
};

must('sh', '-c', 'modprobe -a nfsd nfsv4 && mkdir -p /run/rpcbind && rpcbind');
const newServer = () =>
  new NfsServerAgent({
    clock,
    log: () => {},
    applications: new ApplicationAgent({ clock, logDirectory: place }),
  });
const own: AgentLab = {
  ...lab,
  agent: newServer(),
  newAgent: newServer,
  definition: resource('nfs-server', { directory: join(served, 'server'), address: '127.0.0.1' }),
};
for (const clause of RESOURCE_AGENT_CONTRACT) {
  await report(`nfs-server: ${clause.name}`, async () => {
    await reset(own);
    await clause.run(own);
  });
}
await reset(own);

startServer();
await report("nfs-server: it neither uses nor ends the node's own server", async () => {
  equal((await own.agent.start(own.definition, context)).code, 'NFS_SERVER_IN_USE');
  equal((await own.agent.kill(own.definition, context)).status, 0);
  equal(readFileSync('/proc/fs/nfsd/threads', 'utf8'), '4\n');
});

const { agent, definition } = lab;
for (const clause of RESOURCE_AGENT_CONTRACT) {
  await report(`nfs-export: ${clause.name}`, async () => {
    await reset(lab);
    await clause.run(lab);
  });
}
await reset(lab);

const client = ['mount', '-t', 'nfs4', '-o', 'soft,timeo=20,retrans=1', '127.0.0.1:/', seen];

await report('a client reads what is exported, and nothing when it is not', async () => {
  equal(works(...client), false);
  equal((await agent.start(definition, context)).status, 0);
  must(...client);
  equal(readFileSync(join(seen, 'paid'), 'utf8'), 'paid');
  must('umount', seen);
  equal((await agent.stop(definition, context)).status, 0);
});

await report(
  'a client that holds a file open does not keep the mount from its next owner',
  async () => {
    equal((await agent.start(definition, context)).status, 0);
    must(...client);
    const file = openSync(join(seen, 'paid'), 'r+');
    match(must('sh', '-c', 'cat /proc/fs/nfsd/clients/*/states'), /superblock/);
    equal(works('umount', served), false, 'the control: the server holds it');
    equal((await agent.stop(definition, context)).status, 0);
    const { status, detail } = await filesystem.stop(mount, context);
    equal(`${status} ${detail}`, '0 ');
    throws(() => readFileSync(join(seen, 'paid')));
    closeSync(file);
    works('umount', '--force', '--lazy', seen);
    notEqual((await filesystem.monitor(mount, context)).status, 0);
  },
);

disks.destroy();
process.exit(0);
