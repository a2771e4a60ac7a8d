/**
 * An IP address that moves with its group.
 *
 * The order matters. The agent guards the address in the packet filter before it adds it, so the address begins
 * silent. The guardian opens the filter when it acknowledges a lease. `start` and `resume` wait for that, and then
 * announce. `stop` and `suspend` block the address and also remove it, because a firewall reload can flush the
 * filter. Sockets outlive the removal, but the kernel drops the routes that depend on the address.
 *
 * The agent refuses a new address that another machine has (`cluster/new-addresses.ts`). Once the address has served,
 * it only reports a duplicate, and defends the address with a new announcement (RFC 5227 §2.4).
 *
 * A `routed` address has the same guard, but no frame ever names it: no announcement and no probe. A network that
 * routes an address may answer ARP for it, so an answer would prove nothing.
 *
 * Reference: RFC 5227, RFC 4861 §7.2.6; VRRP, RFC 9568.
 */

import { HoldfastError } from '../../../lib/error.ts';
import type { Epoch, Millis } from '../../../lib/ids.ts';
import { abortable } from '../../../linux/deadline.ts';
import { KeyedMutex } from '../../../linux/keyed-mutex.ts';
import { parseAddress } from '../../../linux/network/address.ts';
import { probeDuplicate, probeMachine, probeNeighbour } from '../../../linux/network/announce.ts';
import { watchLinks } from '../../../linux/network/link-events.ts';
import {
  addAddress,
  addressOn,
  addressState,
  deleteAddress,
  deviceFor,
  deviceWith,
  findLink,
  hasAddress,
  link,
} from '../../../linux/network/network.ts';
import { defaultDevice, isLocal } from '../../../linux/network/routes.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { type Action, BaseAgent, type Changed, keyOf } from '../../base-agent.ts';
import type { AgentTools } from '../../manifest.ts';
import { failed, notRunning, outcomeOf } from '../../outcome.ts';
import type { Prerequisites } from '../../prerequisites/prerequisites.ts';
import { whenLinkIsBack } from '../link-grace.ts';
import { devicesOf } from '../virtual-mac/agent.ts';
import { Announcer } from './announcer.ts';
import { DuplicateCheck } from './duplicate-check.ts';
import { floatingIpSchema } from './manifest.ts';
import { LIFETIME_S, Renewer } from './renewer.ts';

export type FloatingIpOptions = Pick<AgentTools, 'clock' | 'filter' | 'log'> & {
  /** Missing: the monitor does not look at the firewall. */
  readonly prerequisites?: Pick<Prerequisites, 'ofOwner'>;
  /** The interval of the duplicate probe while the address is served. */
  readonly aloneEveryMs?: Millis;
};

type Running = {
  renewer: Renewer | null;
  announcer: Announcer | null;
  /** From the last start. A monitor's context does not have it. */
  isLeaseChecked: () => boolean;
  /** The MAC address of another host that claims the address while this node serves it. */
  intruder: string | null;
  /** `prepare` has installed the rules, and no `suspend` has followed. That saves `start` 20 ms on a slow machine. */
  guarded: boolean;
  /** The removal that `suspend` has begun. It never rejects. */
  leaving: Promise<void> | null;
};

const PROBE_TIMEOUT_MS: Millis = 500;
/** The first and the longest pause in the wait for the guardian to open the filter. */
const LOOK_AFTER_MS: Millis = 2;
const LOOK_EVERY_MS: Millis = 50;
const ALONE_EVERY_MS: Millis = 10_000;

type AddressAction = Action<typeof floatingIpSchema>;
type Place = Readonly<Record<'address' | 'device' | 'through', string>>;

export class FloatingIpAgent extends BaseAgent<typeof floatingIpSchema> {
  protected readonly schema = floatingIpSchema;
  readonly #options: FloatingIpOptions;
  readonly #running = new Map<string, Running>();
  /** The addresses that this process has ever prepared or started. A late start could still add one of them. */
  readonly #handled = new Set<string>();
  /** The devices that were found for addresses that name none. */
  readonly #found = new Map<string, string>();
  /** Each probe reads all ARP frames of its device. So the served addresses of a device take turns. */
  readonly #probes = new KeyedMutex();
  readonly #duplicates: DuplicateCheck;
  /** The epoch in which each new address was found free. A repair or a restart in that epoch does not probe again. */
  readonly #foundFree = new Map<string, Epoch>();

  constructor(options: FloatingIpOptions) {
    super();
    this.#options = options;
    this.#duplicates = new DuplicateCheck(options.clock);
  }

  protected async onPreflight(action: AddressAction): Promise<Outcome> {
    const { address, device, through } = await this.#placeOf(action);
    // This comes first, because `through` is then the device that has the address, and not the right one.
    if (action.parameters.routed && (await isLocal(address))) {
      return failed('ADDRESS_PRECONFIGURED', `this node accepts packets for ${address}`);
    }
    const found = await link(through);
    if (!found.up || !found.carrier) return failed('LINK_DOWN', through);
    if ((await this.#options.filter.layout()) === 'bridge' && found.kind !== 'bridge') {
      return failed('ADDRESS_UNGUARDED', `${through} is not a bridge`);
    }
    if ((await addressState(device, address)) !== 'absent') {
      return failed('ADDRESS_DUPLICATE', `${address} is still on ${device} of this node`);
    }
    // A node does not answer its own probe, and the guard of the address would block it on every device.
    if (action.newAddresses?.includes(action.name) && (await hasAddress(address))) {
      return failed('ADDRESS_DUPLICATE', `${address} is on another device of this node`);
    }
    const { gateway } = action.parameters;
    if (gateway === undefined) return OK;
    const { clock } = this.#options;
    const asking = { clock, timeoutMs: PROBE_TIMEOUT_MS, signal: action.signal };
    const heard = await probeDuplicate(through, gateway, asking);
    return heard === null ? failed('GATEWAY_SILENT', `${gateway} through ${through}`) : OK;
  }

  readonly isAnswered: NonNullable<ResourceAgent['isAnswered']> = async (
    definition,
    context,
    timeoutMs,
  ) => {
    const action = this.action(definition, context);
    if (action.parameters.routed) return false;
    const { address, through } = await this.#placeOf(action);
    return await probeMachine(through, address, { ...this.#options, timeoutMs });
  };

  announceAgain(): void {
    for (const { announcer } of this.#running.values()) announcer?.announceAgain();
  }

  readonly clientPlace: NonNullable<ResourceAgent['clientPlace']> = async (definition, context) => {
    const action = this.action(definition, context);
    if (action.parameters.routed) return null;
    const { address, device, through } = await this.#placeOf(action);
    return { device: through, address, ...(device !== through && { virtualDevice: device }) };
  };

  readonly checkPresent = this.verb(async ({ parameters }) => {
    if (parameters.device !== undefined) await link(parameters.device);
    else if (parameters.on === undefined) await findDevice(parameters);
    return OK;
  });

  readonly checkUnused = this.verb(async (action) => {
    const { address, 'duplicate-check': isWanted = true, routed } = action.parameters;
    if (!isWanted) return OK;
    // A node does not answer its own probe.
    if (await hasAddress(address))
      return failed('ADDRESS_TAKEN', `this node already has ${address}`);
    return routed ? OK : await this.#askNetwork(action);
  });

  /** On a virtual MAC that is still down it also adds the address: no frame passes, but a program can bind to it. */
  protected override async onPrepare(action: AddressAction): Promise<Outcome> {
    const { address, device, through } = await this.#placeOf(action);
    await this.#options.filter.guard([address]);
    this.#stateOf(action).guarded = true;
    const silent = device !== through && (await findLink(device))?.up === false;
    if (silent && parseAddress(address).family === 4 && !this.#needsCheck(action)) {
      await addAddress(device, address, LIFETIME_S);
    }
    return OK;
  }

  protected async onStart(action: AddressAction): Promise<Outcome> {
    const { filter } = this.#options;
    if (this.#needsCheck(action)) {
      const checked = await this.#checkIsFree(action);
      if (checked.status !== 0) return checked;
    }
    const { address, device } = await this.#placeOf(action);
    const running = this.#stateOf(action);
    await running.leaving;
    if (!running.guarded) await filter.guard([address]);
    const isRouted = action.parameters.routed === true;
    const through = await addAddress(device, address, LIFETIME_S, { isRouted });
    const untilMs = await this.#waitUntilLive(action);
    running.isLeaseChecked = action.isLeaseChecked ?? (() => true);
    if (running.renewer === null) this.#beginUpkeep(action, device);
    running.announcer?.announce(through, untilMs);
    return OK;
  }

  #beginUpkeep(action: AddressAction, device: string): void {
    const running = this.#stateOf(action);
    const options = { ...this.#options, device, address: action.parameters.address };
    const renewer = new Renewer({ ...options, isRouted: action.parameters.routed === true });
    running.renewer = renewer;
    renewer.start();
    if (action.parameters.routed) return;
    running.announcer = new Announcer({
      ...options,
      isLeaseChecked: () => running.isLeaseChecked(),
      restoreRoute: () => renewer.renew(),
    });
    running.announcer.start();
  }

  protected async onStop(action: AddressAction): Promise<Outcome> {
    const { filter } = this.#options;
    const { address } = action.parameters;
    // A new daemon finds what the guardian has removed. Its first use of the packet filter may take seconds.
    if (!this.#handled.has(address) && !(await hasAddress(address))) return OK;
    const known = this.#knownPlace(action);
    const silenced = this.#forget(action);
    const [blocked] = await Promise.allSettled([filter.block([address]), silenced]);
    await silenced;
    const device = known?.device ?? (await deviceFor(address));
    if (device !== null) await deleteAddress(device, address);
    // An address that is gone answers no client, so a packet filter that refuses need not reset the machine.
    if (blocked.status === 'rejected' && (await hasAddress(address))) throw blocked.reason;
    return OK;
  }

  /**
   * It waits for the removal only if the packet filter refuses. The kernel's network lock can be busy, and a late
   * answer costs the grace.
   */
  protected override async onSuspend(action: AddressAction): Promise<Outcome> {
    const { filter, log } = this.#options;
    const { address, device } = await this.#placeOf(action);
    const running = this.#stateOf(action);
    running.leaving = endUpkeep(running)
      .then(() => deleteAddress(device, address))
      .catch((error: unknown) => log(`${address} stays on ${device}: ${String(error)}`));
    running.guarded = false;
    try {
      await filter.suspend([address]);
    } catch (error) {
      // A failed suspension kills the group, and an address that is gone answers no client.
      await running.leaving;
      if (await hasAddress(address)) throw error;
      log(`${address} is removed, but not blocked: ${String(error)}`);
    }
    return OK;
  }

  protected override onResume(action: AddressAction): Promise<Outcome> {
    return this.onStart(action);
  }

  protected override async onRepair(action: AddressAction): Promise<Outcome> {
    const { address, device } = await this.#placeOf(action);
    return await whenLinkIsBack(action, { clock: this.#options.clock, device }, async () => {
      if ((await addressState(device, address)) === 'ahead') await deleteAddress(device, address);
      return await this.onStart(action);
    });
  }

  protected async onMonitor(action: AddressAction): Promise<Outcome> {
    const outcome = await look(await this.#placeOf(action));
    if (outcome.status !== 0) return outcome;
    const intruder = this.#running.get(keyOf(action))?.intruder ?? null;
    if (intruder !== null) {
      const detail = `${intruder} has ${action.parameters.address} too`;
      return { status: 190, code: 'ADDRESS_DUPLICATE', detail };
    }
    const gateway = await this.#askGateway(action);
    const { lacks = [] } = this.#options.prerequisites?.ofOwner(action) ?? {};
    const lack = lacks.find(({ resource }) => resource === action.name);
    if (gateway.status !== 0 || lack === undefined) return gateway;
    return { status: 190, code: lack.code, detail: lack.detail };
  }

  protected override onWatch(action: AddressAction, changed: Changed): void {
    const { clock, aloneEveryMs = ALONE_EVERY_MS } = this.#options;
    let last: number = OK.status;
    let askedMs = clock.now();
    watchLinks(action.signal, async () => {
      const outcome = await outcomeOf(async () => look(await this.#placeOf(action)));
      if (action.signal.aborted) return;
      if (outcome.status !== last) changed(outcome);
      last = outcome.status;
      if (action.parameters.routed) return;
      if (outcome.status !== 0 || clock.now() - askedMs <= aloneEveryMs) return;
      askedMs = Infinity;
      void this.#probes.run(this.#knownPlace(action)?.through ?? '', async () => {
        askedMs = clock.now();
        if (!action.signal.aborted) await this.#defend(action);
      });
    });
  }

  protected onTeardown(action: AddressAction): readonly Teardown[] {
    const { address } = action.parameters;
    const { device } = this.#knownPlace(action) ?? {};
    return [
      { kind: 'block-address', group: action.group, address },
      ...(device === undefined ? [] : [{ kind: 'delete-address', device, address } as const]),
    ];
  }

  #needsCheck({ name, epoch, parameters, newAddresses = [] }: AddressAction): boolean {
    if (parameters.routed || parameters['duplicate-check'] === false) return false;
    return newAddresses.includes(name) && this.#foundFree.get(parameters.address) !== epoch;
  }

  async #checkIsFree(action: AddressAction): Promise<Outcome> {
    const outcome = await this.#askNetwork(action);
    if (outcome.status === 0) this.#foundFree.set(action.parameters.address, action.epoch);
    return outcome;
  }

  async #askNetwork(action: AddressAction): Promise<Outcome> {
    const { address, through } = await this.#placeOf(action);
    // An address from the network of another device would cut this node off from its holder, such as the storage.
    const probes = [
      this.#duplicates.holderOf(through, address),
      this.#duplicates.holderInNetworkOf(address, through),
    ];
    const holder = (await abortable(Promise.all(probes), action.signal)).find(Boolean);
    return holder ? failed('ADDRESS_TAKEN', `${holder} already has ${address}`) : OK;
  }

  /** Unless the address is routed, the probe names it as its sender, and the gateway takes that for an announcement. */
  async #askGateway(action: AddressAction): Promise<Outcome> {
    const { gateway } = action.parameters;
    const { address, device } = await this.#placeOf(action);
    const { clock } = this.#options;
    if (gateway === undefined || !(await this.#maySend(action))) return OK;
    const timeoutMs = Math.min(PROBE_TIMEOUT_MS, action.monitorTimeoutMs / 2);
    const names = { own: address, neighbour: gateway };
    const asking = { clock, timeoutMs, signal: action.signal };
    const heard = action.parameters.routed
      ? await probeDuplicate(device, gateway, asking)
      : await probeNeighbour(device, names, asking);
    if (heard !== null) return OK;
    const outcome = failed('GATEWAY_SILENT', `${gateway} through ${device}`);
    const moves = action.parameters['gateway-loss'] === 'move';
    return moves ? outcome : { ...outcome, status: 190 };
  }

  /** Probes for a duplicate, and announces the address again if there is one. */
  async #defend(action: AddressAction): Promise<void> {
    const { clock, filter, log } = this.#options;
    const { signal } = action;
    try {
      const { address, device } = await this.#placeOf(action);
      const running = this.#stateOf(action);
      if (!(await this.#maySend(action))) return;
      const asking = { clock, timeoutMs: PROBE_TIMEOUT_MS, signal };
      const intruder = await probeDuplicate(device, address, asking);
      if (intruder !== null) {
        if (running.intruder === null) log(`${intruder} has ${address} too`);
        const through = await link(device);
        const untilMs = await filter.liveUntilMs(address);
        running.announcer?.announce(through, untilMs);
      }
      running.intruder = intruder;
    } catch (error) {
      // `onWatch` reports a missing device.
      if (!signal.aborted) log(`duplicate probe: ${String(error)}`);
    }
  }

  /** Whether a frame that bypasses the packet filter may name the address, or its virtual MAC. */
  async #maySend(action: AddressAction): Promise<boolean> {
    const isLive = await this.#options.filter.isLive(action.parameters.address);
    return isLive && (this.#running.get(keyOf(action))?.isLeaseChecked() ?? true);
  }

  /** Returns until when the address is live. */
  async #waitUntilLive(action: AddressAction): Promise<Millis> {
    const { clock, filter } = this.#options;
    const { address } = action.parameters;
    const untilMs = clock.now() + action.startTimeoutMs * 0.8;
    for (let pauseMs = LOOK_AFTER_MS; ; pauseMs = Math.min(2 * pauseMs, LOOK_EVERY_MS)) {
      const liveUntilMs = await filter.liveUntilMs(address);
      if (clock.now() < liveUntilMs) return liveUntilMs;
      if (clock.now() > untilMs) throw new HoldfastError('ADDRESS_NOT_LIVE', { address });
      await clock.after(pauseMs, action.signal);
    }
  }

  /** An address keeps its device while it runs, even if the node loses its own address there. */
  async #placeOf(action: Omit<AddressAction, 'signal'>): Promise<Place> {
    const { address, device, on } = action.parameters;
    const known = this.#knownPlace(action);
    const isFixed = (device ?? on) !== undefined || this.#running.has(keyOf(action));
    if (known !== null && isFixed) return known;
    const found = await findDevice(action.parameters);
    this.#found.set(address, found);
    return { address, device: found, through: found };
  }

  #knownPlace(action: Omit<AddressAction, 'signal'>): Place | null {
    const { address, device, on } = action.parameters;
    if ((device ?? on) !== undefined) return { address, ...devicesOf(action) };
    const found = this.#found.get(address);
    return found === undefined ? null : { address, device: found, through: found };
  }

  #stateOf(action: AddressAction): Running {
    this.#handled.add(action.parameters.address);
    const fresh = {
      renewer: null,
      announcer: null,
      intruder: null,
      leaving: null,
      guarded: false,
      isLeaseChecked: () => false,
    };
    return this.#running.getOrInsertComputed(keyOf(action), () => fresh);
  }

  async #forget(action: AddressAction): Promise<void> {
    const key = keyOf(action);
    const state = this.#running.get(key);
    this.#running.delete(key);
    if (state !== undefined) await endUpkeep(state);
  }
}

/** Resolves when no renewal and no earlier removal is under way. */
async function endUpkeep(running: Running): Promise<void> {
  const { renewer, announcer, leaving } = running;
  running.renewer = null;
  running.announcer = null;
  announcer?.stop();
  await Promise.all([renewer?.stop(), leaving]);
}

async function look({ address, device, through }: Place): Promise<Outcome> {
  const { state, link: found } = await addressOn(device, address);
  if (state === 'absent') return notRunning(`${address} is not on ${device}`);
  if (state === 'ahead') return notRunning(`${address} comes before the node's own address`);
  if (state === 'duplicate') return failed('ADDRESS_DUPLICATE', `${address} on ${device}`);
  // The address is prepared, but not reachable yet.
  if (device !== through && found?.up !== true) return notRunning(`${device} is down`);
  return found?.up === true && found.carrier ? OK : failed('LINK_DOWN', device);
}

/** @throws HoldfastError DEVICE_NOT_FOUND */
async function findDevice({ address, routed }: AddressAction['parameters']): Promise<string> {
  const found = routed
    ? ((await deviceWith(address)) ?? (await defaultDevice(parseAddress(address).family)))
    : await deviceFor(address);
  if (found !== null) return found;
  const detail = routed
    ? `no default route leads through a single device; give ${address} a \`device\`, such as lo`
    : `no device has an address in the network of ${address}; correct it, or add \`device\``;
  throw new HoldfastError('DEVICE_NOT_FOUND', { detail });
}
