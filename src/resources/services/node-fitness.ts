/** Judges whether this node has the programs, the accounts and the sort order that a service and its data need. */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { OK, type Outcome } from '../agent.ts';
import { keyOf } from '../base-agent.ts';
import { candidateOf, recordOf, type ServiceAction } from './action.ts';
import { judgeOwners } from './file-owners.ts';
import { judgeFit, judgePrograms } from './installation.ts';
import type { Installations } from './installations.ts';
import type { Service } from './port.ts';
import type { Sites } from './sites.ts';

/** `prefix` switches to the service's user. */
type NodeLook = {
  readonly fit: Outcome;
  readonly prefix: readonly string[];
  readonly atMs: Millis;
};

/** For this long, a start relies on the programs and the account that its `prepare` has found. */
const LOOK_COUNTS_MS: Millis = 2_000;

type Parts = {
  readonly service: Service;
  readonly clock: Clock;
  readonly installations: Installations;
  readonly sites: Sites;
};

export class NodeFitness {
  readonly #service: Service;
  readonly #clock: Clock;
  readonly #installations: Installations;
  readonly #sites: Sites;
  /** By resource: the look at this node that `prepare` has begun for the next start. */
  readonly #looksAhead = new Map<string, Promise<NodeLook>>();

  constructor(parts: Parts) {
    this.#service = parts.service;
    this.#clock = parts.clock;
    this.#installations = parts.installations;
    this.#sites = parts.sites;
  }

  /** For a node that may become the owner. */
  async judgeStandby(action: ServiceAction): Promise<Outcome> {
    if ((await this.#installations.of(action.parameters).get()) === null) return OK;
    const fit = await this.#judgeNode(action);
    if (fit.status !== 0) return fit;
    const sorting = await this.#installations.judgeSorting(
      this.#sites.of(action),
      candidateOf(action),
    );
    if (sorting.status !== 0) return sorting;
    const needs = recordOf(action)?.needs ?? [];
    const lack = await this.#installations.judgeNeeds(this.#sites.of(action), needs);
    return lack.code === null ? fit : { ...lack, status: 0 };
  }

  /** What needs no disk runs beside the fence and the mount. */
  lookAhead(action: ServiceAction): void {
    const look = this.#lookAtNode(action);
    // The start looks again, and reports the error.
    look.catch(() => {});
    this.#looksAhead.set(keyOf(action), look);
  }

  /** The fence may have taken long. So only a recent look counts, and only if it has found nothing. */
  async lookForStart(action: ServiceAction): Promise<NodeLook> {
    const ahead = await this.#looksAhead.get(keyOf(action))?.catch(() => undefined);
    this.#looksAhead.delete(keyOf(action));
    const counts = ahead?.fit.status === 0 && this.#clock.now() - ahead.atMs < LOOK_COUNTS_MS;
    return counts ? ahead : await this.#lookAtNode(action);
  }

  async judge(action: ServiceAction): Promise<Outcome> {
    const site = this.#sites.of(action);
    const installation = this.#installations.of(action.parameters);
    const programs =
      installation.known?.problem ?? (await judgePrograms(this.#service, site, action.parameters));
    const fit = programs.status === 0 ? judgeFit(this.#service, site, recordOf(action)) : programs;
    // The operator may install the package at any moment, and must not wait for the next reading.
    if (programs.status !== 0 || fit.code === 'USER_UNKNOWN') installation.expire();
    return fit;
  }

  async #lookAtNode(action: ServiceAction): Promise<NodeLook> {
    await this.#installations.of(action.parameters).renew();
    const fit = await this.#judgeNode(action);
    const prefix = fit.status === 0 ? await this.#sites.lookUpUser(action) : [];
    return { fit, prefix, atMs: this.#clock.now() };
  }

  /** For a node on which the server does not run yet. Where it runs, the record follows the owners of the files. */
  async #judgeNode(action: ServiceAction): Promise<Outcome> {
    const fit = await this.judge(action);
    if (fit.status !== 0) return fit;
    return await judgeOwners(recordOf(action)?.fileOwners ?? [], this.#service);
  }
}
