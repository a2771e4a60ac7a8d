/**
 * Production's guardian as a process of a simulated machine: told through a pipe that keeps its
 * order, with the machine's kernel to act on. It lives on when the daemon is stopped, tears down when
 * the daemon ends, stalls with its machine, and may hang or be killed itself.
 */

import { VolumeDeadlines } from '../../../src/daemon/volume/io/volume-deadlines.ts';
import type { GuardianCondition, Guardian as GuardianPort } from '../../../src/daemon/world.ts';
import { Guardian } from '../../../src/lease/guardian/guardian.ts';
import { linger } from '../../../src/lease/guardian/linger.ts';
import type {
  FromGuardian,
  GuardianEvidence,
  RegisteredVolume,
  ToGuardian,
} from '../../../src/lease/guardian/messages.ts';
import { untilUnregistered } from '../../../src/lease/guardian/succession.ts';
import { VolumeGuard } from '../../../src/lease/guardian/volume-guard.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import type { Teardown } from '../../../src/linux/teardown.ts';
import type { FreezableClock } from './freezable-clock.ts';
import type { Kernel } from './kernel.ts';

export type GuardianProcessOptions = {
  readonly clusterId: string;
  readonly kernel: Kernel;
  readonly daemon: FreezableClock;
  readonly publish: (evidence: GuardianEvidence) => void;
  readonly said: (line: string) => void;
  readonly filterFails: () => boolean;
};

const PIPE_MS: Millis = 0.1;
const UNDO_MS: Millis = 1;
const RELAUNCH_MS: Millis = 200;

type Process = {
  readonly guardian: Guardian;
  readonly over: AbortController;
  /** Stands still while the guardian hangs. */
  readonly clock: FreezableClock;
  tail: Promise<void>;
};

export class GuardianProcess implements GuardianPort {
  readonly volumes: VolumeDeadlines;
  /** Called once, just before the next renewal goes into the pipe. */
  beforeNextRenewal: (() => void) | null = null;
  readonly #options: GuardianProcessOptions;
  #process: Process | null = null;
  #goneSinceMs: Millis = 0;
  /** How the kernel shows the process while it hangs. */
  #hangsAs: GuardianCondition = 'stopped';
  #handler: (message: FromGuardian) => void = () => undefined;
  #exit: () => void = () => undefined;

  constructor(options: GuardianProcessOptions) {
    this.#options = options;
    this.volumes = new VolumeDeadlines({
      clock: options.daemon,
      send: (message) => this.#sendVolume(message),
      suspend: async (volume) => options.kernel.setSuspended(volume, true),
      log: options.said,
    });
  }

  get isRunning(): boolean {
    return this.#process?.clock.stands === false;
  }

  condition(): GuardianCondition {
    if (this.#process === null) return 'gone';
    return this.isRunning ? 'asleep' : this.#hangsAs;
  }

  /** Returns what lets it continue. */
  hang(condition: GuardianCondition): () => void {
    const process = this.#process;
    if (process === null || !this.isRunning) return () => undefined;
    this.#hangsAs = condition;
    this.#goneSinceMs = this.#options.daemon.now();
    process.clock.freeze();
    return () => process.clock.thaw();
  }

  /** How long none has run; 0 while one does. */
  get goneMs(): Millis {
    return this.isRunning ? 0 : this.#options.daemon.now() - this.#goneSinceMs;
  }

  /** So did the daemon: the time that it has been without a guardian begins again. */
  stoodStill(): void {
    this.#goneSinceMs = this.#options.daemon.now();
  }

  onExit(handler: () => void): void {
    this.#exit = handler;
  }

  async start(handler: (message: FromGuardian) => void): Promise<void> {
    this.#handler = handler;
    const guardian = this.#launch();
    // The steps of `lease/guardian/succession.ts`, without its socket.
    const { staying } = this.#options.kernel;
    for (const registered of staying?.groups ?? []) guardian.inherit(registered);
    staying?.release();
    handler({ kind: 'ready', pid: 0, inherited: guardian.groups });
  }

  send(message: ToGuardian): void {
    const process = this.#process;
    if (process === null) return;
    if (message.kind === 'renew') {
      this.beforeNextRenewal?.();
      this.beforeNextRenewal = null;
    }
    // A guardian that continues finds all that waits in its pipe at once.
    if (process.clock.stands) process.guardian.hear([message]);
    process.tail = process.tail
      .then(() => new Promise<void>((arrive) => process.clock.alarm(PIPE_MS, arrive)))
      // Killed: nobody reads any more.
      .then(() => {
        if (process.over.signal.aborted) return;
        process.guardian.hear([message]);
        return process.guardian.receive(message);
      });
  }

  #sendVolume(message: RegisteredVolume): void {
    const { kernel, daemon } = this.#options;
    const process = this.#process;
    process?.clock.alarm(PIPE_MS, () => {
      if (process.over.signal.aborted) return;
      kernel.volumeGuard?.register(message);
      daemon.run(() => this.volumes.acknowledged(message.requestId));
    });
  }

  async stop(): Promise<void> {
    this.pipeCloses();
  }

  /** The daemon is gone. What was written into the pipe before is read first. */
  pipeCloses(): void {
    const process = this.#process;
    this.#process = null;
    if (process === null) return;
    // The service manager tears down for a guardian that hangs (`machine.ts`).
    if (process.clock.stands) {
      process.clock.end();
      this.#options.kernel.volumeGuard?.release();
      return;
    }
    process.tail = process.tail
      .then(() => linger(process.guardian, this.#options.kernel.clock))
      .then(() => this.#stay(process.guardian) ?? process.guardian.tearDownAll())
      .then(() => process.over.abort());
  }

  /** kill -9 of the guardian alone: the daemon starts another one, as soon as it can. */
  kill(relaunchMs: Millis = RELAUNCH_MS): void {
    const process = this.#process;
    if (process === null) return;
    this.#process = null;
    process.over.abort();
    const { daemon, kernel } = this.#options;
    kernel.volumeGuard?.release();
    if (process.clock.stands) process.clock.end();
    else this.#goneSinceMs = daemon.now();
    daemon.after(relaunchMs).then(() => {
      this.#launch();
      this.#handler({ kind: 'ready', pid: 0 });
      this.#exit();
    });
  }

  /** Null: no group waits for the next daemon. */
  #stay(guardian: Guardian): Promise<void> | null {
    if (!guardian.keepForNextDaemon()) return null;
    const { kernel } = this.#options;
    kernel.staying = guardian;
    const isOvertaken = () => kernel.newestGuardian !== guardian;
    return untilUnregistered(guardian, kernel.clock, isOvertaken).then(() =>
      guardian.tearDownAll(),
    );
  }

  #launch(): Guardian {
    const { clusterId, kernel, daemon, publish, said } = this.#options;
    const over = new AbortController();
    const clock = kernel.clock.process();
    const block = async (addresses: readonly string[]) => {
      this.#transact(addresses);
      for (const address of addresses) kernel.block(address);
    };
    const guardian = new Guardian({
      clusterId,
      clock,
      filter: {
        open: async (addresses, untilMs) => {
          if (over.signal.aborted) return false;
          this.#transact(addresses);
          kernel.open(addresses, untilMs);
          return true;
        },
        block,
        suspend: block,
        forget: async (addresses) => {
          this.#transact(addresses);
          for (const address of addresses) kernel.forget(address);
        },
      },
      hasAddress: async (address) => kernel.addresses.has(address),
      undo: async (item) => {
        await clock.after(UNDO_MS, over.signal);
        await this.#undo(item);
      },
      publish: async (evidence) => publish(evidence),
      tell: (message) => daemon.run(() => this.#handler(message)),
      log: said,
      caughtUp: () => clock.after(2 * PIPE_MS, over.signal),
    });
    kernel.volumeGuard ??= new VolumeGuard({
      clock: kernel.clock,
      holdMonitor: () => undefined,
      remember: () => undefined,
      suspend: async (volume) => kernel.setSuspended(volume, true),
      log: said,
    });
    kernel.newestGuardian = guardian;
    this.#process = { guardian, over, clock, tail: Promise.resolve() };
    this.volumes.guardianReady(kernel.volumeGuard.registered);
    guardian.watch(over.signal).catch(() => undefined); // it ends with its process
    return guardian;
  }

  /** The packet filter makes no transaction for an empty list. */
  #transact(addresses: readonly string[]): void {
    if (this.#options.filterFails() && addresses.length > 0)
      throw new Error('the transaction has failed');
  }

  async #undo(item: Teardown): Promise<void> {
    const { kernel } = this.#options;
    if (item.kind === 'block-address') {
      kernel.addresses.delete(item.address);
      this.#transact([item.address]);
      kernel.block(item.address);
    } else if (item.kind === 'kill-cgroup') {
      kernel.kill(item.path);
      if (kernel.applications.get(item.path)?.isAlive) throw new Error('it waits in the kernel');
    } else if (item.kind === 'freeze-cgroup') kernel.applications.get(item.path)?.freeze();
    else if (item.kind === 'unmount-lazily') await kernel.detach(item.path);
  }
}
