/** Starts a service's server, or adopts the server of an earlier daemon. `launcher.ts` has the steps of one launch. */
import type { Clock } from '../../lib/clock.ts';
import { abortable } from '../../linux/deadline.ts';
import { isWithin } from '../../linux/mounts.ts';
import type { Outcome } from '../agent.ts';
import { keyOf } from '../base-agent.ts';
import { misconfigured } from '../parameters.ts';
import type { ApplicationAgent, OwnLogic } from '../programs/application/agent.ts';
import { untilReleased } from '../programs/readiness.ts';
import { DEGRADED } from '../verdict.ts';
import { homesOf, isAdded, type ServiceAction } from './action.ts';
import type { CacheWarmer } from './cache-warmer.ts';
import { forgetStart } from './changed-settings.ts';
import { noteStartedServer } from './data-directory.ts';
import { Launcher } from './launcher.ts';
import type { Legs } from './legs.ts';
import type { NodeFitness } from './node-fitness.ts';
import type { OutsideServers } from './outside-servers.ts';
import { logLimitBytes } from './recovery.ts';
import type { ServiceMonitor } from './service-monitor.ts';
import { Setup } from './setup.ts';
import type { Sites } from './sites.ts';
import { MOST_TRIES, type Stopper } from './stopper.ts';

type Parts = {
  readonly clock: Clock;
  readonly applications: ApplicationAgent;
  readonly outside: OutsideServers;
  readonly sites: Sites;
  readonly warmer: CacheWarmer;
  readonly fitness: NodeFitness;
  readonly monitor: ServiceMonitor;
  readonly stopper: Stopper;
  readonly legs: Legs;
};

export class Starter {
  readonly #clock: Clock;
  readonly #applications: ApplicationAgent;
  readonly #outside: OutsideServers;
  readonly #sites: Sites;
  readonly #warmer: CacheWarmer;
  readonly #fitness: NodeFitness;
  readonly #monitor: ServiceMonitor;
  readonly #stopper: Stopper;
  readonly #legs: Legs;
  /** By resource: the floating addresses of the last server that has run under this daemon. */
  readonly #servedIps = new Map<string, readonly string[]>();

  constructor(parts: Parts) {
    this.#clock = parts.clock;
    this.#applications = parts.applications;
    this.#outside = parts.outside;
    this.#sites = parts.sites;
    this.#warmer = parts.warmer;
    this.#fitness = parts.fitness;
    this.#monitor = parts.monitor;
    this.#stopper = parts.stopper;
    this.#legs = parts.legs;
  }

  async start(action: ServiceAction): Promise<Outcome> {
    if (this.#sites.of(action).ips.length === 0)
      throw misconfigured(action, 'needs', 'no floating-ip');
    // A file may name a volume that another file defines.
    if (!homesOf(action).some((point) => isWithin(action.parameters.directory, point)))
      throw misconfigured(action, 'directory', 'it would not move with the group');
    const { fit, prefix } = await abortable(this.#fitness.lookForStart(action), action.signal);
    if (fit.status !== 0) return fit;
    // A package may be upgraded during a long start.
    const site = this.#sites.of(action);
    const optionsOf = (setup: Setup, signal: AbortSignal) => ({
      ...this.#monitor.dataOptions({ ...action, signal }, setup),
      site,
    });
    const subject = this.#sites.subjectOf(action);
    this.#outside.endSearch(subject);
    this.#monitor.forget(site);
    await forgetStart(site);
    this.#stopper.noteUnready(action);
    const addedIps = this.unservedIps(action).filter((ip) => isAdded(action, ip));
    const launcher = new Launcher({
      optionsOf,
      prefix,
      logLimitBytes: logLimitBytes(action),
      addedIps,
      replica: this.#legs.of(action),
    });
    const outcome = await this.#startOwnServer(action, launcher);
    if (outcome.status !== 0 && !DEGRADED.has(outcome.status)) return outcome;
    this.#stopper.noteReady(action);
    this.#servedIps.set(keyOf(action), site.ips);
    await noteStartedServer(optionsOf(new Setup(null, action.signal, prefix), action.signal));
    if (outcome.status === 0) this.#outside.beginSearch(subject);
    this.#warmer.begin(action, prefix);
    return outcome;
  }

  async adopt(action: ServiceAction, note: unknown): Promise<Outcome> {
    this.#servedIps.set(keyOf(action), this.#sites.of(action).ips);
    const outcome = await this.#applications.adopt(...this.#sites.asApplication(action), note);
    if (outcome.status === 0 || outcome.code === 'APPLICATION_EXITED')
      this.#outside.beginSearch(this.#sites.subjectOf(action));
    return outcome;
  }

  unservedIps(action: ServiceAction): readonly string[] {
    const served = this.#servedIps.get(keyOf(action)) ?? [];
    return this.#sites.of(action).ips.filter((ip) => !served.includes(ip));
  }

  /**
   * A start says nothing about this node if an operator's tool has crossed it, if its standby has just died, or if it
   * may have failed only at a local address. So it is repeated.
   */
  async #startOwnServer(action: ServiceAction, launcher: Launcher): Promise<Outcome> {
    const subject = this.#sites.subjectOf(action);
    const [definition, context] = this.#sites.asApplication(action);
    // A server that fails to start removes its PID file too, so only the status counts.
    const isGracefulExit: OwnLogic['isGracefulExit'] = async ({ status }) => status === 0;
    const starting = {
      ...context,
      setUp: launcher.setUp,
      inherit: launcher.inherit,
      isGracefulExit,
    };
    // No other server can run on data whose lock the standby holds.
    if (this.#legs.of(action)?.leg.look().kind !== 'standby')
      await this.#outside.takeInBeforeStart(subject);
    let isCrossed = this.#applications.runsForeign(action);
    for (let tries = 1; ; tries += 1) {
      if (isCrossed) {
        await untilReleased(this.#clock, action);
        await this.#stopper.stopForeignServers(action);
      }
      const outcome = await this.#applications.start(definition, starting);
      if (outcome.status === 0) return await launcher.confirm(outcome);
      if (tries === MOST_TRIES) return outcome;
      isCrossed = (await this.#outside.takeIn(subject)) || outcome.code === 'APPLICATION_STOPPED';
      const mayHelp = isCrossed || launcher.hasLostStandby(outcome);
      if (!mayHelp && !launcher.giveUpAddresses(outcome)) return outcome;
    }
  }
}
