/** Monitors a running server: first its probe, then its data and the time that its recovery would take. */
import { DEFAULT_MAX_LAG_MS, isReadReplica } from '../../cluster/read-replica.ts';
import type { Clock } from '../../lib/clock.ts';
import { OK, type Outcome } from '../agent.ts';
import { keyOf } from '../base-agent.ts';
import { FROZEN, outcomeOf } from '../outcome.ts';
import type { ApplicationAgent } from '../programs/application/agent.ts';
import { DEGRADED } from '../verdict.ts';
import type { ServiceAction } from './action.ts';
import { AuditPace } from './audit-pace.ts';
import { Audits } from './audits.ts';
import { type DataOptions, withdrawRepairedFinding } from './data-directory.ts';
import type { Installations } from './installations.ts';
import { NodeChecks } from './node-checks.ts';
import type { NodeFitness } from './node-fitness.ts';
import { lockedOut, type Notice, Notices } from './notices.ts';
import type { Service, Site } from './port.ts';
import { recoveryMs } from './recovery.ts';
import type { Setup } from './setup.ts';
import { judgeShutdown } from './shutdown.ts';
import type { Sites } from './sites.ts';
import { StreamWatch } from './stream-watch.ts';

/** The monitor waits for the check of the data until this share of its timeout is over. */
const MONITOR_SHARE = 0.8;

type Parts = {
  readonly service: Service;
  readonly clock: Clock;
  readonly applications: ApplicationAgent;
  readonly installations: Installations;
  readonly sites: Sites;
  readonly fitness: NodeFitness;
};

/** The first complaint, with the text of the second. */
function together(first: Outcome, second: Outcome): Outcome {
  if (second.status === 0) return first;
  return first.status === 0
    ? second
    : { ...first, detail: `${first.detail}; also: ${second.detail}` };
}

export class ServiceMonitor {
  readonly #service: Service;
  readonly #clock: Clock;
  readonly #applications: ApplicationAgent;
  readonly #installations: Installations;
  readonly #sites: Sites;
  readonly #fitness: NodeFitness;
  readonly #nodeChecks: NodeChecks;
  readonly #audits: Audits;
  readonly #auditPace: AuditPace;
  readonly #notices = new Notices();
  /** By `Site.run`. */
  readonly #streams = new Map<string, StreamWatch>();

  constructor(parts: Parts, log: (line: string) => void) {
    this.#service = parts.service;
    this.#clock = parts.clock;
    this.#applications = parts.applications;
    this.#installations = parts.installations;
    this.#sites = parts.sites;
    this.#fitness = parts.fitness;
    this.#nodeChecks = new NodeChecks(parts.clock, log);
    this.#auditPace = new AuditPace(this.#nodeChecks);
    this.#audits = new Audits(parts.clock);
  }

  /** Trouble with the data of a running server is only a warning, because a restart would be refused. */
  async check(action: ServiceAction): Promise<Outcome> {
    const untilMs = this.#clock.now() + action.monitorTimeoutMs * MONITOR_SHARE;
    // The probe needs the names of the client program and of its user.
    await this.#installations.of(action.parameters).get();
    const answer = await this.#applications.monitor(...this.#sites.asApplication(action));
    const health = await judgeShutdown(answer, this.#service, this.#sites.of(action));
    const isAnswering = health.status === 0 ? health !== FROZEN : DEGRADED.has(health.status);
    if (!isAnswering) return health;
    const site = this.#sites.of(action);
    const unreported = this.#notices.takeUnreported(site);
    if (unreported !== null) return lockedOut(unreported);
    const finding = await this.#audits.finding(
      keyOf(action),
      async (signal) => ({
        ...together(
          await outcomeOf(() => this.#audit({ ...action, signal })),
          await outcomeOf(() => this.#checkStream({ ...action, signal })),
        ),
        ...(await this.#estimateRecovery({ ...action, signal })),
      }),
      { timeoutMs: untilMs - this.#clock.now(), signal: action.signal },
    );
    const outcome: Outcome =
      finding.status === 0
        ? { ...finding, ...health }
        : { ...together(finding, health), status: 190 };
    return withNotice(outcome, this.#notices.last(site));
  }

  /** Returns the news if the server that has just started locks its clients out. The next check says the same. */
  async lookAfterStart(action: ServiceAction): Promise<Outcome | null> {
    const setup = await this.#sites.setupOutsideStart(action);
    const lockout = await this.#notices.lookAfterStart(this.#sites.of(action), setup);
    return lockout === null ? null : lockedOut(lockout);
  }

  /** With these options, the monitor learns of each reading of the settings. */
  dataOptions(action: ServiceAction, setup: Setup): DataOptions {
    const options = this.#sites.dataOptions(action, setup);
    return { ...options, noteReading: (found) => this.#notices.noteReading(options.site, found) };
  }

  /** A new server starts, so the next check of its data is a whole one. */
  forget(site: Site): void {
    this.#nodeChecks.forget(site.run);
    this.#auditPace.forget(site.run);
    this.#notices.forget(site);
    this.#streams.delete(site.run);
  }

  /** Ends a check of the data that is still running. */
  end(action: ServiceAction): void {
    this.#audits.end(keyOf(action));
  }

  async #audit(action: ServiceAction): Promise<Outcome> {
    if ((await this.#installations.of(action.parameters).get()) === null) return OK;
    const fit = await this.#fitness.judge(action);
    const checked = await outcomeOf(async () => {
      const options = this.dataOptions(action, await this.#sites.setupOutsideStart(action));
      const audited = await outcomeOf(async () => {
        if (fit.status === 0) return await this.#auditPace.auditIfDue(options);
        await withdrawRepairedFinding(options);
        return OK;
      });
      await this.#notices.look(options.site, options.setup);
      return audited;
    });
    return fit.status === 0 ? checked : fit;
  }

  async #checkStream(action: ServiceAction): Promise<Outcome> {
    const site = this.#sites.of(action);
    const { readStream } = this.#service;
    if (!site.isReadReplica || readStream === undefined) return OK;
    const output = () => this.#applications.recentOutput(action);
    const stream = await readStream(site, await this.#sites.setupOutsideStart(action), output);
    const { 'max-lag': maxLagMs = DEFAULT_MAX_LAG_MS } = action.parameters;
    const watch = this.#streams.getOrInsertComputed(site.run, () => new StreamWatch());
    return watch.judge(stream, { now: this.#clock.now(), maxLagMs });
  }

  /** A server that refuses the question only has no estimate, because the probe judges its health. */
  async #estimateRecovery(action: ServiceAction): Promise<Pick<Outcome, 'recoveryMs'>> {
    if (isReadReplica(action)) return {};
    const query = await this.#service.pendingLogQuery?.(this.#sites.of(action));
    if (query === undefined) return {};
    const { status, detail: printed } = await outcomeOf(async () => {
      const setup = await this.#sites.setupOutsideStart(action);
      return { ...OK, detail: await setup.output(...query) };
    });
    const isNumber = status === 0 && /^\d{1,15}$/.test(printed);
    return isNumber ? { recoveryMs: recoveryMs(action, Number(printed)) } : {};
  }
}

function withNotice(outcome: Outcome, { lockout, pending }: Notice): Outcome {
  return {
    ...(lockout === null ? outcome : { ...outcome, ...together(lockedOut(lockout), outcome) }),
    ...(pending.length > 0 && { pendingRestart: `changed: ${pending.join(', ')}` }),
  };
}
