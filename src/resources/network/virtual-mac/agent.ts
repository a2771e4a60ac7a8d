/**
 * A MAC address that moves with its group, on a macvlan. It serves clients that ignore gratuitous ARP, and protocols
 * other than IP. The macvlan has mode `bridge`, so that two groups on one node can reach each other.
 *
 * The parent must not answer ARP for the macvlan's addresses. So the agent sets `arp_ignore` and `arp_announce` on it,
 * and leaves them set. When the device comes up, a few frames tell the switches its new port.
 *
 * A soft expiry changes nothing here, because the floating IPs on the device fall silent. Other protocols stop only
 * at the hard expiry, which removes the device.
 *
 * Reference: Linux Documentation/networking/ip-sysctl.rst; RFC 7042 §2.1.
 */
import { createHash } from 'node:crypto';
import type { Clock } from '../../../lib/clock.ts';
import type { Epoch, Millis } from '../../../lib/ids.ts';
import { announcePresence } from '../../../linux/network/announce.ts';
import {
  addMacvlan,
  deleteLink,
  findLink,
  link,
  loadMacvlanDriver,
  macText,
  setIpv4Option,
  setIpv6Option,
  setLinkUp,
} from '../../../linux/network/network.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { type ActionContext, OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent } from '../../base-agent.ts';
import { failed, notRunning, outcomeOf } from '../../outcome.ts';
import { misconfigured } from '../../parameters.ts';
import type { floatingIpSchema } from '../floating-ip/manifest.ts';
import { whenLinkIsBack } from '../link-grace.ts';
import type { routeSchema } from '../route/manifest.ts';
import { virtualMacSchema } from './manifest.ts';

type Place = Pick<ActionContext, 'clusterId' | 'uniqueName' | 'group'>;

/** Name of the macvlan of this virtual-mac resource: the same on every node, unique in the cluster. */
export function virtualMacDevice(resource: string, place: Place): string {
  return `hf${digest(resource, place).toString('hex', 0, 5)}`;
}

/**
 * The device of an address or a route: the one that it names, or that of its virtual MAC. `through` is up even
 * while the virtual MAC is down, so probes can use it.
 */
export function devicesOf(
  action: Omit<Action<typeof floatingIpSchema | typeof routeSchema>, 'signal'>,
) {
  const { device, on } = action.parameters;
  if (device !== undefined) return { device, through: device };
  const below = action.resources.find(({ name, type }) => name === on && type === 'virtual-mac');
  if (below === undefined) throw misconfigured(action, 'on', `no virtual-mac resource ${on}`);
  // The virtual MAC reports its own bad parameters. A teardown list must not fail on them.
  return {
    device: virtualMacDevice(below.name, action),
    through: String(below.parameters['parent']),
  };
}

/** `02:…`: locally administered, unicast. Another cluster of this name may be on the same network. */
export function derivedMac(resource: string, place: Place): string {
  const unique = { ...place, clusterId: place.uniqueName ?? place.clusterId };
  const bytes = Buffer.concat([Buffer.of(0x02), digest(resource, unique).subarray(5, 10)]);
  return macText(bytes);
}

/** Pauses between the frames that tell switches where the MAC address is now. */
const AGAIN_MS: readonly Millis[] = [20, 100];
/** A frame that is later than this is not sent: the machine may have been frozen past its lease. */
const LATE_MS: Millis = 25;

type MacAction = Action<typeof virtualMacSchema>;

export class VirtualMacAgent extends BaseAgent<typeof virtualMacSchema> {
  protected readonly schema = virtualMacSchema;
  readonly #clock: Clock;
  readonly #log: (line: string) => void;
  /** The epoch in which `prepare` last made each device. */
  readonly #made = new Map<string, Epoch>();
  /** Removals that are still running. */
  readonly #going = new Map<string, Promise<void>>();
  #hasLoadedDriver = false;

  constructor(options: { readonly clock: Clock; readonly log: (line: string) => void }) {
    super();
    this.#clock = options.clock;
    this.#log = options.log;
  }

  protected async onPreflight(action: MacAction): Promise<Outcome> {
    const parent = await link(action.parameters.parent);
    if (!parent.up || !parent.carrier) return failed('LINK_DOWN', parent.name);
    const own = await findLink(virtualMacDevice(action.name, action));
    if (own?.up === true) return failed('ADDRESS_DUPLICATE', `${own.name} is still up here`);
    // Otherwise the first failover after a boot waits for the driver.
    if (!this.#hasLoadedDriver) await loadMacvlanDriver();
    this.#hasLoadedDriver = true;
    return OK;
  }

  /** Makes the device and leaves it down. */
  protected override async onPrepare(action: MacAction): Promise<Outcome> {
    const { parent } = action.parameters;
    const name = virtualMacDevice(action.name, action);
    await this.#going.get(name);
    await addMacvlan({ name, parent, mac: macOf(action) });
    for (const device of [parent, name]) {
      setIpv4Option(device, 'arp_ignore', 1);
      setIpv4Option(device, 'arp_announce', 2);
    }
    // Answers may leave by the parent: a strict reverse path filter would drop the questions.
    setIpv4Option(name, 'rp_filter', 2);
    setIpv6Option(name, 'addr_gen_mode', 1);
    setIpv6Option(name, 'accept_ra', 0);
    this.#made.set(name, action.epoch);
    return OK;
  }

  protected async onStart(action: MacAction): Promise<Outcome> {
    const name = virtualMacDevice(action.name, action);
    const isMade = this.#made.get(name) === action.epoch;
    // If the device has gone since `prepare`, it is made again.
    if (isMade && (await this.#show(name, action)).status === 0) return OK;
    await this.onPrepare(action);
    return await this.#show(name, action);
  }

  /**
   * Sets the device down, and removes it in the background. The removal takes 14 to 35 ms, and the next owner must not
   * wait for it. If the daemon exits first, the device stays down.
   */
  protected async onStop(action: MacAction): Promise<Outcome> {
    const name = virtualMacDevice(action.name, action);
    this.#made.delete(name);
    const found = await findLink(name);
    if (found === null) return OK;
    await setLinkUp(found, false).catch(async (error: unknown) => {
      if ((await findLink(name)) !== null) throw error; // the guardian may have been faster
    });
    const going = deleteLink(name)
      .catch((error: unknown) => this.#log(`${name} stays, down: ${String(error)}`))
      .finally(() => this.#going.delete(name));
    this.#going.set(name, going);
    return OK;
  }

  protected override async onRepair(action: MacAction): Promise<Outcome> {
    const place = { clock: this.#clock, device: action.parameters.parent };
    return await whenLinkIsBack(action, place, async () => {
      const outcome = await this.onStart(action);
      return outcome.status === 0 ? await this.onMonitor(action) : outcome;
    });
  }

  protected async onMonitor(action: MacAction): Promise<Outcome> {
    const name = virtualMacDevice(action.name, action);
    const found = await findLink(name);
    if (found?.up !== true) return notRunning(`${name} is ${found === null ? 'absent' : 'down'}`);
    if (found.mac !== macOf(action)) {
      return failed('ADDRESS_DUPLICATE', `${name} has got ${found.mac}`);
    }
    return found.carrier ? OK : failed('LINK_DOWN', action.parameters.parent);
  }

  protected onTeardown(action: MacAction): readonly Teardown[] {
    return [{ kind: 'delete-link', device: virtualMacDevice(action.name, action) }];
  }

  #show(name: string, { signal }: MacAction): Promise<Outcome> {
    return outcomeOf(async () => {
      const found = await link(name);
      if (found.up) return OK;
      await setLinkUp(found, true);
      announcePresence(found);
      void this.#repeat(name, signal);
      return OK;
    });
  }

  /** Repeats the announcement. No packet filter guards these frames, so a late one is dropped. */
  async #repeat(name: string, signal: AbortSignal): Promise<void> {
    for (const afterMs of AGAIN_MS) {
      const dueMs = this.#clock.now() + afterMs;
      try {
        await this.#clock.after(afterMs, signal);
        const found = await findLink(name);
        if (found?.up !== true || this.#clock.now() > dueMs + LATE_MS) return;
        announcePresence(found);
      } catch {
        return; // Interrupted, or the device went in this moment: there is nothing to tell any more.
      }
    }
  }
}

function macOf(action: MacAction): string {
  return action.parameters.mac ?? derivedMac(action.name, action);
}

function digest(resource: string, { clusterId, group }: Place): Buffer {
  return createHash('sha256').update([clusterId, group, resource].join('\0')).digest();
}
