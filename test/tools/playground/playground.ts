/**
 * The cluster of `npm start`: the embedded demo's three daemons, one client and a dashboard.
 *
 * The command line and the dashboard use a symbolic link to the socket of a running daemon. So both keep working
 * when the user kills any one node.
 */
import { existsSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { durationText } from '../../../src/lib/duration.ts';
import { type BundledCluster, layBundled } from '../demo/bundled-cluster.ts';
import type { EmbeddedCluster } from '../demo/embedded-cluster.ts';
import { NODES, PATIENT_TIMEOUTS } from '../demo/embedded-config.ts';
import { LoadGenerator, type Outage } from '../ledger/load-generator.ts';
import { serveDashboard } from './dashboard.ts';

/** Twenty small records a second fill the emulated disk only after more than a day. */
const THINK_MS = 50;

export class Playground {
  readonly cluster: EmbeddedCluster;
  readonly program: string;
  /** Leads to the operator socket of a running node. */
  readonly socket: string;
  readonly #say: (line: string) => void;
  /** The node to which `socket` leads. */
  #linked = '';

  private constructor({ cluster, program }: BundledCluster, say: (line: string) => void) {
    this.cluster = cluster;
    this.program = program;
    this.socket = join(cluster.directory, 'holdfast.sock');
    this.#say = say;
  }

  /** Writes the files. Nothing runs yet. From now on, Ctrl-C removes everything and ends this process. */
  static async create(say: (line: string) => void): Promise<Playground> {
    // A laptop may be busy for seconds. The failover after `kill-node` waits for no timeout anyway.
    const options = { timeouts: PATIENT_TIMEOUTS, clusterId: `playground-${process.pid}` };
    return new Playground(await layBundled(options, 0), say);
  }

  /** Resolves with the dashboard's link when the group is served. */
  async start(): Promise<string> {
    await this.cluster.startSan();
    for (const node of NODES) this.#startDaemon(node);
    await this.cluster.whole(...NODES);
    const [host = '', port] = this.cluster.config.floating.split(':');
    const onOutage = (outage: Outage) => this.#say(outageText(outage));
    const endpoint = { host, port: Number(port) };
    new LoadGenerator({ ...endpoint, client: 'playground', thinkMs: THINK_MS, onOutage }).start();
    return (await serveDashboard(this.socket)).link;
  }

  /** Kills the node's daemon with SIGKILL, and returns a sentence for the user. @throws if it does not run */
  kill(node: string): string {
    if (!this.#runs(node)) throw new Error(`${node} is not running; try \`revive-node ${node}\``);
    this.cluster.daemon(node).kill('SIGKILL');
    return `killed the daemon of ${node} with SIGKILL`;
  }

  /** Starts the node's daemon again, and returns a sentence for the user. @throws if it still runs */
  revive(node: string): string {
    if (this.#runs(node)) throw new Error(`${node} is already running`);
    this.#startDaemon(node);
    return `started the daemon of ${node}, which rejoins in a moment`;
  }

  #runs(node: string): boolean {
    if (NODES.some((known) => known === node)) return this.cluster.running.includes(node);
    throw new Error(`there is no node "${node}"; name one of ${NODES.join(', ')}`);
  }

  #startDaemon(node: string): void {
    this.cluster.startDaemon(node, this.program).once('exit', () => this.#relink());
    this.#relink();
  }

  #relink(): void {
    const { running, config } = this.cluster;
    const [node] = running;
    if (node === undefined || running.includes(this.#linked)) return;
    // The daemons also end when the cluster is removed.
    if (!existsSync(this.cluster.directory)) return;
    symlinkSync(config.socketOf(node), `${this.socket}.new`);
    renameSync(`${this.socket}.new`, this.socket);
    this.#linked = node;
  }
}

/** The owners are written `node#epoch`. */
function outageText({ durationMs, after }: Outage): string {
  const [node] = after.split('#');
  return `the client could not write for ${durationText(durationMs)}, and ${node} serves it now`;
}
