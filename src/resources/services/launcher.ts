/** The steps around the launch of a server: the checks of its data, and the places of its local clients. */

import type { ExpectedData } from '../../cluster/service-data.ts';
import type { Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import type { OwnLogic } from '../programs/application/agent.ts';
import { type DataOptions, prepareData } from './data-directory.ts';
import type { LegPlace, OpenLeg } from './legs.ts';
import { freeAddresses, linkSockets } from './local-clients.ts';
import { refuseOpenAt } from './opening.ts';
import type { LocalAccess, Site } from './port.ts';
import { Setup } from './setup.ts';

export type LauncherOptions = {
  readonly optionsOf: (setup: Setup, signal: AbortSignal) => DataOptions;
  /** The arguments that switch to the service's user. */
  readonly prefix: readonly string[];
  readonly logLimitBytes: number;
  /** The floating addresses that an edit has added since the last server. */
  readonly addedIps: readonly string[];
  /** Null: the data are not replicated. */
  readonly replica: OpenLeg | null;
};

/** What the last launch has done for local clients. */
type LocalPlaces = {
  readonly access: LocalAccess;
  readonly site: Site;
  readonly addresses: readonly string[];
  readonly linked: Promise<unknown>;
};

export class Launcher {
  readonly #options: LauncherOptions;
  #local: LocalPlaces | null = null;
  #addsAddresses = true;
  /** Set if the last `setUp` has found a standby to promote. */
  #standby: LegPlace | null = null;
  /** What the first try has expected. No server has served since, so `holdfast data accept` covers all tries. */
  #origin: ExpectedData['kind'] | undefined;

  constructor(options: LauncherOptions) {
    this.#options = options;
  }

  readonly setUp: NonNullable<OwnLogic['setUp']> = async (command, signal) => {
    const { optionsOf, prefix, logLimitBytes, addedIps } = this.#options;
    const options = optionsOf(new Setup(command, signal, prefix), signal);
    const { service, site, setup } = options;
    const access = service.localAccess;
    this.#local = null;
    const leg = await this.#findLeg(signal);
    if (this.#standby !== null && options.expected.kind === 'recorded')
      return await this.#setUpPromotion(options, signal);
    // A node that is known to sort differently must not use up a `holdfast data accept`.
    if (options.expected.kind !== 'recorded') await service.sortGuard?.checkStart(options);
    this.#origin ??= options.expected.kind;
    const [more, wanted, settleSorting] = await prepareData(options, this.#origin, () =>
      Promise.all([
        service.launchOptions?.(site, setup, logLimitBytes) ?? [],
        access?.wanted(site, setup),
        service.sortGuard?.checkStart(options),
      ]),
    );
    if (this.#origin === 'recorded') await refuseOpenAt(addedIps, options);
    await settleSorting?.(more);
    const ofLeg = leg === null ? [] : await this.#takeLeg({ ...leg, setup }, signal);
    if (access === undefined || wanted === undefined) return more;
    const addsAddresses = this.#addsAddresses && this.#standby === null;
    const addresses = addsAddresses ? await freeAddresses(wanted, site) : [];
    // Remote clients wait, so this runs beside the launch. The monitor repeats it, and reports what fails.
    const linking = linkSockets({ access, site, setup: new Setup(null, signal, prefix) }, wanted);
    this.#local = { access, site, addresses, linked: linking.catch(() => null) };
    const hosts = new Set([...site.ips, ...addresses, ...(leg?.ownHosts ?? [])]);
    return [
      ...more,
      ...ofLeg,
      ...(hosts.size > site.ips.length ? access.listenOn([...hosts]) : []),
    ];
  };

  readonly inherit: NonNullable<OwnLogic['inherit']> = async (run, signal) => {
    if (this.#standby === null) return false;
    // A promotion is no crash recovery, whatever has happened to the old primary.
    run.followsCrash = false;
    await this.#options.replica?.leg.promote(this.#standby, run, signal);
    return true;
  };

  /** Takes the outcome of a start that has succeeded. The next resource may connect to the usual socket at once. */
  async confirm(started: Outcome): Promise<Outcome> {
    if (this.#local === null) return started;
    const { access, site, addresses, linked } = this.#local;
    await linked;
    if (addresses.length === 0 || ((await access.hasFirstAddress?.(site)) ?? true)) return started;
    return failed('APPLICATION_NOT_ANSWERING', `it could not listen on ${site.endpoints[0]}`);
  }

  /**
   * Takes the outcome of a start that has failed, and says whether it is worth another try without the local addresses.
   * Another server may have taken one at the same moment, or may hold a second port of this server there.
   */
  giveUpAddresses({ code }: Outcome): boolean {
    if (code !== 'APPLICATION_EXITED' || !this.#local?.addresses.length) return false;
    this.#addsAddresses = false;
    return true;
  }

  /** Whether the standby has ended during its promotion. Another try then launches a server on its data. */
  hasLostStandby({ code }: Outcome): boolean {
    return (
      this.#standby !== null && (code === 'APPLICATION_EXITED' || code === 'REPLICA_STEP_FAILED')
    );
  }

  async #findLeg(signal: AbortSignal): Promise<LegPlace | null> {
    const { replica } = this.#options;
    if (replica === null) return null;
    const place = await replica.locate(signal);
    this.#standby = (await replica.leg.isPromotable(place)) ? place : null;
    return place;
  }

  /**
   * The standby runs on the very data that the old owner has served, and has passed the checks of a launch. Only this
   * node's collations can still be a reason to refuse it. The first monitor repeats the rest.
   */
  async #setUpPromotion(options: DataOptions, signal: AbortSignal): Promise<readonly string[]> {
    const { service, site, setup } = options;
    const settleSorting = await service.sortGuard?.checkStart(options);
    await settleSorting?.([]);
    await this.#options.replica?.host.take(signal);
    const access = service.localAccess;
    if (access === undefined) return [];
    const owner = { access, site, setup: new Setup(null, signal, setup.prefix) };
    const linking = access.wanted(site, setup).then((wanted) => linkSockets(owner, wanted));
    this.#local = { access, site, addresses: [], linked: linking.catch(() => null) };
    return [];
  }

  /** This makes the other leg stale, so it follows all checks that could refuse the start. */
  async #takeLeg(place: LegPlace, signal: AbortSignal): Promise<readonly string[]> {
    const { replica } = this.#options;
    if (this.#standby === null) return (await replica?.leg.prepareLaunch(place, signal)) ?? [];
    await replica?.host.take(signal);
    return [];
  }
}
