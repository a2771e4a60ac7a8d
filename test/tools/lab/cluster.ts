/**
 * Holdfast in the laboratory: a daemon in each node guest, its configuration, its log, and waiting
 * on what `holdfast status` says. It drives the daemon only as an operator could; what the
 * machines really do is asked elsewhere (`recording/`), or a daemon that lies would
 * judge itself.
 */

import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Background } from './background.ts';
import { daemonCommand, daemonFiles, emptyDaemonCommand, statusCommand } from './daemon-command.ts';
import type { Journal } from './journal.ts';
import { until } from './kernel/index.ts';
import type { Lab, Machine } from './lab.ts';
import { type JobOptions, systemctl, type UnitOptions } from './systemd-unit.ts';

export type ClusterOptions = {
  /** The text of each node's configuration file; nodes count from 1. */
  readonly config: (node: number) => string;
  /** Shell command of the daemon, when it is not the real one. */
  readonly command?: string;
  /** The daemon runs under systemd, and not by `command`. */
  readonly unit?: UnitOptions | undefined;
  /** Prepares a node after each boot but the first, before its daemon starts. */
  readonly afterBoot?: ((node: Machine) => Promise<unknown>) | undefined;
};

/** One node's daemon. */
export class ClusterNode {
  readonly id: number;
  readonly guest: Machine;
  /** Under systemd, only its log is of use. */
  readonly daemon: Background;
  readonly #journal: Journal;
  readonly #options: ClusterOptions;
  /** The length of the log at the last start. Null once that daemon runs. */
  #startedAt: number | null = null;

  constructor(guest: Machine, journal: Journal, options: ClusterOptions) {
    this.id = guest.id;
    this.#journal = journal;
    this.guest = guest;
    this.daemon = new Background(guest, 'daemon');
    this.#options = options;
  }

  /** Writes the configuration and starts the daemon; resolves when its process runs. */
  async start(job: JobOptions = {}): Promise<void> {
    writeFileSync(join(this.guest.share, 'holdfast.yaml'), this.#options.config(this.id));
    const { config, socket } = daemonFiles;
    await this.guest.ok(
      `mkdir -p ${dirname(config)} ${dirname(socket)}
       cp /lab/holdfast.yaml ${config} && chmod 600 ${config}`,
    );
    await this.#launch('start', job);
  }

  /** Replaces the daemon as a package upgrade does. Its groups keep running. */
  async restart(job: JobOptions = {}): Promise<void> {
    await this.#launch('restart', job);
  }

  /** Stops the daemon gracefully, with its groups. */
  async stop(job: JobOptions = {}): Promise<void> {
    const { unit } = this.#options;
    if (unit === undefined) await this.daemon.stop();
    else if (!(await systemctl(this.guest, 'stop', unit, job))) return;
    this.#journal.note({ kind: 'daemon-stopped', node: this.id });
  }

  /** Whether systemd replaces a daemon that has crashed. */
  get isSupervised(): boolean {
    return this.#options.unit !== undefined;
  }

  async #launch(verb: 'start' | 'restart', job: JobOptions): Promise<void> {
    const { unit, command = daemonCommand } = this.#options;
    this.#journal.note({ kind: 'daemon-started', node: this.id });
    if (unit !== undefined) return void (await systemctl(this.guest, verb, unit, job));
    if (verb === 'restart') await this.daemon.makeWay();
    this.#startedAt = this.daemon.log.length;
    await this.daemon.start(command);
  }

  /** Reads the log on the host. Questions to a guest would take the CPU that the start needs. */
  get isStarting(): boolean {
    if (this.#startedAt !== null && this.daemon.log.includes('"event":"running"', this.#startedAt))
      this.#startedAt = null;
    return this.#startedAt !== null;
  }

  /** Whether the newest daemon has taken its priority, which is the last step of its start. */
  get hasSettled(): boolean {
    const { log } = this.daemon;
    return log.lastIndexOf('"event":"scheduling"') > log.lastIndexOf('"event":"starting"');
  }

  /** What `holdfast status --json` says; undefined when there is no answer, or none in JSON. */
  async status(timeoutMs: number = 10_000): Promise<unknown> {
    if (!this.guest.isOn) return undefined;
    const { status, output } = await this.guest.exec(`${statusCommand} 2>/dev/null`, timeoutMs);
    if (status !== 0) return undefined;
    try {
      return JSON.parse(output) as unknown;
    } catch {
      return undefined;
    }
  }
}

export class LabCluster {
  readonly nodes: readonly ClusterNode[];
  readonly #lab: Lab;
  readonly #options: ClusterOptions;

  constructor(lab: Lab, options: ClusterOptions) {
    this.#lab = lab;
    this.#options = options;
    this.nodes = lab.nodes.map((guest) => new ClusterNode(guest, lab.journal, options));
  }

  /** The real product needs no such thing: a process that stays up and answers on port 7999. */
  static empty(lab: Lab): LabCluster {
    return new LabCluster(lab, { config: () => '', command: emptyDaemonCommand });
  }

  node(id: number): ClusterNode {
    const node = this.nodes[id - 1];
    if (node === undefined) throw new RangeError(`there is no node ${id}`);
    return node;
  }

  async startAll(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.nodes.filter(({ guest }) => guest.isOn).map((node) => node.stop()));
  }

  /** Waits until every daemon has settled. All nodes must be on. */
  async settled(): Promise<void> {
    await until(() => this.nodes.every((node) => node.hasSettled), {
      what: 'every daemon has taken its priority',
      limitMs: 60_000,
    });
  }

  /** Power is back: boot, login, `beforeDaemon`, configuration, daemon. */
  async bootAgain(id: number, beforeDaemon?: ClusterOptions['afterBoot']): Promise<void> {
    await this.#lab.boot(id);
    await this.#options.afterBoot?.(this.#lab.guest(id));
    await beforeDaemon?.(this.#lab.guest(id));
    await this.node(id).start();
  }

  /** Waits until a node's status satisfies the predicate and answers that status. */
  waitForStatus(
    id: number,
    holds: (status: unknown) => boolean,
    what: string,
    limitMs: number,
  ): Promise<unknown> {
    let last: unknown;
    return until(
      async () => {
        last = await this.node(id).status();
        return last !== undefined && holds(last) ? { status: last } : undefined;
      },
      { what: `node${id}: ${what}`, limitMs, intervalMs: 100 },
      () => `last status ${JSON.stringify(last)?.slice(0, 2000)}\n${this.logTail(id)}`,
    ).then(({ status }) => status);
  }

  logTail(id: number, characters: number = 4000): string {
    return `--- node${id} daemon log\n${this.node(id).daemon.log.slice(-characters)}`;
  }

  /** Every daemon's last messages, for a failed scenario. */
  get logTails(): string {
    return this.nodes.map((node) => this.logTail(node.id)).join('\n');
  }
}
