/** Stops or kills a server, and those that operators have started on its data. A graceful stop seals the data. */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { abortable, withDeadline } from '../../linux/deadline.ts';
import { OK, type Outcome } from '../agent.ts';
import { keyOf } from '../base-agent.ts';
import { outcomeOf } from '../outcome.ts';
import { mountsOf } from '../prerequisites/survey.ts';
import type { ApplicationAgent } from '../programs/application/agent.ts';
import { untilReleased } from '../programs/readiness.ts';
import { WIND_UP_MS } from '../programs/start-progress.ts';
import type { ServiceAction } from './action.ts';
import type { CacheWarmer } from './cache-warmer.ts';
import { recordLoss, recordSavedUntilEnd } from './loss.ts';
import { detachedPathOf, type OutsideServers, TOOL_WAIT_MS } from './outside-servers.ts';
import type { Service } from './port.ts';
import type { ServiceMonitor } from './service-monitor.ts';
import type { Sites } from './sites.ts';
import { type StampOptions, sealData } from './stamp.ts';

/** A stop waits no longer for its clean-up and its seal. Without a seal, the next start only checks less. */
const AFTER_STOP_TIMEOUT_MS: Millis = 2_000;
/** A stop waits no longer to learn whether the server saves its writes. Without an answer, it leaves no seal. */
const BEFORE_STOP_TIMEOUT_MS: Millis = 2_000;
/** An operator's tool may cross a start or a stop again and again, as in a loop of a script. */
export const MOST_TRIES = 5;

type Parts = {
  readonly service: Service;
  readonly clock: Clock;
  readonly applications: ApplicationAgent;
  readonly outside: OutsideServers;
  readonly sites: Sites;
  readonly warmer: CacheWarmer;
  readonly monitor: ServiceMonitor;
};

export class Stopper {
  readonly #service: Service;
  readonly #clock: Clock;
  readonly #applications: ApplicationAgent;
  readonly #outside: OutsideServers;
  readonly #sites: Sites;
  readonly #warmer: CacheWarmer;
  readonly #monitor: ServiceMonitor;
  /** The resources whose last start has not succeeded. Such a server may not have opened its files yet. */
  readonly #unready = new Set<string>();

  constructor(parts: Parts) {
    this.#service = parts.service;
    this.#clock = parts.clock;
    this.#applications = parts.applications;
    this.#outside = parts.outside;
    this.#sites = parts.sites;
    this.#warmer = parts.warmer;
    this.#monitor = parts.monitor;
  }

  async stop(action: ServiceAction): Promise<Outcome> {
    this.#monitor.end(action);
    this.#warmer.end(action);
    this.#outside.endSearch(this.#sites.subjectOf(action));
    const stop = () => this.#applications.stop(...this.#sites.asApplication(action));
    const isOwnRunning = this.#applications.runs(action) && !this.#applications.runsForeign(action);
    // A tool that waits for this server's end starts another one, perhaps too late for the search below.
    const isToolWaiting = await this.#outside.isToolRunning(this.#sites.subjectOf(action));
    const wasSaving = isOwnRunning && (await this.#confirmSaving(action));
    if (!isOwnRunning) await this.#noteSavedUntilEnd(action);
    const own = isOwnRunning ? await stop() : null;
    if (own !== null && own.status !== 0) return own;
    // Also after the stop of its own server: a `pg_ctl restart` may have waited for just that.
    const foreign = await this.stopForeignServers(action);
    const stopped = foreign ?? own ?? (await stop());
    if (stopped.status !== 0) return stopped;
    // The operator may start another server, which would break the seal.
    const wasGraceful = stopped === own && wasSaving && !stopped.byForce && !isToolWaiting;
    action.progress?.({ withinMs: 2 * AFTER_STOP_TIMEOUT_MS });
    const { detail } = await withDeadline({
      clock: this.#clock,
      timeoutMs: AFTER_STOP_TIMEOUT_MS,
      outer: action.signal,
      work: (signal) => outcomeOf(() => this.#afterStop({ ...action, signal }, wasGraceful)),
      late: () => ({ ...OK, detail: 'the disk is slow' }),
    });
    if (detail === '') return stopped;
    const trouble = wasGraceful ? 'its data are not sealed' : 'its clean-up has failed';
    const details = [stopped.detail, `${trouble}: ${detail}`].filter((text) => text !== '');
    return { ...stopped, detail: details.join('; ') };
  }

  async kill(action: ServiceAction): Promise<Outcome> {
    this.#monitor.end(action);
    this.#warmer.end(action);
    const subject = this.#sites.subjectOf(action);
    this.#outside.endSearch(subject);
    const kill = () => this.#applications.kill(...this.#sites.asApplication(action));
    const killed = await kill();
    if (killed.status !== 0) return killed;
    await this.#outside.takeIn(subject);
    const detached = await detachedPathOf(subject.directory, mountsOf(action));
    if (detached !== null)
      await this.#outside.takeIn({ ...subject, directory: detached, isDetached: true });
    return await kill();
  }

  /** Stops gracefully what operators have started. Null: there was no such server. */
  async stopForeignServers(action: ServiceAction): Promise<Outcome | null> {
    const subject = this.#sites.subjectOf(action);
    let stopped: Outcome | null = null;
    for (let tries = 0; tries < MOST_TRIES && (stopped?.status ?? 0) === 0; tries += 1) {
      action.progress?.({ withinMs: TOOL_WAIT_MS + WIND_UP_MS });
      await this.#outside.takeInAfterTool(subject);
      if (!this.#applications.runsForeign(action)) break;
      await untilReleased(this.#clock, action);
      stopped = await this.#applications.stop(...this.#sites.asApplication(action));
    }
    return stopped;
  }

  /** A start has begun. */
  noteUnready(action: ServiceAction): void {
    this.#unready.add(keyOf(action));
  }

  /** The start has succeeded. */
  noteReady(action: ServiceAction): void {
    this.#unready.delete(keyOf(action));
  }

  /** The last chance to find a loss that the monitor has not seen yet. A seal would end such a finding. */
  async #confirmSaving(action: ServiceAction): Promise<boolean> {
    if (this.#service.saving === undefined) return true;
    return await this.#askBeforeStop(
      action,
      async (options) => (await recordLoss(options)).kind === 'safe',
    );
  }

  /** Otherwise the next start would have to suspect that a server which an operator has shut down was not saving. */
  async #noteSavedUntilEnd(action: ServiceAction): Promise<void> {
    const { saving } = this.#service;
    if (saving === undefined) return;
    await this.#askBeforeStop(action, async (options) => {
      const [application] = this.#sites.asApplication(action);
      const wasSaving = saving.savedUntilEnd(await this.#applications.outputOfEnded(application));
      if (wasSaving) await recordSavedUntilEnd(options);
      return wasSaving;
    });
  }

  /** False also if the server has never been ready, or if the answer is late. */
  async #askBeforeStop(
    action: ServiceAction,
    ask: (options: StampOptions) => Promise<boolean>,
  ): Promise<boolean> {
    if (this.#unready.has(keyOf(action))) return false;
    action.progress?.({ withinMs: BEFORE_STOP_TIMEOUT_MS + WIND_UP_MS });
    return await withDeadline({
      clock: this.#clock,
      timeoutMs: BEFORE_STOP_TIMEOUT_MS,
      outer: action.signal,
      work: async (signal) => {
        const setup = await this.#sites.setupOutsideStart({ ...action, signal });
        return await ask(this.#sites.stampOptions(action, setup));
      },
      late: () => false,
      // The server must stop even if its disk has failed.
    }).catch(() => false);
  }

  async #afterStop(action: ServiceAction, wasGraceful: boolean): Promise<Outcome> {
    if (this.#service.cleanUp)
      await abortable(this.#service.cleanUp(this.#sites.of(action)), action.signal);
    if (wasGraceful)
      await sealData(this.#sites.stampOptions(action, await this.#sites.setupOutsideStart(action)));
    return OK;
  }
}
