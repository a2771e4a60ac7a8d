/** What both kinds of laboratory have while they are up: machines, networks, a client and a directory. */
import { Journal } from './journal.ts';
import { Client } from './kernel/client.ts';
import { LabError } from './kernel/lab-error.ts';
import type { Cut, Network } from './kernel/network.ts';
import type { RunDirectory } from './kernel/run-directory.ts';
import type { Machine } from './lab.ts';
import { Router } from './routed/router.ts';

export abstract class BaseLab<Guest extends Machine> {
  readonly journal: Journal = new Journal();
  protected runDirectory: RunDirectory | undefined;
  protected network: Network | undefined;
  router: Router | undefined;
  #behindRouter: Client | undefined;
  protected guests: readonly Guest[] = [];

  /** 0 is the storage guest, 1 to n are the nodes. */
  guest(id: number): Guest {
    const guest = this.guests[id];
    if (guest === undefined) throw new LabError('USAGE', `there is no guest ${id}`);
    return guest;
  }

  get storage(): Guest {
    return this.guest(0);
  }

  get nodes(): readonly Guest[] {
    return this.guests.slice(1);
  }

  get client(): Client {
    return this.#behindRouter ?? this.atSwitch;
  }

  get atSwitch(): Client {
    return Client.inNamespace(this.namespace);
  }

  get directory(): string {
    return this.whileUp(this.runDirectory).path;
  }

  get namespace(): string {
    return this.whileUp(this.runDirectory).namespace;
  }

  cut(...cuts: readonly Cut[]): Promise<void> {
    return this.whileUp(this.network).cut(...cuts);
  }

  restore(...cuts: readonly Cut[]): Promise<void> {
    return this.whileUp(this.network).restore(...cuts);
  }

  restoreAll(): Promise<void> {
    return this.whileUp(this.network).restoreAll();
  }

  /** Call it before the nodes boot. */
  protected async buildRouter(): Promise<void> {
    this.router = new Router(this.atSwitch, this.directory);
    this.#behindRouter = await this.router.up(this.nodes);
  }

  protected whileUp<T>(part: T | undefined): T {
    if (part === undefined || this.runDirectory === undefined)
      throw new LabError('USAGE', 'the laboratory is not up');
    return part;
  }

  readonly #grownMb = new Map<number, number>();

  /** Counts an enlargement, and returns the new size in MiB. Null: too little is left. */
  protected growLunTo(
    lun: number,
    byMb: number,
    { lunSizeMb, spareMb }: Record<'lunSizeMb' | 'spareMb', number>,
  ): number | null {
    const grownMb = (this.#grownMb.get(lun) ?? 0) + byMb;
    if (grownMb > spareMb) return null;
    this.#grownMb.set(lun, grownMb);
    return lunSizeMb + grownMb;
  }
}
