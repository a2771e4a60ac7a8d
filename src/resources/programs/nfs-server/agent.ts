/**
 * Runs the kernel's NFS server on the owner, with its memory of clients on a shared disk.
 *
 * For a client, a failover is then a restart of one server. NFSv4 clients notice the restart, and this agent tells
 * NFSv3 clients. Both reclaim their locks in the grace period, during which the server grants no new lock.
 *
 * The server's helper programs run as applications. A kernel has one server, so a link in /run names the resource that
 * started it. A stop never ends another server. A soft expiry changes nothing, because the floating IP falls silent.
 *
 * Reference: RFC 8881 §2.10.4 (server scope), §8.4.2 (grace period); rpc.nfsd(8).
 */
import { existsSync } from 'node:fs';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import type { Clock } from '../../../lib/clock.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import {
  forgetFormerClients,
  formerClients,
  inheritNfsMemory,
  nfsMemory,
} from '../../../linux/disk/nfs-memory.ts';
import { lstat, mkdir, readFile, stat, symlink, writeFile } from '../../../linux/files.ts';
import { linkOf, namesIn } from '../../../linux/kernel-files.ts';
import { mountAt, mounts } from '../../../linux/mounts.ts';
import { notifyOfRestart } from '../../../linux/network/status-notify.ts';
import { findDaemon } from '../../../linux/process/find.ts';
import { requireProgram } from '../../../linux/process/launch.ts';
import { commandEnvironment, run } from '../../../linux/process/run.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { adopt } from '../../adopt.ts';
import { OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { type Action, BaseAgent, type Changed, keyOf } from '../../base-agent.ts';
import type { AgentTools } from '../../manifest.ts';
import { failed, notRunning } from '../../outcome.ts';
import { reused } from '../../parameters.ts';
import { nfsServerSchema } from './manifest.ts';

export type NfsServerOptions = Pick<AgentTools, 'clock' | 'log'> & {
  readonly applications: ResourceAgent;
};

type ServerAction = Action<typeof nfsServerSchema>;

const NFSD = '/proc/fs/nfsd';
const PIPES = '/run/rpc_pipefs';
const CLAIM = '/run/holdfast-nfs-server';
const DAEMONS = ['rpc.statd', 'rpc.mountd', 'nfsdcld'];
/** rpc.statd gives up root for this account, on Debian and on Red Hat. */
const STATD_ACCOUNTS = ['statd', 'rpcuser'];
const LOOK_EVERY_MS: Millis = 20;
const NOTIFY_EVERY_MS: Millis = 1_000;

/** The kernel takes the server's scope from the host name. Clients reclaim nothing from a server of another scope. */
const WITH_HOST_NAME = 'echo "$0" > /proc/sys/kernel/hostname && exec "$@"';
/** The write returns when the last thread has ended and the server has closed its files. */
const END_SERVER = `[ "$(readlink ${CLAIM})" = "$0" ] || exit 0
echo 0 > ${NFSD}/threads && read left < ${NFSD}/threads && [ "$left" = 0 ] && exportfs -au && rm -f ${CLAIM}`;

export class NfsServerAgent extends BaseAgent<typeof nfsServerSchema> {
  protected readonly schema = nfsServerSchema;
  /** As at a soft expiry, the silent address is enough. */
  readonly freezeSteps = () => [];
  readonly #clock: Clock;
  readonly #applications: ResourceAgent;
  readonly #log: (line: string) => void;
  #notifying: AbortController | null = null;

  constructor({ clock, log, applications }: NfsServerOptions) {
    super();
    this.#clock = clock;
    this.#log = log;
    this.#applications = applications;
  }

  protected async onPreflight(action: ServerAction): Promise<Outcome> {
    if (isOurs(action)) return failed('RESOURCE_HELD', 'its NFS server still runs here');
    await requireProgram({
      argv: ['rpc.nfsd'],
      environment: commandEnvironment(),
      directory: null,
    });
    if (!existsSync('/run/rpcbind.sock'))
      return failed('NFS_SERVER_FAILED', 'rpcbind does not run');
    const user = await otherUser();
    return user === null ? OK : failed('NFS_SERVER_IN_USE', user);
  }

  protected override onPrepare(action: ServerAction): Promise<Outcome> {
    return this.#each('prepare', action);
  }

  protected async onStart(action: ServerAction): Promise<Outcome> {
    if (isOurs(action) && (await threads()) > 0) return await this.#recallClients(action);
    const preflight = await this.onPreflight(action);
    if (preflight.status !== 0) return preflight;
    await mountOnce('nfsd', NFSD, action);
    await mountOnce('rpc_pipefs', PIPES, action);
    await symlink(keyOf(action), CLAIM).catch((cause: unknown) => {
      throw new HoldfastError('NFS_SERVER_IN_USE', { by: linkOf(CLAIM) }, { cause });
    });
    // The table of exports survives a power loss of this node.
    await perform(['exportfs', '-au'], action);
    const account = await stat('/var/lib/nfs/sm')
      .catch(() => stat('/var/lib/nfs/statd'))
      .catch(() => ({ uid: 0, gid: 0 }));
    await inheritNfsMemory(action.parameters.directory, account);
    const started = await this.#each('start', action);
    if (started.status !== 0) return started;
    await this.#startThreads(action);
    return await this.#recallClients(action);
  }

  protected override onNote(action: ServerAction): unknown {
    return Object.values(helpersOf(action)).map((helper) =>
      this.#applications.note?.(helper, action),
    );
  }

  protected override async onAdopt(action: ServerAction, notes: unknown): Promise<Outcome> {
    for (const [at, helper] of Object.values(helpersOf(action)).entries()) {
      const note: unknown = Array.isArray(notes) ? notes[at] : undefined;
      const outcome = await adopt(this.#applications, helper, action, note);
      if (outcome.status !== 0) return outcome;
    }
    const found = await this.onMonitor(action);
    return found.status === 0 ? await this.#recallClients(action) : found;
  }

  protected onStop(action: ServerAction): Promise<Outcome> {
    return this.#end('stop', action);
  }

  protected override onKill(action: ServerAction): Promise<Outcome> {
    return this.#end('kill', action);
  }

  protected async onMonitor(action: ServerAction): Promise<Outcome> {
    if (!isOurs(action) || (await threads()) === 0)
      return notRunning('the NFS server has no threads');
    return await this.#each('monitor', action);
  }

  protected override onWatch(action: ServerAction, changed: Changed): void {
    for (const helper of Object.values(helpersOf(action))) {
      this.#applications.watch(helper, action, changed);
    }
  }

  protected onTeardown(action: ServerAction): readonly Teardown[] {
    return [
      ...Object.values(helpersOf(action)).flatMap((helper) =>
        this.#applications.teardown(helper, action),
      ),
      { kind: 'run-command', argv: ['sh', '-c', END_SERVER, keyOf(action)], environment: [] },
    ];
  }

  /** The kernel waits one second for nfsdcld. Then it removes its pipe, and remembers clients on the local disk. */
  async #startThreads(action: ServerAction): Promise<void> {
    const { address, threads: count = 8 } = action.parameters;
    while (await isTrackerStarting()) await this.#clock.after(LOOK_EVERY_MS, action.signal);
    const grace = String(graceSeconds(action));
    const server = ['rpc.nfsd', '--grace-time', grace, '--lease-time', grace, String(count)];
    await perform(['unshare', '--uts', 'sh', '-c', WITH_HOST_NAME, address, ...server], action);
    if (existsSync(`${PIPES}/nfsd/cld`)) return;
    throw new HoldfastError('NFS_SERVER_FAILED', { reason: 'the kernel does not use nfsdcld' });
  }

  /** Goes on in the background, because the floating IP starts after the server. */
  async #recallClients(action: ServerAction): Promise<Outcome> {
    const clients = await formerClients(action.parameters.directory);
    if (clients.length === 0) {
      await writeFile('/proc/fs/lockd/nlm_end_grace', 'Y').catch(() => {}); // Then it runs out.
      return OK;
    }
    this.#notifying?.abort();
    this.#notifying = new AbortController();
    const { signal } = this.#notifying;
    this.#notify(new Set(clients), { ...action, signal }).catch((error: unknown) => {
      if (!signal.aborted) this.#log(`${keyOf(action)}: cannot notify NFSv3 clients: ${error}`);
    });
    return OK;
  }

  async #notify(silent: Set<string>, action: ServerAction): Promise<void> {
    const { address: server, directory } = action.parameters;
    const untilMs = this.#clock.now() + 1_000 * graceSeconds(action);
    const state = ((await lstat(CLAIM)).mtimeMs % 2 ** 31) | 1;
    while (this.#clock.now() < untilMs) {
      const attempts = [...silent].map(async (client) => {
        const signal = AbortSignal.timeout(NOTIFY_EVERY_MS);
        if (await notifyOfRestart({ server, client, state }, signal)) silent.delete(client);
      });
      await Promise.all([...attempts, this.#clock.after(NOTIFY_EVERY_MS, action.signal)]);
    }
    for (const client of silent) {
      this.#log(`${keyOf(action)}: rpc.statd on ${client} did not answer, so its locks are lost`);
    }
    await forgetFormerClients(directory);
  }

  /** The helpers end first. Otherwise the kernel would tell rpc.statd to forget the clients. */
  async #end(verb: 'stop' | 'kill', action: ServerAction): Promise<Outcome> {
    if (isOurs(action)) this.#notifying?.abort();
    const ended = await this.#each(verb, action);
    await perform(['sh', '-c', END_SERVER, keyOf(action)], action);
    return ended;
  }

  /** Acts on the helpers in parallel, and returns the first failure. */
  async #each(
    verb: 'prepare' | 'start' | 'stop' | 'kill' | 'monitor',
    action: ServerAction,
  ): Promise<Outcome> {
    const calls = Object.entries(helpersOf(action)).map(async ([name, helper]) => {
      const outcome = await this.#applications[verb](helper, action);
      return { ...outcome, detail: `${name}: ${outcome.detail}` };
    });
    return (await Promise.all(calls)).find(({ status }) => status !== 0) ?? OK;
  }
}

function helpersOf(action: ServerAction) {
  const { directory } = action.parameters;
  const { clients, monitored } = nfsMemory(directory);
  const helper = (name: string, command: string[], service?: string): ResourceDefinition => ({
    ...action,
    // No name of a resource contains a colon.
    name: `${action.name}:${name}`,
    type: 'application',
    parameters: reused(action.parameters, {
      command,
      ...(service && { readiness: ['command', 'rpcinfo', '-T', 'tcp', '127.0.0.1', service] }),
    }),
  });
  return {
    statd: helper('statd', ['rpc.statd', '-F', '--no-notify', '-P', monitored], 'status'),
    mountd: helper('mountd', ['rpc.mountd', '-F']),
    nfsdcld: helper('nfsdcld', ['nfsdcld', '-F', '-p', PIPES, '-s', clients]),
  };
}

const graceSeconds = ({ parameters }: ServerAction) => parameters['grace-seconds'] ?? 90;
const isOurs = (action: ServerAction) => linkOf(CLAIM) === keyOf(action);
/** The read waits while the server ends, and the server may wait for its disk. */
const threads = async () => Number(await readFile(`${NFSD}/threads`, 'utf8').catch(() => ''));

/** Says what else uses the NFS server or the lock manager of this kernel. */
async function otherUser(): Promise<string | null> {
  if (linkOf(CLAIM) !== '') return `${linkOf(CLAIM)} runs the NFS server`;
  if ((await threads()) > 0) return 'an NFS server runs already';
  // Such a mount keeps the lock manager running, so the server would start without a grace period.
  const client = mounts().find(
    (mount) => mount.type === 'nfs' && !mount.superOptions.includes('nolock'),
  );
  if (client !== undefined) return `${client.directory} is mounted by NFSv3 with locks`;
  // Each network namespace has its own server.
  const daemon = await findDaemon(DAEMONS, STATD_ACCOUNTS);
  return daemon === null ? null : `${daemon.program} runs already (process ${daemon.pid})`;
}

/** nfsdcld is ready when it has opened its database and watches for the kernel's pipe. */
async function isTrackerStarting(): Promise<boolean> {
  const files = `/proc/${(await findDaemon(['nfsdcld']))?.pid}/fd`;
  return !namesIn(files).some((fd) => linkOf(`${files}/${fd}`).endsWith('inotify'));
}

/** The mount stays, as the units of nfs-utils leave it. */
async function mountOnce(type: string, directory: string, action: ServerAction): Promise<void> {
  if (mountAt(directory) !== null) return;
  await mkdir(directory).catch(() => {}); // It exists, or mount(8) reports it.
  await perform(['mount', '-t', type, type, directory], action);
}

/** @throws HoldfastError NFS_SERVER_FAILED */
async function perform(argv: readonly string[], action: ServerAction): Promise<void> {
  const timeoutMs = Math.max(action.startTimeoutMs, action.stopTimeoutMs);
  const { status, stderr } = await run(argv, { signal: action.signal, timeoutMs });
  if (status !== 0) throw new HoldfastError('NFS_SERVER_FAILED', { status, reason: stderr.trim() });
}
