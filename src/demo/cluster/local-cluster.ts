/**
 * A whole cluster without privileges: three daemons on loopback as real processes, and a fourth process that holds the
 * emulated disk and the emulated network segment.
 *
 * It judges nothing. Every process that it starts carries a mark, and is ended by its id in `down()`.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import { askSegment } from '../../linux/network/segment-client.ts';
import { Client } from '../../operator/api/client.ts';
import type { ClusterStatus, GroupStatus } from '../../operator/api/operator.ts';
import { Load } from '../ledger/load.ts';
import { argvOf, HOLDFAST } from '../programs.ts';
import type { Owner, Wanted } from '../stage.ts';
import { until } from '../until.ts';
import { type EmbeddedConfig, GROUP, IDENTITY, NODES, variablesOf } from './embedded-config.ts';
import { cutPower, marked, removeControlGroups, signalAll } from './processes.ts';

/** How long a busy machine may take to start, to form the cluster or to fail over. */
export const PATIENCE_MS = 60_000;
export const ASK_LIMIT_MS = 3_000;

export class LocalCluster {
  readonly directory: string;
  readonly config: EmbeddedConfig;
  readonly #daemons = new Map<string, ChildProcess>();
  readonly #silent = new Set<string>();
  readonly #clients: ChildProcess[] = [];
  #san: ChildProcess | null = null;

  constructor(config: EmbeddedConfig) {
    this.directory = config.directory;
    this.config = config;
  }

  /** For processes that belong to this cluster. A daemon that gives up exits, and never resets this machine. */
  get environment(): Readonly<Record<string, string | undefined>> {
    return { ...process.env, ...variablesOf(this.directory), HOLDFAST_SELF_FENCE: 'exit' };
  }

  async startSan(): Promise<void> {
    const log = this.#openLog('san');
    const [node, ...args] = argvOf('demo-san');
    const argv = [...args, this.directory, this.config.floating, IDENTITY];
    const san = spawn(node, argv, { stdio: ['ignore', 'pipe', log], env: this.environment });
    closeSync(log);
    this.#san = san;
    const stdout = assertDefined(san.stdout, 'the output of the emulated storage');
    await new Promise<void>((resolve, reject) => {
      createInterface({ input: stdout }).once('line', () => resolve());
      san.once('exit', () => reject(this.#endOf('san', 'the emulated storage')));
    });
  }

  /** Starts the daemons, and waits until all of them vote and the group is served. @throws as soon as one ends */
  async form(): Promise<void> {
    await this.startSan();
    const ends = NODES.map(async (node) => {
      await once(this.startDaemon(node), 'exit');
      throw this.#endOf(node, `the daemon of ${node}`);
    });
    await Promise.race([this.whole(...NODES), ...ends]);
  }

  fileOf(_node: string): string {
    return this.config.path;
  }

  /** The options that say which node is meant. */
  which(node: string): readonly string[] {
    return [
      '--config',
      this.fileOf(node),
      '--node',
      node,
      '--data-directory',
      this.config.dataOf(node),
    ];
  }

  /** The words after `holdfast` that run this node. */
  runArguments(node: string): readonly string[] {
    return [
      'run',
      ...this.which(node),
      '--log-format',
      'json',
      '--socket',
      this.config.socketOf(node),
    ];
  }

  /** `more` are further options of `holdfast run`. */
  startDaemon(node: string, program = HOLDFAST, more: readonly string[] = []): ChildProcess {
    const log = this.#openLog(node);
    const [file = '', ...args] = [...this.nodeCommandOf(node), program];
    const argv = [...args, ...this.runArguments(node), ...more];
    const child = spawn(file, argv, { stdio: ['ignore', log, log], env: this.environment });
    closeSync(log);
    this.#daemons.set(node, child);
    return child;
  }

  /** What runs the program of this node's daemon. */
  protected nodeCommandOf(_node: string): readonly string[] {
    return [process.execPath];
  }

  /** The nodes whose daemon was started and did not end. */
  get running(): readonly string[] {
    return [...this.#daemons]
      .filter(([, { exitCode, signalCode }]) => exitCode === null && signalCode === null)
      .map(([node]) => node);
  }

  daemon(node: string): ChildProcess {
    const child = this.#daemons.get(node);
    if (child === undefined) throw new Error(`${node} was not started`);
    return child;
  }

  pidOf(node: string): number {
    const { pid } = this.daemon(node);
    if (pid === undefined) throw new Error(`${node} has no process`);
    return pid;
  }

  /** Cuts the power of everything that this node started. */
  powerOff(node: string): void {
    if (this.running.includes(node)) cutPower(this.pidOf(node));
    this.#daemons.delete(node);
  }

  /** Asked no more until it is `heard` again: a frozen daemon answers after a long wait only. */
  silent(node: string): void {
    this.#silent.add(node);
  }

  heard(node: string): void {
    this.#silent.delete(node);
  }

  clientOf(node: string): Client {
    return new Client(this.config.socketOf(node));
  }

  /** Undefined if the node does not answer. */
  status(node: string): Promise<ClusterStatus | undefined> {
    return this.clientOf(node)
      .call('status', {}, ASK_LIMIT_MS)
      .then(
        ({ data }) => data,
        () => undefined,
      );
  }

  async group(node: string): Promise<GroupStatus | undefined> {
    const status = await this.status(node);
    return status?.groups.find(({ group }) => group === GROUP);
  }

  /** Waits until a node that can be asked says that the group is served. */
  async served({ not, after = 0 }: Wanted = {}): Promise<Owner> {
    return await until(
      async () => {
        for (const node of this.running) {
          if (node === not || this.#silent.has(node)) continue;
          const group = await this.group(node);
          if (group?.phase !== 'serving' || group.owner === null || group.owner === not) continue;
          if (group.epoch > after) return { node: group.owner, epoch: group.epoch };
        }
        return undefined;
      },
      { what: 'the group is served', limitMs: PATIENCE_MS, intervalMs: 20 },
      () => this.logs(),
    );
  }

  /** Waits until the status of this node is as wanted. */
  async seen(
    node: string,
    what: string,
    holds: (status: ClusterStatus) => boolean,
  ): Promise<ClusterStatus> {
    return await until(
      async () => {
        const status = await this.status(node);
        return status !== undefined && holds(status) && status;
      },
      { what: `${node} sees that ${what}`, limitMs: PATIENCE_MS, intervalMs: 50 },
      () => this.logs(),
    );
  }

  /** Waits until this node hears all members. */
  async rejoined(node: string): Promise<ClusterStatus> {
    return await this.seen(node, 'it is a member again', ({ quorate, members }) => {
      return (
        quorate &&
        members.length === NODES.length &&
        members.every(({ state }) => state === 'alive')
      );
    });
  }

  /** Waits until exactly these nodes vote and are heard, and the group is served. */
  async whole(...nodes: readonly string[]): Promise<ClusterStatus> {
    const [first = ''] = nodes;
    return await this.seen(first, `${nodes.join(', ')} vote and serve`, (status) => {
      const names = status.members.map((member) => member.node).toSorted();
      const settled = status.members.every(
        ({ raft, role, state }) => raft === 'voter' && role === 'voter' && state === 'alive',
      );
      const served = status.groups.find(({ group }) => group === GROUP)?.phase === 'serving';
      return String(names) === String(nodes.toSorted()) && settled && served && status.quorate;
    });
  }

  /** The node to which the network segment sends the clients of the floating address, or null. */
  async addressHolder(): Promise<string | null> {
    const reply = await askSegment(
      join(this.directory, 'segment.sock'),
      { kind: 'who-has', address: this.config.floating },
      { timeoutMs: ASK_LIMIT_MS, signal: AbortSignal.timeout(ASK_LIMIT_MS) },
    );
    return reply.ok ? reply.node : null;
  }

  /** The ledger's clients, through the floating address. `options` are those of `ledger/client.ts`. */
  load(options: readonly string[] = []): Load {
    return new Load(
      (argv) => {
        const [command = '', ...args] = argv;
        const child = spawn(command, args, {
          stdio: ['pipe', 'pipe', 'pipe'],
          env: this.environment,
        });
        this.#clients.push(child);
        return child;
      },
      this.config.floating,
      options,
    );
  }

  /** The end of every log, for the message of a failure. */
  logs(): string {
    return [...new Set(['san', ...NODES, ...this.#daemons.keys()])]
      .map((name) => `--- ${name}\n${readTail(join(this.directory, `${name}.log`))}`)
      .join('\n');
  }

  /** Ends everything that was started, whatever became of it, and removes the directory. */
  down(): void {
    for (const node of this.running) signalAll([this.pidOf(node)], 'SIGCONT');
    for (const node of this.running) this.powerOff(node);
    for (const child of [...this.#clients, this.#san]) child?.kill('SIGKILL');
    // A guardian may still be at work for a daemon that is gone.
    const left = marked(this.directory).map(({ pid }) => pid);
    signalAll(left, 'SIGKILL');
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /** `down`, and then removes the cgroups that the killed daemons have left. */
  async remove(): Promise<void> {
    this.down();
    await removeControlGroups(this.config.clusterId);
  }

  #endOf(name: string, what: string): HoldfastError {
    const log = readTail(join(this.directory, `${name}.log`));
    return new HoldfastError('DEMO_FAILED', { detail: `${what} has ended: ${log.trim()}` });
  }

  #openLog(name: string): number {
    return openSync(join(this.directory, `${name}.log`), 'a');
  }
}

function readTail(path: string): string {
  try {
    return readFileSync(path, 'utf8').slice(-3_000);
  } catch {
    // The process has not started.
    return '(no log)';
  }
}
