/**
 * One disk of a volume on this node: runs `fencing/protocol/sharing.ts` and the defence on it.
 *
 * Every call answers by the time that its signal aborts, and reports an operating error as an outcome. The class
 * decides nothing and does not mount. The caller must keep two rules, since a dead epoch can still register:
 * - It mounts only after the log has accepted a report that it sent after `join`.
 * - It joins an epoch in one daemon only. A later daemon adopts the epoch or gives it up.
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { type OpenDevice, openFenceDevice } from '../../fencing/devices/choose.ts';
import { type Defend, Fence, ignoreOperatingError } from '../../fencing/fence.ts';
import type { PathId } from '../../fencing/fence-device.ts';
import { proveIdle } from '../../fencing/idle-proof.ts';
import { clusterTag, packKey } from '../../fencing/protocol/key.ts';
import { SHARED_TYPE } from '../../fencing/protocol/registrants.ts';
import type { SharingGoal } from '../../fencing/protocol/sharing.ts';
import { assertDefined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { type Epoch, MAX_EPOCH } from '../../lib/ids.ts';
import { monotonicClock } from '../../linux/clock.ts';
import { KeyedMutex } from '../../linux/keyed-mutex.ts';
import { OK, type Outcome } from '../agent.ts';
import type { DiskAgentOptions } from './disk/agent.ts';
import {
  checked,
  checkKeys,
  failed,
  guarded,
  LATE,
  notIdle,
  pastPause,
  verdictOutcome,
} from './disk/outcomes.ts';
import { type DiskParameters, diskParameters } from './disk/parameters.ts';
import { whereabouts } from './disk/whereabouts.ts';

type Member = { readonly node: number; readonly epoch: Epoch };

/** `members` and `lastEpoch` come from one committed state. */
export type SharedView = {
  /** With the cluster's identity, if it has one (`cluster/identity.ts`). */
  readonly clusterId: string;
  readonly self: Member;
  /** Every member that may write: also those that join, and those that have not unmounted yet. */
  readonly members: readonly Member[];
  readonly lastEpoch: Epoch;
};

type Opened = {
  readonly device: OpenDevice;
  readonly name: string;
  readonly parameters: DiskParameters;
  readonly identity: string;
  readonly durable: boolean;
};
type Joined = Opened & { readonly held: Defend['held'] };

const DEGRADED = 190;
const NOT_JOINED = failed('DISK_FENCED', 'this epoch has not joined the disk');

export class SharedDisk {
  readonly #definition: ResourceDefinition;
  readonly #options: DiskAgentOptions;
  readonly #clock: Clock;
  readonly #fence: Fence;
  readonly #mutex = new KeyedMutex();
  /** Stays open across epochs, so that a new command waits for an abandoned one on its path. */
  #open: { readonly name: string; readonly device: OpenDevice } | null = null;
  #joined: Joined | null = null;
  /** The paths that did not answer the last defence. A fence tries them last. */
  #silent: readonly PathId[] = [];

  constructor(definition: ResourceDefinition, options: DiskAgentOptions) {
    this.#definition = definition;
    this.#options = options;
    this.#clock = options.clock ?? monotonicClock;
    this.#fence = new Fence({ clock: this.#clock, log: options.log });
  }

  /** The device to mount, after `join` or `adopt`. */
  get device(): string {
    return assertDefined(this.#joined?.name, 'a disk that was joined');
  }

  /** The paths that may carry IO. */
  get paths(): readonly PathId[] {
    return this.#joined?.held.paths ?? [];
  }

  /** Checks that the disk answers and can carry a volume. It changes nothing. */
  preflight(uniqueName: string, deadline: AbortSignal): Promise<Outcome> {
    return checked({ ...this.#definition, clock: this.#clock, signal: deadline }, ({ signal }) =>
      this.#withDisk(signal, async ({ device }) => {
        // A join that fails on a foreign key would stop all members for nothing.
        const tag = clusterTag(uniqueName);
        const foreign = await checkKeys(device, { tag, signal, lastEpoch: MAX_EPOCH });
        if (foreign !== null) return foreign;
        await device.probe(signal);
        return OK;
      }),
    );
  }

  /** Registers this member. A second call for an epoch only checks, since the disk may be mounted by then. */
  async join(view: SharedView, signal: AbortSignal): Promise<Outcome> {
    if (this.#joinedAs(view) !== null) return await this.#prove(view, signal);
    return await this.#withDisk(signal, async (opened) => {
      const { device } = opened;
      const proof = await (this.#options.proveIdle?.(device) ?? proveIdle(device.blockDevices));
      if (!proof.ok) return notIdle(proof.error);
      try {
        // Leftover dirty pages go first. The disk refuses them if this node was fenced.
        await proof.value.dropPages();
        await device.gate?.open({ isIdle: true }).catch(ignoreOperatingError);
        const all = await device.paths();
        const paths = await this.#run(
          opened,
          { ...keysOf(view), task: 'join', paths: all },
          signal,
        );
        const isKept = opened.durable && (await device.capabilities(signal)).aptplActive;
        if (!isKept && !opened.parameters.volatileReservations) {
          return failed('VOLATILE_RESERVATIONS');
        }
        const unverified = all.filter((path) => !paths.includes(path));
        await device.gate?.close(unverified).catch(ignoreOperatingError);
        await proof.value.dropPages();
        return this.#keep(opened, view, paths);
      } finally {
        await proof.value.release();
      }
    });
  }

  /** Continues the epoch of an earlier daemon. It registers nothing, because the disk may be mounted. */
  async adopt(view: SharedView, signal: AbortSignal): Promise<Outcome> {
    const keep = async (opened: Opened) => this.#keep(opened, view, await opened.device.paths());
    const kept = await pastPause({ clock: this.#clock, signal }, () =>
      this.#withDisk(signal, keep),
    );
    return kept.status === 0 ? await this.#prove(view, signal) : kept;
  }

  /** After success, no write of a dead member reaches the disk. DISK_FENCED means that the own key is gone. */
  async fence(view: SharedView, signal: AbortSignal): Promise<Outcome> {
    const joined = this.#joinedAs(view);
    if (joined === null) return NOT_JOINED;
    return await guarded(signal, async () => {
      const rank = (path: PathId) => Number(this.#silent.includes(path));
      const paths = (await pathsInUse(joined)).toSorted((a, b) => rank(a) - rank(b));
      await this.#run(joined, { ...keysOf(view), task: 'fence', paths }, signal);
      return OK;
    });
  }

  /** Checks the own key and preempts dead ones. A slow disk is only degraded: the leader decides about this member. */
  async defend(view: SharedView, signal: AbortSignal): Promise<Outcome> {
    const limit = { ...this.#definition, clock: this.#clock, signal };
    const outcome = await checked(limit, (bound) => this.#defend(view, bound));
    return outcome.code === 'DISK_SLOW' ? { ...outcome, status: DEGRADED } : outcome;
  }

  /** The key stays on the disk until another member preempts it. So the disk stays reserved. */
  async leave(): Promise<Outcome> {
    const gate = this.#joined?.device.gate;
    this.#joined = null;
    await gate?.open({ isIdle: false }).catch(ignoreOperatingError);
    return OK;
  }

  /** Gives up the device, when the volume is deleted or the daemon ends. */
  close(): void {
    this.#joined = null;
    this.#drop();
  }

  /** A defence that waits for the disk. */
  #prove(view: SharedView, signal: AbortSignal): Promise<Outcome> {
    return guarded(signal, () => this.#defend(view, { signal }));
  }

  async #defend(
    view: SharedView,
    bound: Pick<Defend, 'signal' | 'pathTimeoutMs'>,
  ): Promise<Outcome> {
    const joined = this.#joinedAs(view);
    if (joined === null) return NOT_JOINED;
    const { device, held } = joined;
    const { registrants } = keysOf(view);
    const verdict = await this.#fence.defend({ device, held, registrants, ...bound });
    if (verdict.kind === 'mine') this.#silent = verdict.silent;
    return verdictOutcome(verdict, held.type);
  }

  #joinedAs(view: SharedView): Joined | null {
    return this.#joined?.held.key === keysOf(view).key ? this.#joined : null;
  }

  #keep(opened: Opened, view: SharedView, paths: readonly PathId[]): Outcome {
    if (paths.length === 0) return failed('DISK_PATHS_LOST');
    const { identity, durable } = opened;
    const held = { key: keysOf(view).key, type: SHARED_TYPE, paths, identity, durable };
    this.#joined = { ...opened, held };
    return OK;
  }

  /** Returns the paths that answered. @throws HoldfastError with the protocol's code */
  async #run(disk: Opened, goal: Omit<SharingGoal, 'aptpl'>, signal: AbortSignal) {
    const { device, identity, durable } = disk;
    return await this.#fence.share({ device, identity, signal }, { ...goal, aptpl: durable });
  }

  async #withDisk(signal: AbortSignal, work: (disk: Opened) => Promise<Outcome>): Promise<Outcome> {
    const parameters = diskParameters(this.#definition);
    if (!parameters.ok) return { status: 6, ...parameters.error };
    return await this.#mutex.take(null, signal, LATE, () =>
      guarded(signal, async () => {
        const opened = await this.#examine(parameters.value, signal).catch((error: unknown) => {
          // The name may lead to another device after a new login.
          if (!hasCode(error, 'DISK_SLOW')) this.#drop();
          throw error;
        });
        return await work(opened);
      }),
    );
  }

  /** @throws HoldfastError VOLUME_DISK_UNSUITABLE, VOLATILE_RESERVATIONS, DISK_* */
  async #examine(parameters: DiskParameters, signal: AbortSignal): Promise<Opened> {
    const { adapter, identity: wanted } = parameters;
    const unsuitable = (detail: string) => new HoldfastError('VOLUME_DISK_UNSUITABLE', { detail });
    // The file system uses one device: the multipath map, or else the first path.
    const [first] = await whereabouts({ ...parameters, type: SHARED_TYPE });
    const name = assertDefined(first, 'a device');
    if (this.#open?.name !== name) {
      this.#drop();
      const { open = openFenceDevice, initiator } = this.#options;
      const device = await open({ device: [name], adapter, initiator, identity: wanted });
      this.#open = { name, device };
    }
    const { device } = this.#open;
    const identity = await device.identity(signal);
    if (wanted !== null && identity !== wanted) {
      throw new HoldfastError('DISK_IDENTITY_MISMATCH', { found: identity, wanted });
    }
    const { reset, types, aptpl } = await device.capabilities(signal);
    if (!reset) throw unsuitable('it has no LOGICAL UNIT RESET');
    if (!types.includes(SHARED_TYPE)) throw unsuitable('it has no reservation type 7');
    if (!aptpl && !parameters.volatileReservations) {
      throw new HoldfastError('VOLATILE_RESERVATIONS', { identity });
    }
    return { device, name, parameters, identity, durable: aptpl };
  }

  /** The defence still needs the device of a member. */
  #drop(): void {
    const device = this.#open?.device;
    this.#open = null;
    if (device !== this.#joined?.device) void device?.close().catch(() => {}); // It is given up either way.
  }
}

function keysOf({ clusterId, self, members, lastEpoch }: SharedView) {
  const tag = clusterTag(clusterId);
  const keyOf = ({ node, epoch }: Member) => packKey({ tag, node, epoch });
  return { key: keyOf(self), registrants: { members: members.map(keyOf), lastEpoch } };
}

async function pathsInUse({ device, held }: Joined): Promise<readonly PathId[]> {
  return (await device.livePaths?.()) ?? held.paths;
}
