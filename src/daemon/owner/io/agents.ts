/**
 * The runtime's entrance to the resource agents. It passes each output of the owner to the component that performs it,
 * and joins these components: an action interrupts a reload, and a kill that fails begins a search for leftovers.
 */
import { optionalIn } from '../../../cluster/critical.ts';
import type { Leftover, OwnerWait } from '../../../detector/heartbeat.ts';
import type { GroupId, Millis } from '../../../lib/ids.ts';
import type { Outcome } from '../../../resources/agent.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import { probeAddresses } from './address-probe.ts';
import { type ActionHooks, Executor } from './executor.ts';
import { Flusher } from './flusher.ts';
import { Leftovers } from './leftovers.ts';
import { MountPointWatch } from './mount-point-watch.ts';
import { longestWaits } from './owner-waits.ts';
import { PreflightProbe, type ProbePorts } from './preflight-probe.ts';
import { Reloader } from './reloader.ts';
import { Watcher } from './watcher.ts';

type AgentsPorts = ProbePorts &
  Pick<ActionHooks, 'beforeAction' | 'afterSuccess'> & {
    /** What the agent of the earlier daemon has noted about an inherited resource. */
    readonly noteOf: (group: GroupId, resource: string) => unknown;
    readonly waitsForOldLeases: (now: Millis) => readonly OwnerWait[];
  };

type AgentsOutput = OfKind<
  Output,
  | 'act'
  | 'adopt'
  | 'hold-action'
  | 'reload'
  | 'watch'
  | 'unwatch'
  | 'flush'
  | 'check-writes'
  | 'cancel-flush'
  | 'probe-addresses'
  | 'announce-addresses'
  | 'check-preflight'
  | 'unregister'
>;

export class Agents {
  readonly #ports: AgentsPorts;
  readonly #watcher: Watcher;
  readonly #leftovers: Leftovers;
  readonly #executor: Executor;
  readonly #flusher: Flusher;
  readonly #reloader: Reloader;
  readonly #preflight: PreflightProbe;
  readonly #mountPoints: MountPointWatch;

  constructor(ports: AgentsPorts) {
    this.#ports = ports;
    this.#watcher = new Watcher(ports);
    this.#leftovers = new Leftovers(ports);
    this.#executor = new Executor(
      { ...ports, afterFailedKill: (action) => this.#searchLeftovers(action) },
      this.#watcher,
    );
    this.#flusher = new Flusher(ports);
    this.#reloader = new Reloader(ports);
    this.#preflight = new PreflightProbe(ports, this.#executor, this.#leftovers);
    this.#mountPoints = new MountPointWatch(ports);
  }

  start(): void {
    this.#mountPoints.start();
  }

  stop(): void {
    this.#preflight.stop();
    this.#mountPoints.stop();
    this.#leftovers.stop();
    this.#flusher.stop();
    this.#reloader.stop();
    this.#watcher.stop();
  }

  perform(output: AgentsOutput): void {
    switch (output.kind) {
      case 'act':
        this.#reloader.interrupt(output);
        if (output.verb === 'prepare')
          this.#leftovers.forget(output.context.group, output.definition.name);
        this.#executor.perform(output);
        break;
      case 'adopt': {
        const note = this.#ports.noteOf(output.context.group, output.definition.name);
        this.#executor.perform({ ...output, kind: 'act', verb: 'start', inherited: { note } });
        break;
      }
      case 'hold-action':
        this.#executor.holdAction(output);
        break;
      case 'unregister':
        this.#executor.endEpoch(output);
        break;
      case 'reload':
        void this.#reloader.reload(output);
        break;
      case 'watch':
        this.#watcher.watch(output);
        break;
      case 'unwatch':
        this.#watcher.unwatch(output.group, output.resource);
        break;
      case 'flush':
        void this.#flusher.flush(output);
        break;
      case 'check-writes':
        void this.#flusher.checkWrites(output);
        break;
      case 'cancel-flush':
        this.#flusher.cancel(output.group);
        break;
      case 'probe-addresses':
        void probeAddresses(this.#ports, output);
        break;
      case 'announce-addresses':
        for (const agent of this.#ports.agents.values()) agent.announceAgain?.();
        break;
      case 'check-preflight':
        void this.#preflight.check(output.group);
        break;
    }
  }

  /** What each group that runs here waits for. */
  waits(): readonly OwnerWait[] {
    const oldLeases = this.#ports.waitsForOldLeases(this.#ports.clock.now());
    return longestWaits(this.#executor.waits(), oldLeases);
  }

  /** The optional resources that still run here although they should not. */
  leftovers(): readonly Leftover[] {
    return this.#leftovers.list();
  }

  /** The last complaint of the resource's monitor. Null: it has none. */
  degraded(group: GroupId, resource: string): Outcome | null {
    return this.#watcher.degraded(group, resource);
  }

  /** See `Executor.unfinishedWork`. */
  unfinishedWork(group: GroupId): Promise<unknown> | null {
    return this.#executor.unfinishedWork(group);
  }

  #searchLeftovers({ definition, context }: OfKind<Output, 'act'>): void {
    if (optionalIn(context.resources).includes(definition.name))
      void this.#leftovers.check(definition, context);
  }
}
