/**
 * The contract on an `exportfs` that only keeps the table. The kernel's own server, and a client of it, are
 * in `nfs-server.release.test.ts`.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { undo } from '../../../src/linux/undo.ts';
import { OK } from '../../../src/resources/agent.ts';
import { NfsExportAgent } from '../../../src/resources/programs/nfs-export/agent.ts';
import { RESOURCE_AGENT_CONTRACT, reset } from '../../tools/contract/resource-agent.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { must } from '../support/shell.ts';

const root = suiteScratch('holdfast-nfs-');

const table = join(root, 'etab');
const nfsd = join(root, 'nfsd');
const caches = join(root, 'rpc');
const EXPORTFS = `#!/bin/sh
table=${table}; touch $table
case "$1" in
  -s) cat $table ;;
  -u) shift
      for wanted in "$@"; do
        line="\${wanted#*:}  \${wanted%%:*}("
        grep -qF "$line" $table || { echo "exportfs: Could not find '$wanted' to unexport." >&2; exit 1; }
        grep -vF "$line" $table > $table.new; mv $table.new $table
      done ;;
  -i) case "$3" in *reject*) echo "exportfs: unknown keyword" >&2; exit 1 ;; esac
      options=$3; shift 3
      for wanted in "$@"; do
        line="\${wanted#*:}  \${wanted%%:*}("
        grep -qF "$line" $table || echo "$line$options)" >> $table
      done ;;
esac
`;
const exportfs = join(root, 'exportfs');
const newAgent = () =>
  new NfsExportAgent({ clock, exportfs, etab: table, places: { nfsd, caches } });
const agent = newAgent();
const definition = resource('nfs-export', {
  directory: join(root, 'data'),
  clients: ['192.0.2.0/24', '*.example.net'],
  options: ['rw', 'sync', 'fsid=7'],
});
const context = contextOf();

beforeEach(() => {
  mkdirSync(join(root, 'data'), { recursive: true });
  mkdirSync(nfsd, { recursive: true });
  writeFileSync(exportfs, EXPORTFS, { mode: 0o755 });
  writeFileSync(join(nfsd, 'threads'), '8\n');
});

describe('an NFS export', () => {
  it.each(RESOURCE_AGENT_CONTRACT)('$name', async (clause) => {
    const filter = new PacketFilter({ clusterId: 'none', clock });
    const signal = new AbortController().signal;
    const lab = {
      agent,
      definition,
      context,
      lease: async () => {},
      undo: (item: Parameters<typeof undo>[0]) =>
        undo(item, { filter, clock, timeoutMs: 20_000, signal }),
      newAgent,
      holds: true,
    };
    await reset(lab);
    await clause.run(lab);
  });

  it('drops the locks that the kernel holds for clients when it goes', async () => {
    await agent.start(definition, context);
    await agent.stop(definition, context);
    expect(readFileSync(join(nfsd, 'unlock_filesystem'), 'utf8')).toBe(join(root, 'data'));
  });

  it('lets the server forget those clients that hold a file there, and no others', async () => {
    const at = String(definition.parameters['directory']);
    const device = must('stat', '-c', '%Hd %Ld', at).trim().split(' ').map(Number);
    const hex = device.map((number) => number.toString(16).padStart(2, '0')).join(':');
    for (const [client, place] of [
      ['1', hex],
      ['2', 'fe:ff'],
    ] as const) {
      mkdirSync(join(nfsd, 'clients', client), { recursive: true });
      const state = `- 0x01: { type: open, access: rw, superblock: "${place}:13649", filename: "a" }\n`;
      writeFileSync(join(nfsd, 'clients', client, 'states'), state);
      writeFileSync(join(nfsd, 'clients', client, 'ctl'), '');
    }
    expect((await agent.stop(definition, context)).status).toBe(0);
    const told = (client: string) => readFileSync(join(nfsd, 'clients', client, 'ctl'), 'utf8');
    expect([told('1'), told('2')]).toEqual(['expire\n', '']);
  });

  it('waits until the server remembers it no more, and says so when it does not forget', async () => {
    const remembered = join(caches, 'nfsd.fh', 'content');
    const fewMs = { ...definition, stopTimeoutMs: 600 };
    mkdirSync(join(caches, 'nfsd.fh'), { recursive: true });
    mkdirSync(join(caches, 'auth.unix.gid'));
    writeFileSync(remembered, `# *.example.net 1 0x00000007 ${join(root, 'data')}\n`);
    const { detail } = await agent.stop(fewMs, context);
    expect(detail).toMatch(/still remembers the export/);
    expect(readFileSync(join(caches, 'auth.unix.gid', 'flush'), 'utf8')).toBe('1\n');
    writeFileSync(remembered, `# *.example.net 1 0x00000007 ${join(root, 'data')}-of-others\n`);
    expect(await agent.stop(fewMs, context)).toEqual(OK);
  });

  it('leaves the clients to an NFS server of its group, and is not killed before that server', async () => {
    const own = contextOf({ resources: [resource('nfs-server', {})] });
    writeFileSync(join(nfsd, 'unlock_filesystem'), '');
    await agent.start(definition, own);
    await agent.kill(definition, own);
    expect(await agent.monitor(definition, own)).toEqual(OK);
    expect(await agent.stop(definition, own)).toEqual(OK);
    expect(await agent.monitor(definition, own)).toMatchObject({ status: 7 });
    expect(readFileSync(join(nfsd, 'unlock_filesystem'), 'utf8')).toBe('');
  });

  it.each([
    ['cannot list the exports', '-s) exit 1 ;;'],
    ['succeeds and keeps the export', '-u) ;;'],
  ])('is not stopped if exportfs %s', async (_, branch) => {
    await agent.start(definition, context);
    writeFileSync(exportfs, EXPORTFS.replace(' in\n', ` in ${branch}\n`));
    expect(await agent.stop(definition, context)).toMatchObject({ code: 'EXPORT_REFUSED' });
  });

  it('needs a server that runs, on the owner and on every node that may become one', async () => {
    writeFileSync(join(nfsd, 'threads'), '0\n');
    expect(await agent.preflight(definition, context)).toMatchObject({ code: 'NFS_SERVER_DOWN' });
    expect(await agent.start(definition, context)).toMatchObject({ status: 5 });
    rmSync(nfsd, { recursive: true });
    expect(await agent.preflight(definition, context)).toMatchObject({ code: 'NFS_SERVER_DOWN' });
  });

  it("is only suspect while the node's server restarts, and has ended if it is gone afterwards", async () => {
    await agent.stop(definition, context);
    writeFileSync(join(nfsd, 'threads'), '0\n');
    expect(await agent.monitor(definition, context)).toMatchObject({ code: 'NFS_SERVER_DOWN' });
    writeFileSync(join(nfsd, 'threads'), '8\n');
    expect(await agent.monitor(definition, context)).toMatchObject({ status: 7 });
  });

  it('that the server refuses is told in its words', async () => {
    const refused = {
      ...definition,
      parameters: { ...definition.parameters, options: ['sec=reject', 'fsid=7'] },
    };
    const outcome = await agent.start(refused, context);
    expect(outcome).toMatchObject({ code: 'EXPORT_REFUSED', detail: 'exportfs: unknown keyword' });
  });

  it('is withdrawn if a user swaps its directory for a link just before exportfs looks', async () => {
    const directory = join(root, 'home/share');
    must('install', '-d', '-o', 'nobody', join(root, 'home'), directory);
    const swap = `[ -L ${directory} ] || { rmdir ${directory}; ln -s ${nfsd} ${directory}; }`;
    const resolving = `shift 3; ${swap}; set -- "192.0.2.0/24:$(realpath ${directory})"`;
    writeFileSync(exportfs, EXPORTFS.replace('shift 3', resolving));
    const foreign = '/srv/other  192.0.2.0/24(rw,fsid=8)\n';
    writeFileSync(table, foreign);
    const swapped = { ...definition, parameters: { ...definition.parameters, directory } };
    expect(await agent.start(swapped, context)).toMatchObject({ code: 'PATH_NOT_TRUSTED' });
    expect(readFileSync(table, 'utf8')).toBe(foreign);
  });

  it('without fsid= is refused: a file handle must mean the same on every node', async () => {
    const loose = { ...definition, parameters: { ...definition.parameters, options: ['rw'] } };
    expect(await agent.preflight(loose, context)).toMatchObject({
      code: 'RESOURCE_MISCONFIGURED',
    });
  });
});

it('an export runs on while exportfs omits the clients whose names it cannot look up', async () => {
  expect(await agent.start(definition, context)).toMatchObject(OK);
  writeFileSync(exportfs, '#!/bin/sh\necho "exportfs: Failed to resolve a name" >&2\n');
  expect(await newAgent().monitor(definition, context)).toMatchObject(OK);
  rmSync(table);
  expect(await agent.monitor(definition, context)).toMatchObject({ status: 7 });
});
