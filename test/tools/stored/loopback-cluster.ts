/** Real daemons of any release on loopback, with their files in one directory, as `placeOf` lays them out. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:http';
import { text as textOf } from 'node:stream/consumers';
import { until } from '../until.ts';
import { placeOf } from './releases.ts';

export type GroupRow = {
  readonly group: string;
  readonly phase: string;
  readonly owner: string | null;
  readonly epoch: number;
};

/** The parts of `holdfast status --json` that every release has. */
export type Seen = {
  readonly groups: readonly GroupRow[];
  readonly members: readonly { readonly node: string; readonly raft: string }[];
};

const LIMIT_MS = 240_000;
/** The name of the operator goes into the log. A failure must never reset the machine. */
const ENVIRONMENT = { SUDO_USER: 'operator', HOLDFAST_SELF_FENCE: 'exit' };

export class LoopbackCluster {
  readonly directory: string;
  readonly #program: string;
  readonly #processes = new Map<string, ChildProcess>();
  /** What all processes have written to stderr. */
  output = '';

  constructor(directory: string, program: string) {
    this.directory = directory;
    this.#program = program;
  }

  /** Runs a command on a node. */
  attempt(node: string, argv: readonly string[], input = '') {
    const options = { env: this.#environmentOf(node), input, timeout: LIMIT_MS };
    return spawnSync(process.execPath, [this.#program, ...argv], { ...options, encoding: 'utf8' });
  }

  /** Answers what the command prints. @throws if it fails */
  run(node: string, argv: readonly string[], input = ''): string {
    const { status, stdout, stderr } = this.attempt(node, argv, input);
    if (status !== 0) throw new Error(`${node}: ${argv.join(' ')}\n${stdout}${stderr}`);
    return stdout;
  }

  startDaemon(node: string, program = this.#program): void {
    this.start(node, ['run', '--config', placeOf(this.directory, node).config], program);
  }

  start(name: string, argv: readonly string[], program = this.#program): void {
    const child = spawn(process.execPath, [program, ...argv], {
      env: this.#environmentOf(name),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
    });
    this.#processes.set(name, child);
  }

  /** Waits until the status of `node` is as described. */
  async seen(node: string, what: string, holds: (status: Seen) => boolean): Promise<Seen> {
    let last = '';
    const { socketPath } = placeOf(this.directory, node);
    const look = async (): Promise<Seen | null> => {
      last = await once(get({ socketPath, path: '/v1/status', agent: false }), 'response')
        .then(([response]) => textOf(response))
        .catch(String);
      const status: Seen | undefined = last.startsWith('{') ? JSON.parse(last).data : undefined;
      return status !== undefined && holds(status) ? status : null;
    };
    const bound = { what, limitMs: LIMIT_MS, intervalMs: 200 };
    return await until(look, bound, () => `\n${last}\n${this.output.slice(-4_000)}`);
  }

  /** Waits until the group is served: by `owner`, if one is named. */
  async served(node: string, group: string, owner?: string): Promise<GroupRow> {
    const isIt = (row: GroupRow): boolean =>
      row.group === group && row.phase === 'serving' && (owner ?? row.owner) === row.owner;
    const { groups } = await this.seen(node, `${group} is served`, (status) =>
      status.groups.some(isIt),
    );
    return groups.find(isIt) as GroupRow;
  }

  /** Ends the named processes, or all. After SIGKILL, the guardian ends the applications. */
  async end(signal: NodeJS.Signals, names = [...this.#processes.keys()]): Promise<void> {
    const ends = names.map(async (name) => {
      const child = this.#processes.get(name);
      this.#processes.delete(name);
      if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
      child.kill(signal);
      await once(child, 'exit');
    });
    await Promise.all(ends);
  }

  #environmentOf(node: string): NodeJS.ProcessEnv {
    const { dataDirectory, socketPath } = placeOf(this.directory, node);
    const paths = { HOLDFAST_DATA_DIRECTORY: dataDirectory, HOLDFAST_SOCKET: socketPath };
    return { ...process.env, ...ENVIRONMENT, ...paths };
  }
}
