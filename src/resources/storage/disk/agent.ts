/**
 * Agent `disk`: makes the group's owner the only node that can write to a shared disk.
 *
 * A start takes the disk over, after proving that this node does not use it (`fencing/idle-proof.ts`). A stop leaves
 * key and reservation in place, since a thawed machine could write to an unreserved disk. A stop fails while this
 * node still claims the disk, because its cached writes would be lost.
 *
 * A start waits for a disk that pauses. A monitor or a preflight check answers DISK_SLOW.
 *
 * It does not mount and never unregisters. Reference: src/fencing/README.md.
 */
import { z } from 'zod';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { keysIssuedFor } from '../../../cluster/issued-keys.ts';
import { PATH_TIMEOUT_MS } from '../../../fencing/conversation.ts';
import {
  type DeviceChoice,
  type OpenDevice,
  openFenceDevice,
} from '../../../fencing/devices/choose.ts';
import {
  type Defend,
  type DiskVerdict,
  Fence,
  type FenceOptions,
  ignoreOperatingError,
} from '../../../fencing/fence.ts';
import type { FenceCapabilities } from '../../../fencing/fence-device.ts';
import {
  type IdleProof,
  type NotIdle,
  proveIdle,
  whoHoldsStill,
} from '../../../fencing/idle-proof.ts';
import { clusterTag, packKey } from '../../../fencing/protocol/key.ts';
import { type Clock, WITHDRAWN } from '../../../lib/clock.ts';
import { HoldfastError, hasCode } from '../../../lib/error.ts';
import type { Epoch, Millis } from '../../../lib/ids.ts';
import type { Result } from '../../../lib/result.ts';
import { monotonicClock } from '../../../linux/clock.ts';
import { initiatorNames } from '../../../linux/disk/initiator-names.ts';
import { WriterWatch } from '../../../linux/disk/writer-watch.ts';
import { KeyedMutex } from '../../../linux/keyed-mutex.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import type { ActionContext, Outcome, ResourceAgent } from '../../agent.ts';
import { NOT_RUNNING, OK } from '../../agent.ts';
import { allowPause } from '../pause-allowance.ts';
import {
  checked,
  checkKeys,
  failed,
  foreignKey,
  guarded,
  LATE,
  notIdle,
  pastPause,
  summary,
  verdictOutcome,
} from './outcomes.ts';
import { type DiskParameters, diskParameters, isRealDisk, typeOn } from './parameters.ts';
import { deviceOfDisk, whereabouts } from './whereabouts.ts';

export type DiskAgentOptions = {
  /** Name of this node's initiator port on emulated disks. */
  readonly initiator: string;
  readonly clock?: Clock;
  readonly log?: FenceOptions['log'];
  /** How a disk is opened, and how this node proves that it holds nothing of it. */
  readonly open?: (choice: DeviceChoice) => Promise<OpenDevice>;
  readonly proveIdle?: (device: OpenDevice) => Promise<Result<IdleProof, NotIdle>>;
  /** Default: `idle-proof.ts`. */
  readonly whoHoldsStill?: typeof whoHoldsStill;
};

/** What this node took, by group and resource. */
type Taken = { readonly epoch: Epoch; readonly device: OpenDevice; readonly held: Defend['held'] };

/** What the takeover has verified. Key and type follow from the epoch and the definition. */
const noteSchema = z.object({
  identity: z.string(),
  paths: z.array(z.string()),
  durable: z.boolean(),
});

/** The share of the stop timeout that a stop waits for the disk's users. */
const LETTING_GO = 0.8;
const AGAIN_MS: Millis = 25;
/** How long capabilities are cached. A firmware update can change them. */
const CAPABLE_FOR_MS: Millis = 60_000;

export function createDiskAgent(options: DiskAgentOptions): ResourceAgent {
  const agent = new DiskAgent(options);
  return {
    preflight: (definition, context) => agent.preflight(definition, context),
    checkPresent: (definition, { signal }) =>
      guarded(signal, () => deviceOfDisk(definition).then(() => OK)),
    initiators: (definition) => (isRealDisk(definition) ? initiatorNames() : []),
    prepare: (definition, context) =>
      agent.throughPause(definition, context, () => agent.validate(definition, context)),
    start: (definition, context) =>
      agent.throughPause(definition, context, () => agent.start(definition, context)),
    note: (definition, context) => agent.note(definition, context),
    adopt: (definition, context, note) =>
      agent.throughPause(definition, context, () => agent.adopt(definition, context, note)),
    stop: (definition, context) => agent.stop(definition, context),
    kill: async (definition, context) => agent.forget(definition, context),
    // A disk is not visible outside, and a reservation stays in place.
    suspend: async () => OK,
    resume: async () => OK,
    monitor: (definition, context) => agent.monitor(definition, context),
    watch: (definition, context, changed) => void agent.watch(definition, context, changed),
    // Nothing to undo: the reservation is what must stay when this daemon is gone.
    teardown: () => [],
  };
}

class DiskAgent {
  readonly #options: DiskAgentOptions;
  readonly #clock: Clock;
  readonly #fence: Fence;
  /** A preflight check claims the disk for a moment. A start must not run into that claim. */
  readonly #mutex = new KeyedMutex();
  /** Monitor and watch share a defence, so neither waits for a slow path twice. */
  readonly #defences = new SingleFlight<DiskVerdict>();
  readonly #open = new Map<string, OpenDevice>();
  readonly #taken = new Map<string, Taken>();
  /** When the last defence began. */
  readonly #defendedMs = new WeakMap<Taken, Millis>();
  /** From the last preflight check, so that a takeover need not ask again. */
  readonly #capable = new WeakMap<OpenDevice, { atMs: Millis; capabilities: FenceCapabilities }>();
  /** From the preflight checks since the last ownership, so that a takeover need not scan for raw writers. */
  readonly #writerWatches = new WeakMap<OpenDevice, WriterWatch>();
  /** Preflight checks under way: a start ends them, since clients wait for it. */
  readonly #preflightChecks = new Map<string, AbortController>();

  constructor(options: DiskAgentOptions) {
    this.#options = options;
    this.#clock = options.clock ?? monotonicClock;
    this.#fence = new Fence({ clock: this.#clock, log: options.log });
  }

  /** Lets an action outlast a pause of the storage, and tells the operator that it waits. */
  async throughPause(
    { startTimeoutMs }: ResourceDefinition,
    context: ActionContext,
    attempt: () => Promise<Outcome>,
  ): Promise<Outcome> {
    const withinMs = allowPause({ ...context, startTimeoutMs }) - PATH_TIMEOUT_MS;
    const over = new AbortController();
    const tell = () => context.progress?.({ withinMs, detail: 'waiting for the disk' });
    this.#clock.after(PATH_TIMEOUT_MS, over.signal).then(tell, () => {}); // The action has ended.
    try {
      return await pastPause({ clock: this.#clock, signal: context.signal }, attempt);
    } finally {
      over.abort(WITHDRAWN);
    }
  }

  /** Parameters, and a disk with that identity; nothing is changed. */
  async validate(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return await this.#withDisk(definition, context, async (_, device) => {
      await device.identity(context.signal);
      return OK;
    });
  }

  async preflight(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    if (this.#takenNow(definition, context) !== null) return OK;
    const name = nameOf(definition, context);
    const look = new AbortController();
    const signal = AbortSignal.any([context.signal, look.signal]);
    this.#preflightChecks.set(name, look);
    try {
      return await this.#checkPreflight(definition, { ...context, signal });
    } finally {
      if (this.#preflightChecks.get(name) === look) this.#preflightChecks.delete(name);
    }
  }

  async #checkPreflight(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return await this.#withDisk(definition, context, async (parameters, device) => {
      const { signal } = context;
      await device.identity(signal);
      refuseSecondName(device, parameters, { ...context, resource: definition.name });
      const atMs = this.#clock.now();
      const capabilities = await device.capabilities(signal);
      this.#capable.set(device, { atMs, capabilities });
      if (!capabilities.aptpl && !parameters.volatileReservations) {
        return failed('VOLATILE_RESERVATIONS');
      }
      if (!capabilities.types.includes(typeOn(device, parameters))) {
        return failed('RESERVATION_TYPE_UNSUPPORTED');
      }
      const obstacle = await checkKeys(device, { ...context, ...issuerOf(definition, context) });
      if (obstacle !== null) return obstacle;
      await device.probe(signal);
      if (signal.aborted) return LATE;
      const proof = await this.#proveIdle(device);
      if (!proof.ok) return notIdle(proof.error);
      await proof.value.release();
      if (device.gate !== undefined)
        await device.gate.open({ isIdle: true }).catch(ignoreOperatingError);
      return OK;
    });
  }

  async start(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    // A second start only checks the disk, since it may be mounted by now.
    if (this.#takenNow(definition, context) !== null) {
      return await this.monitor(definition, context);
    }
    this.#preflightChecks.get(nameOf(definition, context))?.abort();
    return await this.#withDisk(definition, context, async (parameters, device) => {
      const taken = nameOf(definition, context);
      // The proof runs while the takeover reads. The takeover awaits it before its first change.
      const proving = this.#makeIdle(device);
      proving.catch(() => {}); // Awaited below.
      const { tag, issued } = issuerOf(definition, context);
      try {
        const result = await this.#fence.takeOver({
          device,
          capabilities: this.#capabilitiesOf(device),
          isIdle: async () => (await proving).ok,
          identity: parameters.identity,
          onIdentified: () =>
            refuseSecondName(device, parameters, { ...context, resource: definition.name }),
          key: keyIn(context),
          type: typeOn(device, parameters),
          predecessorFenced: context.predecessorFenced,
          predecessor: context.predecessor,
          issued,
          past: context.diskPasts?.[definition.name],
          lastEpoch: Math.max(context.lastEpoch, context.epoch),
          volatileReservations: parameters.volatileReservations,
          acceptLateWrites: parameters.acceptLateWrites,
          signal: context.signal,
        });
        const proof = await proving;
        if (!proof.ok) return notIdle(proof.error);
        if (!result.ok) {
          const { code, by, detail } = result.error;
          const isForeign = code === 'FOREIGN_RESERVATION' && by !== null;
          return isForeign ? foreignKey(BigInt(by), tag) : failed(code, detail);
        }
        await proof.value.dropPages();
        this.#taken.set(taken, { epoch: context.epoch, device, held: result.value });
        return { ...OK, detail: summary(result.value) };
      } finally {
        const proof = await proving.catch(() => null); // then it has released what it had
        if (proof?.ok === true) await proof.value.release();
      }
    });
  }

  note(definition: ResourceDefinition, context: Pick<ActionContext, 'group'>): unknown {
    return noteSchema.safeParse(this.#taken.get(nameOf(definition, context))?.held).data;
  }

  /** Takes nothing over, because the disk may be mounted. The defence proves that this epoch still holds it. */
  async adopt(
    definition: ResourceDefinition,
    context: ActionContext,
    note: unknown,
  ): Promise<Outcome> {
    const verified = noteSchema.safeParse(note).data;
    if (verified === undefined) return NOT_RUNNING;
    return await this.#withDisk(definition, context, async (parameters, device) => {
      const identity = await device.identity(context.signal);
      if (identity !== verified.identity)
        return failed('DISK_IDENTITY_MISMATCH', `it is ${identity}`);
      const paths = (await device.paths()).filter((path) => verified.paths.includes(path));
      if (paths.length === 0) return failed('DISK_PATHS_LOST');
      const held = { ...verified, paths, type: typeOn(device, parameters), key: keyIn(context) };
      const taken = { epoch: context.epoch, device, held };
      this.#taken.set(nameOf(definition, context), taken);
      return await this.#defend(taken, { signal: context.signal });
    });
  }

  #capabilitiesOf(device: OpenDevice): FenceCapabilities | undefined {
    const known = this.#capable.get(device);
    const isNew = known !== undefined && this.#clock.now() - known.atMs < CAPABLE_FOR_MS;
    return isNew ? known.capabilities : undefined;
  }

  /** What is being stopped may need a moment to let go. */
  async stop(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const disks = this.#taken.get(nameOf(definition, context))?.device.blockDevices ?? [];
    const ask = this.#options.whoHoldsStill ?? whoHoldsStill;
    const untilMs = this.#clock.now() + definition.stopTimeoutMs * LETTING_GO;
    return await guarded(context.signal, async () => {
      for (;;) {
        const holder = await ask(disks);
        if (holder === null) return this.forget(definition, context);
        if (this.#clock.now() >= untilMs) return notIdle(holder);
        await this.#clock.after(AGAIN_MS, context.signal);
      }
    });
  }

  forget(definition: ResourceDefinition, context: ActionContext): Outcome {
    const device = this.#taken.get(nameOf(definition, context))?.device;
    void device?.gate?.open({ isIdle: false }).catch(ignoreOperatingError);
    // Only a new scan finds every process that this ownership has left (P2).
    if (device !== undefined) this.#writerWatches.delete(device);
    this.#taken.delete(nameOf(definition, context));
    return OK;
  }

  async monitor(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const taken = this.#takenNow(definition, context);
    if (taken === null) return NOT_RUNNING;
    return await checked({ ...definition, ...context, clock: this.#clock }, async (bound) => {
      const verdict = await this.#defend(taken, bound);
      if (verdict.status !== 0) return verdict;
      await taken.device.probe(bound.signal);
      return OK;
    });
  }

  /**
   * Runs the defence when none has begun for `monitorIntervalMs`. Usually the monitor has run one by then, but its
   * read may hang. Reports a lost disk once and then ends.
   */
  async watch(
    definition: ResourceDefinition,
    context: ActionContext,
    changed: (outcome: Outcome) => void,
  ): Promise<void> {
    const { signal } = context;
    let pauseMs = definition.monitorIntervalMs;
    while (!signal.aborted) {
      await this.#clock.after(pauseMs, signal).catch(() => {}); // The abort is seen below.
      const taken = this.#takenNow(definition, context);
      if (signal.aborted || taken === null) return;
      const defendedMs = this.#defendedMs.get(taken) ?? -Infinity;
      pauseMs = defendedMs + definition.monitorIntervalMs - this.#clock.now();
      if (pauseMs > 0) continue;
      pauseMs = definition.monitorIntervalMs;
      const limit = { ...definition, signal, clock: this.#clock };
      const outcome = await checked(limit, (bound) => this.#defend(taken, bound));
      const lost = outcome.code === 'DISK_FENCED' || outcome.code === 'DISK_REGISTRATION_LOST';
      if (!lost || signal.aborted) continue;
      changed(outcome);
      return;
    }
  }

  async #defend(taken: Taken, bound: Pick<Defend, 'signal' | 'pathTimeoutMs'>): Promise<Outcome> {
    const { device, held } = taken;
    this.#defendedMs.set(taken, this.#clock.now());
    const defend = () => this.#fence.defend({ device, held, ...bound });
    return verdictOutcome(
      await this.#defences.ask(`${held.identity} ${held.key}`, defend),
      held.type,
    );
  }

  async #makeIdle(device: OpenDevice): Promise<Result<IdleProof, NotIdle>> {
    const proof = await this.#proveIdle(device);
    if (!proof.ok) return proof;
    try {
      // Flush leftover dirty pages before registering. The disk refuses them if this node was fenced.
      await proof.value.dropPages();
      return proof;
    } catch (error) {
      await proof.value.release();
      throw error;
    }
  }

  async #proveIdle(device: OpenDevice): Promise<Result<IdleProof, NotIdle>> {
    const { proveIdle: prove } = this.#options;
    const watch = this.#writerWatches.get(device) ?? new WriterWatch();
    this.#writerWatches.set(device, watch);
    return await (prove?.(device) ?? proveIdle(device.blockDevices, watch));
  }

  #takenNow(definition: ResourceDefinition, context: ActionContext): Taken | null {
    const taken = this.#taken.get(nameOf(definition, context)) ?? null;
    return taken?.epoch === context.epoch ? taken : null;
  }

  async #withDisk(
    definition: ResourceDefinition,
    context: ActionContext,
    work: (parameters: DiskParameters, device: OpenDevice) => Promise<Outcome>,
  ): Promise<Outcome> {
    const parameters = diskParameters(definition);
    if (!parameters.ok) return { status: 6, ...parameters.error };
    const name = parameters.value.identity ?? parameters.value.devices.join();
    return await this.#mutex.take(name, context.signal, LATE, () =>
      guarded(context.signal, async () => {
        const device = await this.#device(name, parameters.value);
        try {
          return await work(parameters.value, device);
        } catch (error) {
          // The names may lead elsewhere by now (a new login): the next attempt opens them again.
          // A slow disk stays open, so that its next command waits for the last one.
          if (!hasCode(error, 'DISK_SLOW')) this.#drop(name, device);
          throw error;
        }
      }),
    );
  }

  /** Returns the open device. Opens it again if its names now lead to other block devices. */
  async #device(name: string, parameters: DiskParameters): Promise<OpenDevice> {
    const devices = await whereabouts(parameters);
    const open = this.#open.get(name);
    if (open !== undefined && (parameters.adapter === 'emulated' || samePaths(open, devices))) {
      return open;
    }
    if (open !== undefined) this.#drop(name, open);
    const openDevice = this.#options.open ?? openFenceDevice;
    const device = await openDevice({
      device: devices,
      adapter: parameters.adapter,
      initiator: this.#options.initiator,
      identity: parameters.identity,
    });
    this.#open.set(name, device);
    return device;
  }

  #drop(name: string, device: OpenDevice): void {
    if (this.#open.get(name) === device) this.#open.delete(name);
    // The defence still needs a device that an epoch holds.
    const inUse = [...this.#taken.values()].some((taken) => taken.device === device);
    if (!inUse) void device.close().catch(() => {}); // It is given up either way.
  }
}

/**
 * An owner is not asked, so a wrong definition of another group never stops it.
 *
 * @throws HoldfastError DISK_SECOND_IDENTITY
 */
function refuseSecondName(
  device: OpenDevice,
  { identity: name }: DiskParameters,
  { group, resource, faultOfDiskUse }: ActionContext & { readonly resource: string },
): void {
  const disk = device.confirmed?.();
  const detail = disk && name !== null ? faultOfDiskUse?.({ group, resource, name }, disk) : null;
  if (detail) throw new HoldfastError('DISK_SECOND_IDENTITY', { detail });
}

function tagIn({ clusterId, uniqueName = clusterId }: ActionContext): number {
  return clusterTag(uniqueName);
}

function keyIn(context: ActionContext) {
  return packKey({ tag: tagIn(context), node: context.nodeNumber, epoch: context.epoch });
}

/** What tells the keys of this cluster from all others on this disk. */
function issuerOf(definition: ResourceDefinition, context: ActionContext) {
  const { issuedKeys } = context;
  return { tag: tagIn(context), issued: issuedKeys && keysIssuedFor(issuedKeys, definition) };
}

function samePaths(open: OpenDevice, devices: readonly string[]): boolean {
  const paths = (open.blockDevices ?? []).map((device) => device.path);
  return paths.length === devices.length && devices.every((device) => paths.includes(device));
}

function nameOf(definition: ResourceDefinition, { group }: Pick<ActionContext, 'group'>): string {
  return `${group}/${definition.name}`;
}
