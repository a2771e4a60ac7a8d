/**
 * What `holdfast demo --keep` adds to the cluster after the scenario: one client and a dashboard.
 *
 * The command line and the dashboard use a symbolic link to the socket of a running daemon. So both keep working
 * when the user kills any one node.
 */
import type { ChildProcess } from 'node:child_process';
import { existsSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { durationText } from '../../lib/duration.ts';
import { isEqual } from '../../lib/equal.ts';
import { NODES, PATIENT_TIMEOUTS } from '../cluster/embedded-config.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { LoadGenerator, type Outage } from '../ledger/load-generator.ts';
import { serveDashboard } from './dashboard.ts';

/** Twenty small records a second fill the emulated disk only after more than a day. */
const THINK_MS = 50;

export class Playground {
  readonly cluster: LocalCluster;
  /** Leads to the operator socket of a running node. */
  readonly socket: string;
  readonly #say: (line: string) => void;
  /** The node to which `socket` leads. */
  #linked = '';

  constructor(cluster: LocalCluster, say: (line: string) => void) {
    this.cluster = cluster;
    this.socket = join(cluster.directory, 'holdfast.sock');
    this.#say = say;
  }

  /** Resolves with the dashboard's link. All daemons must be running. */
  async start(): Promise<string> {
    for (const node of NODES) this.#follow(this.cluster.daemon(node));
    await this.#raiseTimeouts();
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
    this.#follow(this.cluster.startDaemon(node));
    return `started the daemon of ${node}, which rejoins in a moment`;
  }

  /** A cluster that stays must not fail over whenever a laptop is busy for seconds. */
  async #raiseTimeouts(): Promise<void> {
    const [node] = NODES;
    await this.cluster.clientOf(node).call('apply', { timeouts: PATIENT_TIMEOUTS });
    await this.cluster.seen(node, 'the timeouts are raised', ({ timeouts }) =>
      isEqual(timeouts, PATIENT_TIMEOUTS),
    );
  }

  #runs(node: string): boolean {
    if (NODES.some((known) => known === node)) return this.cluster.running.includes(node);
    throw new Error(`there is no node "${node}"; name one of ${NODES.join(', ')}`);
  }

  #follow(daemon: ChildProcess): void {
    daemon.once('exit', () => this.#relink());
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
