/** One node of the contract: its own mounts and network, a disk in memory, and a daemon (`daemon.ts`). */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import type { ResourceDefinition } from '../../../../src/cluster/definition.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../../src/linux/clock.ts';
import { createCgroup, inCgroup, killCgroup } from '../../../../src/linux/process/cgroup.ts';
import { until } from '../../until.ts';
import type { Calls, DaemonOptions, Reply } from './daemon.ts';
import { DATA, DISK, FLOATING, GROUP, LEG, type NodeName, RESOURCE, RUN } from './places.ts';

/** One installation of PostgreSQL. */
export type Build = {
  readonly version: number;
  readonly bin: string;
  readonly user: string;
  readonly parameters: ResourceDefinition['parameters'];
};

type Options = {
  readonly node: NodeName;
  readonly build: Build;
  /** Both machines see this directory. */
  readonly shared: string;
  readonly cgroup: string;
  readonly diskSize: string;
};

export type Daemon = {
  readonly [Name in keyof Calls]: (
    ...argv: Parameters<Calls[Name]>
  ) => Promise<Awaited<ReturnType<Calls[Name]>>>;
};

const PREPARE = `mount -t tmpfs -o mode=755,size=$0 disk ${DISK}; mount -t tmpfs -o mode=755 run /run
mount -t tmpfs memory /dev/shm; ip link set lo up; ip address add ${FLOATING}/32 dev lo; echo ready; exec cat`;
const COMMAND_LIMIT_MS = 60_000;

export class Machine {
  readonly node: NodeName;
  readonly daemon: Daemon;
  readonly #options: Options;
  /** Keeps the namespaces, and with them the disk, while the power is off. */
  readonly #holder: ChildProcess;
  readonly #replies = new Map<number, PromiseWithResolvers<unknown>>();
  #process: ChildProcess | null = null;
  #lastId = 0;

  static async create(options: Options): Promise<Machine> {
    const argv = ['--mount', '--net', '--ipc', 'sh', '-ec', PREPARE, options.diskSize];
    const holder = spawn('unshare', argv, { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(holder.stdout, 'data');
    createCgroup(options.cgroup);
    return new Machine(options, holder);
  }

  private constructor(options: Options, holder: ChildProcess) {
    this.node = options.node;
    this.#options = options;
    this.#holder = holder;
    this.daemon = new Proxy({} as Daemon, {
      get:
        (_, name) =>
        (...argv: unknown[]) =>
          this.#call(String(name), argv),
    });
  }

  get pid(): number {
    return assertDefined(this.#holder.pid, 'the holder of the namespaces');
  }

  /** The log of the database, with the output of each copy. */
  get log(): string {
    const path = `${this.#options.shared}/${this.node}/${GROUP}/${RESOURCE}.log`;
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  }

  /** Ends the daemon, if one runs, and starts another one. The servers go on. */
  startDaemon(): void {
    const { node, shared, build } = this.#options;
    const options: DaemonOptions = { ...build, node, logDirectory: `${shared}/${node}` };
    const program = [process.execPath, `${import.meta.dirname}/daemon.ts`, JSON.stringify(options)];
    const [file = '', ...argv] = this.#inside(program);
    this.#process?.kill('SIGKILL');
    this.#process = spawn(file, argv, {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced',
    });
    this.#process.on('message', ({ id, value, error }: Reply) => {
      const reply = this.#replies.get(id);
      this.#replies.delete(id);
      if (error === undefined) reply?.resolve(value);
      else reply?.reject(new Error(`${node}: ${error}`));
    });
  }

  /** The other machine hears nothing of it. */
  async powerOff(): Promise<void> {
    await this.setLink('down');
    await this.#killAll();
    createCgroup(this.#options.cgroup);
    await this.asRoot('rm -rf /run/* /dev/shm/*');
  }

  async powerOn(): Promise<void> {
    this.startDaemon();
    await this.setLink('up');
  }

  async setLink(state: 'up' | 'down'): Promise<void> {
    await this.asRoot(`ip link set wire ${state}`);
  }

  async remove(): Promise<void> {
    await this.#killAll();
    this.#holder.kill('SIGKILL');
  }

  /** Shell text, with `$data`, `$leg`, `$run`, `$shared` and PostgreSQL's programs. @throws if a command fails */
  async asRoot(script: string, ...argv: readonly string[]): Promise<string> {
    const { build, shared } = this.#options;
    const paths = { data: DATA, leg: LEG, run: RUN, shared, user: build.user };
    const ofClient = { PGHOST: RUN, PGDATABASE: 'postgres', PGUSER: build.user };
    const env = { ...paths, ...ofClient, PATH: `${build.bin}:${process.env['PATH']}` };
    const [file = '', ...rest] = this.#inside(['sh', '-ec', `cd /; ${script}`, 'sh', ...argv]);
    const limits = { env, timeout: COMMAND_LIMIT_MS, killSignal: 'SIGKILL' } as const;
    return (await promisify(execFile)(file, rest, limits)).stdout.trim();
  }

  /** Like `asRoot`, as the user of the server. */
  shell(script: string, ...argv: readonly string[]): Promise<string> {
    const asUser = 'exec setpriv --reuid=$user --regid=$(id -g $user) --clear-groups sh -ec "$@"';
    return this.asRoot(asUser, script, 'sh', ...argv);
  }

  /** Runs each statement in a transaction of its own, in one session. Resolves with their rows and warnings. */
  sql(...statements: readonly string[]): Promise<string> {
    const argv = statements.flatMap((statement) => ['-c', statement]);
    return this.shell('{ psql -XAtqw -v ON_ERROR_STOP=1 "$@" || exit; } 2>&1', ...argv).catch(
      (error: { stdout: string }) => Promise.reject(new Error(`${this.node}: ${error.stdout}`)),
    );
  }

  async until(condition: string): Promise<void> {
    const holds = async () => (await this.sql(`select ${condition}`).catch(String)) === 't';
    await until(holds, { what: `on ${this.node}: ${condition}`, limitMs: 40_000, intervalMs: 100 });
  }

  /** Signals the server's processes with this title. */
  async signal(title: string, name: 'STOP' | 'CONT' | 'TERM' | 'KILL'): Promise<void> {
    await this.asRoot(`kill -${name} $(pgrep -P $(head -n1 $data/postmaster.pid) -f "$1")`, title);
  }

  #inside(argv: readonly string[]): readonly string[] {
    const namespaces = ['--mount', '--net', '--ipc', '--root', '--wd'];
    return inCgroup(this.#options.cgroup, ['nsenter', `-t${this.pid}`, ...namespaces, ...argv]);
  }

  #killAll(): Promise<void> {
    this.#process = null;
    return killCgroup(this.#options.cgroup, { clock, timeoutMs: COMMAND_LIMIT_MS });
  }

  #call(name: string, argv: readonly unknown[]): Promise<unknown> {
    const reply = Promise.withResolvers();
    this.#lastId += 1;
    this.#replies.set(this.#lastId, reply);
    assertDefined(this.#process, `the daemon of ${this.node}`).send({
      id: this.#lastId,
      name,
      argv,
    });
    return reply.promise;
  }
}
