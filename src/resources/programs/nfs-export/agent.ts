/**
 * Exports a directory by NFS while this node owns the group. A soft expiry changes nothing here, because the floating
 * IP falls silent. The server is one of two:
 * - The node's own. A stop makes it drop the clients that hold files there, or the mount would stay busy.
 * - An `nfs-server` of the group, which frees the mount when it ends. The export leaves its clients alone.
 *
 * Reference: exportfs(8), exports(5); Linux Documentation/filesystems/nfs/knfsd-stats.rst, nfsctl.
 */

import type { Clock } from '../../../lib/clock.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import {
  exportForgotten,
  forgetClients,
  type NfsServerPlaces,
} from '../../../linux/disk/nfs-server.ts';
import { readFile } from '../../../linux/files.ts';
import { ignoring } from '../../../linux/host/path-walk.ts';
import { makeDirectory, pin, trustedPath } from '../../../linux/host/trusted-path.ts';
import { unescaped } from '../../../linux/mounts.ts';
import { run } from '../../../linux/process/run.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent } from '../../base-agent.ts';
import { besideContainers } from '../../container-volumes.ts';
import { failed, notRunning } from '../../outcome.ts';
import { nfsExportSchema } from './manifest.ts';

export type NfsExportOptions = {
  readonly clock: Clock;
  readonly exportfs?: string;
  /** The table that exportfs keeps. */
  readonly etab?: string;
  /** The kernel server's own files. */
  readonly places?: NfsServerPlaces;
};

/** exportfs(8) fails for an export that is already gone. This script counts that as a success. */
const UNEXPORT = `said=$("$0" -u "$1" 2>&1) && exit 0
case "$said" in *"Could not find"*) exit 0 ;; esac
echo "$said" >&2; exit 1`;

type ExportAction = Action<typeof nfsExportSchema>;

export class NfsExportAgent extends BaseAgent<typeof nfsExportSchema> {
  protected readonly schema = nfsExportSchema;
  /** As at a soft expiry, the silent address is enough. */
  readonly freezeSteps = () => [];
  readonly #clock: Clock;
  readonly #exportfs: string;
  readonly #etab: string;
  readonly #places: NfsServerPlaces;

  constructor({ clock, exportfs, etab, places }: NfsExportOptions) {
    super();
    this.#clock = clock;
    this.#exportfs = exportfs ?? 'exportfs';
    this.#etab = etab ?? '/var/lib/nfs/etab';
    this.#places = places ?? { nfsd: '/proc/fs/nfsd', caches: '/proc/net/rpc' };
  }

  protected async onPreflight(action: ExportAction): Promise<Outcome> {
    if (hasOwnServer(action)) return OK;
    const running = await this.#serverRuns();
    if (running.status !== 0) return running;
    const { directory } = action.parameters;
    const exported = await this.#exported(action);
    return exported.length === 0 ? OK : failed('RESOURCE_HELD', `${directory} is exported here`);
  }

  protected async onStart(action: ExportAction): Promise<Outcome> {
    const running = await this.#serverRuns();
    if (running.status !== 0) return running;
    const { directory, clients, options } = action.parameters;
    const walk = await besideContainers(action);
    if (hasOwnServer(action)) await makeDirectory(directory, walk).catch(() => {}); // The next step reports it.
    await using pinned = await pin(directory, walk).catch(ignoring('ENOENT', 'ENOTDIR'));
    if (pinned === null) return failed('EXPORT_REFUSED', `${directory}: No such file or directory`);
    const wanted = clients.map((client) => `${client}:${directory}`);
    const argv = ['-i', '-o', options.join(','), ...wanted];
    const refusal = await this.#ask(argv, action, action.startTimeoutMs);
    if (pinned.canBeSwapped || walk.containerVolumes?.length)
      await this.#withdrawRedirected(action, pinned.path);
    return refusal === null ? OK : failed('EXPORT_REFUSED', refusal);
  }

  protected async onStop(action: ExportAction): Promise<Outcome> {
    const untilMs = this.#clock.now() + action.stopTimeoutMs;
    const { directory } = action.parameters;
    const gone = await this.#ownClients(action);
    if (gone.length > 0) {
      const argv = ['-u', ...gone.map((client) => `${client}:${directory}`)];
      const refusal = await this.#ask(argv, action, action.stopTimeoutMs);
      if (refusal !== null) return failed('EXPORT_REFUSED', refusal);
      const [left] = await this.#ownClients(action);
      if (left !== undefined) return failed('EXPORT_REFUSED', `it is still exported to ${left}`);
    }
    if (hasOwnServer(action)) return OK;
    // Behind a user's link lies another file system, whose clients must keep their locks.
    const path = await trustedPath(directory).catch(ignoring('PATH_NOT_TRUSTED'));
    if (path !== null) await forgetClients(this.#places, path);
    const bound = { clock: this.#clock, untilMs, signal: action.signal };
    if (await exportForgotten(this.#places, path ?? directory, bound)) return OK;
    // The export serves no client now. The stop of the file system finds out whether the mount is free.
    return { ...OK, detail: 'the NFS server still remembers the export, and may hold the mount' };
  }

  /** A kill does not wait for the address. A client that reached the server without its export would get ESTALE. */
  protected override async onKill(action: ExportAction): Promise<Outcome> {
    return hasOwnServer(action) ? OK : await this.onStop(action);
  }

  protected async onMonitor(action: ExportAction): Promise<Outcome> {
    const { directory, clients } = action.parameters;
    // exportfs looks up each host name in its table. It waits for a silent name server, and then omits that client.
    const listed = await clientsIn(
      tableIn(await readFile(this.#etab, 'utf8').catch(() => '')),
      directory,
    );
    const isListed = clients.every((client) => listed.includes(client));
    const exported = isListed ? listed : await this.#exported(action);
    const missing = clients.find((client) => !exported.includes(client));
    const server = await this.#serverRuns();
    // A restart of the node's server drops all exports. A new export can succeed only when the server is back.
    if (missing === undefined || (server.status !== 0 && !hasOwnServer(action))) return server;
    return notRunning(`${directory} is not exported to ${missing}`);
  }

  protected onTeardown(action: ExportAction): readonly Teardown[] {
    if (hasOwnServer(action)) return [];
    const { directory, clients } = action.parameters;
    return clients.map((client) => ({
      kind: 'run-command',
      argv: ['sh', '-c', UNEXPORT, this.#exportfs, `${client}:${directory}`],
      environment: [],
    }));
  }

  async #serverRuns(): Promise<Outcome> {
    const threads = await readFile(`${this.#places.nfsd}/threads`, 'utf8').catch(() => '');
    if (Number(threads) > 0) return OK;
    return failed(
      'NFS_SERVER_DOWN',
      `${this.#places.nfsd}/threads says ${threads.trim() || 'nothing'}`,
    );
  }

  async #ownClients(action: ExportAction): Promise<readonly string[]> {
    const exported = await this.#exported(action);
    return action.parameters.clients.filter((client) => exported.includes(client));
  }

  /** The clients to which the directory is exported now. */
  async #exported(action: ExportAction): Promise<readonly string[]> {
    return await clientsIn(await this.#table(action), action.parameters.directory);
  }

  /**
   * exportfs takes only a name, and follows a link that has replaced the directory since the check.
   *
   * @throws HoldfastError PATH_NOT_TRUSTED if that has happened
   */
  async #withdrawRedirected(action: ExportAction, path: string): Promise<void> {
    const { directory, clients, options } = action.parameters;
    const table = await this.#table(action);
    const isRight = (wanted: string) =>
      table.some(({ at, client }) => at === path && client === wanted);
    const redirected = table
      .filter(({ client, fsid }) => clients.includes(client) && fsid === fsidIn(options.join()))
      .filter(({ at, client }) => at !== directory && !isRight(client))
      .map(({ client, at }) => `${client}:${at}`);
    if (redirected.length === 0) return;
    const refusal = await this.#ask(['-u', ...redirected], action, action.startTimeoutMs);
    const detail = `a link has led the export of ${directory} to ${redirected[0]}; ${refusal ?? 'it was withdrawn'}`;
    throw new HoldfastError('PATH_NOT_TRUSTED', { detail });
  }

  async #table(action: ExportAction) {
    const bound = { signal: action.signal, timeoutMs: action.monitorTimeoutMs };
    const { status, stdout, stderr } = await run([this.#exportfs, '-s'], bound);
    if (status !== 0) throw new HoldfastError('EXPORT_REFUSED', { status, reason: stderr.trim() });
    return tableIn(stdout);
  }

  async #ask(
    argv: readonly string[],
    { signal }: ExportAction,
    timeoutMs: Millis,
  ): Promise<string | null> {
    const { status, stderr } = await run([this.#exportfs, ...argv], { signal, timeoutMs });
    return status === 0 ? null : stderr.trim() || `status ${status}`;
  }
}

function tableIn(text: string) {
  return text.split('\n').map((line) => {
    const [, written = '', client = ''] = /^(.*?)\s+(\S+)$/.exec(line.trim()) ?? [];
    return { at: unescaped(written), client: client.replace(/\(.*$/, ''), fsid: fsidIn(client) };
  });
}

async function clientsIn(
  table: ReturnType<typeof tableIn>,
  directory: string,
): Promise<readonly string[]> {
  const path = await real(directory);
  return table.filter(({ at }) => at === directory || at === path).map(({ client }) => client);
}

/** exportfs prints `root` and hexadecimal numbers as decimal numbers, and a UUID as it was given. */
function fsidIn(options: string): string {
  const [, fsid = ''] = /\bfsid=([^,)]+)/.exec(options) ?? [];
  const number = fsid === 'root' ? 0 : Number(fsid);
  return fsid !== '' && Number.isSafeInteger(number) ? String(number | 0) : fsid;
}

function hasOwnServer({ resources }: ExportAction): boolean {
  return resources.some(({ type }) => type === 'nfs-server');
}

async function real(directory: string): Promise<string> {
  return await trustedPath(directory).catch(() => directory);
}
