/**
 * The agents of a simulated machine: they do on its kernel what those of production do on a real
 * one, and fail as fate says. The disk agent is production's own, over a simulated storage network.
 */

import { optionalIn } from '../../../src/cluster/critical.ts';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { needsFencedStorage } from '../../../src/cluster/dependencies.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Teardown } from '../../../src/linux/teardown.ts';
import {
  type ActionContext,
  NOT_RUNNING,
  OK,
  type Outcome,
  type ResourceAgent,
} from '../../../src/resources/agent.ts';
import { failed } from '../../../src/resources/outcome.ts';
import { allowPause } from '../../../src/resources/storage/pause-allowance.ts';
import type { Act } from './checkers/lease.ts';
import type { FreezableClock } from './freezable-clock.ts';
import { CLIENT_DEVICE } from './hellos.ts';
import type { Kernel } from './kernel.ts';
import { type Ending, Ledger, type LedgerFile } from './ledger.ts';
import type { GroupMount } from './mount.ts';

/** What is wrong with one machine's resources at the moment: names of resources. */
export type Illness = {
  startDelayMs: number;
  failStart: string | null;
  /** Why: it passes by itself, or it does not. */
  failCode: 'MOUNT_FAILED' | 'USER_UNKNOWN';
  hangStart: string | null;
  /** Its start takes long, and ignores its signal. */
  stubbornStart: string | null;
  hangStop: string | null;
  /** Its stop and its kill fail, and it runs on. */
  failStop: string | null;
  /** The flush of an application before a planned stop. One that hangs ignores its signal. */
  flush: 'works' | 'fails' | 'hangs';
  /** The graceful stop of an application takes this share of its `stop-timeout`. */
  stopShare: number;
  /** Applications answer neither clients nor probes, and only a kill ends them. */
  hangs: boolean;
  gatewayGone: boolean;
  /** The packet filter refuses each change, of the guardian and of the daemon. */
  filterFails: boolean;
  /** The name that it shares with another machine at the storage. */
  initiator: string | null;
  linkDown: boolean;
  /** The file systems have no free space. That alone harms no application. */
  isFull: boolean;
  /** The major version of the services' program. */
  serviceVersion: string;
  /** It lacks a locale that a part of the services' data uses. */
  lacksLocale: boolean;
  /** Its BMC. */
  board: 'works' | 'fails' | 'lies' | 'silent';
  /** No client reaches the machine, and its addresses have no link. */
  cardDead: boolean;
  /** Its switch port lacks the clients' VLAN. The link stays up. */
  vlanMissing: boolean;
  /** On the clients' network, it reaches the clients and no other node. */
  portIsolated: boolean;
  /** Junk fills the daemon's buffers on the clients' network. Clients still reach the machine. */
  isFlooded: boolean;
  /** What the kernel does when the daemon wants to list, tickle or hold clients. */
  clientTcp: 'works' | 'fails' | 'hangs';
  /** What befalls the ICMP packets that come to the machine. */
  pings: 'pass' | 'dropped' | 'requests-dropped' | 'echoes-dropped' | 'forged' | 'replayed';
  /** Of volumes. */
  mountFails: boolean;
  locksCut: boolean;
  /** A user of each volume outlasts SIGKILL. */
  hasStuckUser: boolean;
  /** So many of the lock manager's next recoveries never end. */
  hangingRecoveries: number;
  /** The monitor says that all is well, or that it is not. */
  lyingMonitor: { readonly resource: string; readonly says: 'well' | 'ill' } | null;
};

export function healthy(): Illness {
  return {
    startDelayMs: 4,
    failStart: null,
    failCode: 'MOUNT_FAILED',
    hangStart: null,
    stubbornStart: null,
    hangStop: null,
    failStop: null,
    flush: 'works',
    stopShare: 0,
    hangs: false,
    gatewayGone: false,
    filterFails: false,
    initiator: null,
    linkDown: false,
    isFull: false,
    serviceVersion: '15',
    lacksLocale: false,
    board: 'works',
    cardDead: false,
    vlanMissing: false,
    portIsolated: false,
    isFlooded: false,
    clientTcp: 'works',
    pings: 'pass',
    mountFails: false,
    locksCut: false,
    hasStuckUser: false,
    hangingRecoveries: 0,
    lyingMonitor: null,
  };
}

/** By the type of resource. */
export type Agents = ReadonlyMap<string, ResourceAgent>;

export type AgentOptions = {
  /** Of the daemon: its actions stand still with it. */
  readonly clock: FreezableClock;
  readonly kernel: Kernel;
  readonly illness: () => Illness;
  readonly mount: (group: string, epoch: number) => GroupMount;
  /** Where the group's application writes: on its own mount, or on a volume. */
  readonly fileOf: (group: string, epoch: number) => LedgerFile | undefined;
  readonly isStoragePaused: () => boolean;
  readonly ended: (group: string, how: Ending, isWedged: boolean) => void;
  /** A mount is through, and what it found. */
  readonly mounted: (group: string, mount: GroupMount) => void;
  /** Readers of the group are shown these records. */
  readonly read: (group: string, mount: LedgerFile, records: readonly string[]) => void;
  readonly acts: (act: Act) => void;
  /** Something of the group can be seen here that could not. */
  readonly shown: (group: string) => void;
  /** Asks the clients' network for the address of the group. */
  readonly isAnswered: (group: string) => boolean;
  /** A start that has ignored its signal is about to end. */
  readonly comesUpLate: (isAddress: boolean) => void;
  readonly sabotage: ReadonlySet<string>;
};

const STOP_MS = 2;
const UNSTOPPABLE = failed('STOP_FAILED', 'fate says no');
const REMOVAL_MS = 20;
const STUBBORN_MS = 9_000;
const FOREVER_MS = 3_600_000;
/** How often a probe that waits for the storage looks again. */
const WAIT_MS = 100;
const NO_LINK = failed('LINK_DOWN', 'the card has no link');
const NO_FILTER = failed('PACKET_FILTER_FAILED', 'the transaction has failed');
const NO_GATEWAY = failed('GATEWAY_SILENT', 'the gateway is gone');
const REFUSED = failed('APPLICATION_NOT_ANSWERING', 'the probe is refused');
const FULL: Outcome = { status: 190, code: 'FILESYSTEM_FULL', detail: 'no block is free' };

function endOf(application: Ledger | undefined): Outcome {
  return application?.isStoppedByHand
    ? { ...NOT_RUNNING, code: 'APPLICATION_STOPPED' }
    : NOT_RUNNING;
}

abstract class SimulatedAgent implements ResourceAgent {
  protected readonly options: AgentOptions;
  /** By group/resource: a start that is under way makes no progress. */
  protected readonly frozenStarts = new Set<string>();

  constructor(options: AgentOptions) {
    this.options = options;
  }

  async preflight(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { kernel, sabotage } = this.options;
    const optional = optionalIn(context.resources);
    const isHeld = optional.includes(definition.name)
      ? this.look(definition, context) === OK
      : kernel.holds(context.group, optional);
    if (!isHeld || sabotage.has('idle-proof')) return OK;
    return failed('RESOURCE_HELD', 'something is left here');
  }

  async prepare(): Promise<Outcome> {
    return OK;
  }

  async start(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { clock, illness } = this.options;
    const { failStart, failCode, hangStart, stubbornStart, startDelayMs } = illness();
    const hangs = hangStart === definition.name;
    if (stubbornStart === definition.name) {
      await clock.after(STUBBORN_MS);
      this.options.comesUpLate(this instanceof AddressAgent);
    } else await clock.after(hangs ? FOREVER_MS : startDelayMs, context.signal);
    while (this.frozenStarts.has(`${context.group}/${definition.name}`))
      await clock.after(WAIT_MS / 10, context.signal);
    if (failStart === definition.name) return failed(failCode, 'fate says no');
    return await this.up(definition, context);
  }

  async adopt(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    await this.options.clock.after(this.options.illness().startDelayMs, context.signal);
    return this.look(definition, context);
  }

  async stop(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const hangs = this.options.illness().hangStop === definition.name;
    await this.options.clock.after(hangs ? FOREVER_MS : STOP_MS, context.signal);
    if (this.options.illness().failStop === definition.name) return UNSTOPPABLE;
    return await this.down(definition, context, false);
  }

  async kill(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    await this.options.clock.after(STOP_MS, context.signal);
    if (this.options.illness().failStop === definition.name) return UNSTOPPABLE;
    return await this.down(definition, context, true);
  }

  async suspend(_definition: ResourceDefinition, _context: ActionContext): Promise<Outcome> {
    return OK;
  }

  async resume(_definition: ResourceDefinition, _context: ActionContext): Promise<Outcome> {
    return OK;
  }

  async monitor(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const lie = this.options.illness().lyingMonitor;
    if (lie?.resource === definition.name) return lie.says === 'well' ? OK : REFUSED;
    const found = this.look(definition, context);
    return found === OK ? await this.probe(definition, context) : found;
  }

  watch(
    _definition: ResourceDefinition,
    _context: ActionContext,
    _changed: (outcome: Outcome) => void,
  ): void {}

  abstract teardown(definition: ResourceDefinition, context: ActionContext): readonly Teardown[];

  protected abstract up(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;

  protected abstract down(
    definition: ResourceDefinition,
    context: ActionContext,
    force: boolean,
  ): Promise<Outcome>;

  protected abstract look(definition: ResourceDefinition, context: ActionContext): Outcome;

  /** Asks a resource that is there how it is. */
  protected abstract probe(
    definition: ResourceDefinition,
    context: ActionContext,
  ): Promise<Outcome>;

  /** The kernel's answer, heard when the daemon runs. */
  protected answer<T>(ask: (done: (answer: T) => void) => void): Promise<T> {
    return new Promise((resolve) => ask((answer) => this.options.clock.run(() => resolve(answer))));
  }

  protected acts(what: Act['what'], { group, epoch }: ActionContext): void {
    this.options.acts({ what, group, epoch });
  }
}

export class FilesystemAgent extends SimulatedAgent {
  async checkFreeSpace(): Promise<Outcome> {
    return this.options.illness().isFull ? FULL : OK;
  }

  teardown(_definition: ResourceDefinition, { group }: ActionContext): readonly Teardown[] {
    return [{ kind: 'unmount-lazily', path: group }];
  }

  protected async up(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { kernel, mount: make, mounted } = this.options;
    allowPause({ ...definition, ...context });
    const { group, epoch } = context;
    const before = kernel.mounts.get(group);
    if (before?.isInTree === true) {
      if (before.epoch !== epoch) return failed('FILESYSTEM_BUSY', 'an older mount is there');
      return await this.#proven(before);
    }
    const mount = make(group, epoch);
    kernel.mount(group, mount);
    const problem = await this.answer<string | null>((done) =>
      mount.open((failure) => {
        // Judged when the kernel has it: a daemon that stalls hears of it later.
        if (failure === null) mounted(group, mount);
        done(failure);
      }),
    );
    if (problem === null) return OK;
    mount.detach(() => undefined);
    return failed('MOUNT_FAILED', problem);
  }

  /** Nothing that was written since it was mounted is lost: what can be read is on the disk. */
  async #proven(mount: GroupMount): Promise<Outcome> {
    const isSynced = await this.answer<boolean>((done) => mount.sync(mount.openFile(), done));
    if (!isSynced || !mount.isWritable)
      return failed('FILESYSTEM_READ_ONLY', 'it cannot be synced');
    return mount.lostWrites === 0
      ? OK
      : failed('WRITES_LOST', 'it shows pages that its disk has not');
  }

  protected async down(
    _definition: ResourceDefinition,
    { group }: ActionContext,
    force: boolean,
  ): Promise<Outcome> {
    const { kernel } = this.options;
    const mount = kernel.mounts.get(group);
    if (!force && mount?.isInTree === false && !mount.isGone) {
      return failed('FILESYSTEM_BUSY', 'it is detached, and still holds its disk');
    }
    if (mount === undefined || !mount.isInTree) return OK;
    await this.answer<void>((done) => (force ? mount.detach(done) : mount.unmount(done)));
    return OK;
  }

  protected look(_definition: ResourceDefinition, { group }: ActionContext): Outcome {
    const mount = this.options.kernel.mounts.get(group);
    if (mount === undefined || !mount.isInTree) return NOT_RUNNING;
    if (!mount.isWritable) return failed('FILESYSTEM_READ_ONLY', 'the disk refused a write');
    return this.options.illness().isFull ? FULL : OK;
  }

  protected async probe(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { clock, isStoragePaused } = this.options;
    const untilMs = clock.now() + 0.8 * definition.monitorTimeoutMs;
    while (isStoragePaused()) {
      if (clock.now() >= untilMs) return failed('FILESYSTEM_HUNG', 'it does not answer');
      await clock.after(WAIT_MS, context.signal);
    }
    return OK;
  }
}

export class AddressAgent extends SimulatedAgent {
  teardown({ name }: ResourceDefinition, { group }: ActionContext): readonly Teardown[] {
    if (this.options.sabotage.has('forget-address')) return [];
    return [{ kind: 'block-address', group, address: `${group}/${name}` }];
  }

  async isAnswered(_: ResourceDefinition, { group }: { group: string }, timeoutMs: number) {
    const isAnswered = this.options.isAnswered(group);
    await this.options.clock.after(isAnswered ? 1 : timeoutMs);
    return isAnswered;
  }

  async clientPlace({ name }: ResourceDefinition, { group }: { group: string }) {
    return { device: CLIENT_DEVICE, address: `${group}/${name}` };
  }

  /** On a volume, an eligible node reports `stopped`. That relies on this check of the real agent. */
  override preflight(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { cardDead, linkDown, gatewayGone } = this.options.illness();
    if (cardDead || linkDown) return Promise.resolve(NO_LINK);
    if (context.volumeDirectories && this.look(definition, context) === OK)
      return Promise.resolve(failed('ADDRESS_DUPLICATE', 'it is still here'));
    return gatewayGone ? Promise.resolve(NO_GATEWAY) : super.preflight(definition, context);
  }

  override watch(
    _definition: ResourceDefinition,
    { signal }: ActionContext,
    changed: (outcome: Outcome) => void,
  ): void {
    const { clock, kernel } = this.options;
    const tell = (): void =>
      clock.run(() => {
        if (!signal.aborted) changed(NO_LINK);
      });
    kernel.linkWatchers.add(tell);
    signal.addEventListener('abort', () => kernel.linkWatchers.delete(tell), { once: true });
  }

  async repair(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { clock, illness } = this.options;
    // As in `link-grace.ts`, only an owner that is cut off gives up.
    const graceEndsMs = clock.now() + definition.startTimeoutMs;
    do {
      if (clock.now() >= graceEndsMs && context.isCutOff?.()) return NO_LINK;
      context.progress?.({ withinMs: definition.startTimeoutMs });
      await clock.after(5, context.signal);
    } while (illness().linkDown || illness().cardDead);
    this.acts('repair-address', context);
    return await this.up(definition, context);
  }

  /** If the packet filter refuses, the real agent waits until the address has left its device. */
  override async suspend(definition: ResourceDefinition, context: ActionContext) {
    const { clock, illness } = this.options;
    await clock.after(illness().filterFails ? REMOVAL_MS : 1, context.signal);
    return await this.down(definition, context);
  }

  override async resume(definition: ResourceDefinition, context: ActionContext) {
    await this.options.clock.after(1, context.signal);
    if (this.options.illness().filterFails) return NO_FILTER;
    return await this.up(definition, context);
  }

  protected async up({ name }: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    this.options.kernel.addresses.set(`${context.group}/${name}`, context.epoch);
    this.options.shown(context.group);
    if (this.options.sabotage.has('forget-address')) {
      // Nobody holds the filter to the lease, so the agent opens it for good.
      this.options.kernel.forget(`${context.group}/${name}`);
    }
    return OK;
  }

  protected async down({ name }: ResourceDefinition, { group }: ActionContext): Promise<Outcome> {
    this.options.kernel.addresses.delete(`${group}/${name}`);
    return OK;
  }

  protected look({ name }: ResourceDefinition, { group }: ActionContext): Outcome {
    const { cardDead, linkDown } = this.options.illness();
    if (cardDead || linkDown) return NO_LINK;
    return this.options.kernel.addresses.has(`${group}/${name}`) ? OK : NOT_RUNNING;
  }

  /** As with `gateway-loss: move`. */
  protected async probe(): Promise<Outcome> {
    return this.options.illness().gatewayGone ? NO_GATEWAY : OK;
  }
}

export class ApplicationAgent extends SimulatedAgent {
  readonly suspendsStart = () => true;
  /** By group/resource: how many writes its mount had lost when the daemon ordered its latest start. */
  readonly #lostBeforeStart = new Map<string, number>();

  override start(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { group, epoch } = context;
    const lostWrites = this.options.fileOf(group, epoch)?.lostWrites ?? 0;
    this.#lostBeforeStart.set(`${group}/${definition.name}`, lostWrites);
    return super.start(definition, context);
  }

  freezeSteps({ name }: ResourceDefinition, { group }: ActionContext): readonly Teardown[] {
    return [{ kind: 'freeze-cgroup', path: `${group}/${name}` }];
  }

  teardown({ name }: ResourceDefinition, { group }: ActionContext): readonly Teardown[] {
    return [{ kind: 'kill-cgroup', path: `${group}/${name}` }];
  }

  async flush(_definition: ResourceDefinition, { signal }: ActionContext): Promise<Outcome> {
    const { clock, illness, isStoragePaused } = this.options;
    const { flush, hangs } = illness();
    await clock.after(hangs || flush === 'hangs' ? FOREVER_MS : STOP_MS);
    while (isStoragePaused()) await clock.after(WAIT_MS, signal);
    return flush === 'fails' ? failed('SERVICE_SETUP_FAILED', 'fate says no') : OK;
  }

  override async stop(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { clock, illness, kernel } = this.options;
    const { hangs, stopShare } = illness();
    kernel.applications.get(`${context.group}/${definition.name}`)?.beginStop();
    const takesMs = hangs ? FOREVER_MS : stopShare * definition.stopTimeoutMs;
    if (takesMs > 0 && this.look(definition, context) === OK)
      await clock.after(takesMs, context.signal);
    // A frozen process does not end.
    while (context.isHeld?.()) await clock.after(WAIT_MS / 10, context.signal);
    return await super.stop(definition, context);
  }

  override async suspend({ name }: ResourceDefinition, { group, signal }: ActionContext) {
    const { clock, kernel } = this.options;
    await clock.after(1, signal);
    const application = kernel.applications.get(`${group}/${name}`);
    application?.freeze();
    if (application?.isAlive !== true) this.frozenStarts.add(`${group}/${name}`);
    return OK;
  }

  override async resume({ name }: ResourceDefinition, context: ActionContext) {
    await this.options.clock.after(1, context.signal);
    const key = `${context.group}/${name}`;
    const application = this.options.kernel.applications.get(key);
    // After a stop, a thaw finds nothing to run.
    if (this.frozenStarts.delete(key) || application?.isAlive)
      this.acts('resume-application', context);
    application?.thaw();
    this.options.shown(context.group);
    return OK;
  }

  override watch(
    { name }: ResourceDefinition,
    { group, signal }: ActionContext,
    changed: (outcome: Outcome) => void,
  ): void {
    const application = this.options.kernel.applications.get(`${group}/${name}`);
    application?.onExit(() => {
      this.options.clock.run(() => {
        if (!signal.aborted) changed(endOf(application));
      });
    });
  }

  protected async up(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { name, parameters, critical } = definition;
    const { kernel } = this.options;
    const { group, epoch } = context;
    const key = `${group}/${name}`;
    if (kernel.applications.get(key)?.isAlive === true) return OK;
    const mount = this.options.fileOf(group, epoch);
    if (mount?.isWritable !== true) {
      return { status: 1, code: 'START_FAILED', detail: 'its files are not there' };
    }
    this.acts('start-application', context);
    const acts = (what: 'append' | 'acknowledge'): void =>
      this.options.acts({ what, group, epoch });
    const acknowledgesAtOnce = this.options.sabotage.has('fsync');
    // An optional application that needs no storage is given no proof of it, and does not read it.
    const reads = critical !== false || needsFencedStorage(definition, context.resources);
    // The daemon's proof comes before a start. It cannot cover a write that is lost during that start.
    const lostBefore = assertDefined(this.#lostBeforeStart.get(key), 'the count before the start');
    const isOvertaken = mount.lostWrites > lostBefore;
    const shows = (records: readonly string[]): void => {
      if (reads && !isOvertaken) this.options.read(group, mount, records);
    };
    const ledger = new Ledger(mount, {
      acts,
      acknowledgesAtOnce,
      shows,
      refuses: () => this.options.illness().hangs,
      ended: (how, isWedged) => this.options.ended(group, how, isWedged),
    });
    kernel.applications.set(key, ledger);
    kernel.commands.set(key, String(parameters['command'] ?? ''));
    ledger.start();
    this.options.shown(group);
    return OK;
  }

  protected async down(
    { name }: ResourceDefinition,
    { group, signal }: ActionContext,
    force: boolean,
  ): Promise<Outcome> {
    const { kernel, clock } = this.options;
    this.frozenStarts.delete(`${group}/${name}`);
    const application = kernel.applications.get(`${group}/${name}`);
    application?.kill(force ? 'killed' : 'stopped');
    while (application?.isAlive) await clock.after(5 * STOP_MS, signal);
    return OK;
  }

  protected look({ name }: ResourceDefinition, { group }: ActionContext): Outcome {
    const application = this.options.kernel.applications.get(`${group}/${name}`);
    return application?.isAlive === true ? OK : endOf(application);
  }

  /** The probe goes to the group's address, and reads from its disk. */
  protected async probe(
    { name, parameters }: ResourceDefinition,
    { group, signal }: ActionContext,
  ) {
    const { clock, kernel, illness, isStoragePaused } = this.options;
    if (String(parameters['readiness']).includes('typo')) return REFUSED;
    const probes = kernel.applications.get(`${group}/${name}`)?.probes;
    const miss = probes?.misses.shift();
    if (miss === 'silent' || illness().hangs) await clock.after(FOREVER_MS, signal);
    if (miss === 'refused' || probes?.isWedged || illness().linkDown) return REFUSED;
    while (isStoragePaused()) await clock.after(WAIT_MS, signal);
    return probes?.degraded ?? OK;
  }
}
