/** Runs a service as an application, with the service's own set-up and probe. */
import { withNeeds } from '../../cluster/dependencies.ts';
import type { DataRecord } from '../../cluster/service-data.ts';
import { assertDefined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { abortable, withDeadline } from '../../linux/deadline.ts';
import { isWithin } from '../../linux/mounts.ts';
import { loginVariables } from '../../linux/process/program-environment.ts';
import { asServiceUser } from '../../linux/process/user.ts';
import { assignments } from '../../linux/process/variables.ts';
import { OK, type Outcome, type ResourceAgent } from '../agent.ts';
import { type Action, BaseAgent, type Changed, keyOf } from '../base-agent.ts';
import { MANIFESTS } from '../manifests.ts';
import { FROZEN, failed, outcomeOf } from '../outcome.ts';
import { misconfigured, reused } from '../parameters.ts';
import { mountsOf } from '../prerequisites/survey.ts';
import { ApplicationAgent, type OwnLogic } from '../programs/application/agent.ts';
import { pidIn } from '../programs/application/pid-file.ts';
import type { ProcessHomeOptions } from '../programs/process-home.ts';
import { untilReleased } from '../programs/readiness.ts';
import { WIND_UP_MS } from '../programs/start-progress.ts';
import { mountPointOf } from '../storage/below.ts';
import { parseCidr } from '../values.ts';
import { DEGRADED } from '../verdict.ts';
import { AuditPace } from './audit-pace.ts';
import { Audits } from './audits.ts';
import {
  type DataOptions,
  findingOfNextStart,
  noteStartedServer,
  withdrawRepairedFinding,
} from './data-directory.ts';
import { judgeOwners } from './file-owners.ts';
import { judgeFit, judgePrograms } from './installation.ts';
import { Installations } from './installations.ts';
import { Launcher } from './launcher.ts';
import { recordLoss } from './loss.ts';
import { serviceSchema } from './manifest.ts';
import { judgeMissing } from './needs.ts';
import { NodeChecks } from './node-checks.ts';
import { refuseOpenAt } from './opening.ts';
import { detachedPathOf, OutsideServers, type Subject, TOOL_WAIT_MS } from './outside-servers.ts';
import { type Service, type Site, UNPRIVILEGED } from './port.ts';
import { givenProbes } from './probe.ts';
import { logLimitBytes, recoveryMs } from './recovery.ts';
import { Setup } from './setup.ts';
import { judgeShutdown } from './shutdown.ts';
import { type StampOptions, sealData } from './stamp.ts';

type ServiceAction = Action<typeof serviceSchema>;
type Resource = Omit<ServiceAction, 'signal'>;
/** `prefix` switches to the service's user. */
type NodeLook = {
  readonly fit: Outcome;
  readonly prefix: readonly string[];
  readonly atMs: Millis;
};
type Options = ProcessHomeOptions & { readonly log?: (line: string) => void };

/** The monitor waits for the check of the data until this share of its timeout is over. */
const MONITOR_SHARE = 0.8;
/** A stop waits no longer for its clean-up and its seal. Without a seal, the next start only checks less. */
const AFTER_STOP_TIMEOUT_MS: Millis = 2_000;
/** A stop waits no longer to learn whether the server saves its writes. Without an answer, it leaves no seal. */
const BEFORE_STOP_TIMEOUT_MS: Millis = 2_000;
/** For this long, a start relies on the programs and the account that its `prepare` has found. */
const LOOK_COUNTS_MS: Millis = 2_000;
/** An operator's tool may cross a start or a stop again and again, as in a loop of a script. */
const MOST_TRIES = 5;

export class ServiceAgent extends BaseAgent<typeof serviceSchema> {
  protected readonly schema = serviceSchema;
  readonly suspendsStart = () => true;
  readonly #service: Service;
  /** By resource: the floating addresses of the last server that has run under this daemon. */
  readonly #servedIps = new Map<string, readonly string[]>();
  readonly #applications: ApplicationAgent;
  readonly #clock: Clock;
  readonly #installations: Installations;
  readonly #nodeChecks: NodeChecks;
  readonly #audits: Audits;
  readonly #auditPace: AuditPace;
  readonly #outside: OutsideServers;
  /** The resources whose last start has not succeeded. Such a server may not have opened its files yet. */
  readonly #unready = new Set<string>();
  /** By resource: the look at this node that `prepare` has begun for the next start. */
  readonly #looksAhead = new Map<string, Promise<NodeLook>>();
  /** For each user: the arguments that switch to it, as last looked up. */
  readonly #userPrefixes = new Map<string, readonly string[]>();

  constructor(options: Options, service: Service) {
    super();
    this.#service = service;
    this.#applications = new ApplicationAgent(options);
    this.#clock = options.clock;
    this.#installations = new Installations(service, options.clock);
    this.#nodeChecks = new NodeChecks(options.clock, options.log ?? (() => {}));
    this.#auditPace = new AuditPace(this.#nodeChecks);
    this.#audits = new Audits(options.clock);
    this.#outside = new OutsideServers(this.#applications, service, options.clock);
  }

  /** What needs no disk runs beside the fence and the mount. */
  protected override onPrepare(action: ServiceAction): Promise<Outcome> {
    const look = this.#lookAtNode(action);
    // The start looks again, and reports the error.
    look.catch(() => {});
    this.#looksAhead.set(keyOf(action), look);
    return this.#applications.prepare(...this.#asApplication(action));
  }

  protected override onResume(action: ServiceAction): Promise<Outcome> {
    return this.#applications.resume(...this.#asApplication(action));
  }

  readonly freezeSteps: NonNullable<ResourceAgent['freezeSteps']> = (definition, context) =>
    this.#applications.freezeSteps(...this.#asApplication(this.action(definition, context)));

  protected async onPreflight(action: ServiceAction): Promise<Outcome> {
    const outcome = await this.#applications.preflight(...this.#asApplication(action));
    if (outcome.status !== 0) return outcome;
    if ((await this.#installations.of(action.parameters).get()) === null) return OK;
    const fit = await this.#judgeNode(action);
    if (fit.status !== 0) return fit;
    const sorting = await this.#installations.judgeSorting(
      this.#siteOf(action),
      candidateOf(action),
    );
    if (sorting.status !== 0) return sorting;
    const needs = recordOf(action)?.needs ?? [];
    const lack = await this.#installations.judgeNeeds(this.#siteOf(action), needs);
    return lack.code === null ? fit : { ...lack, status: 0 };
  }

  protected async onStart(action: ServiceAction): Promise<Outcome> {
    if (this.#siteOf(action).ips.length === 0)
      throw misconfigured(action, 'needs', 'no floating-ip');
    // A file may name a volume that another file defines.
    if (!mountsOf(action).some((point) => isWithin(action.parameters.directory, point)))
      throw misconfigured(action, 'directory', 'it would not move with the group');
    const { fit, prefix } = await abortable(this.#lookForStart(action), action.signal);
    if (fit.status !== 0) return fit;
    // A package may be upgraded during a long start.
    const site = this.#siteOf(action);
    const optionsOf = (setup: Setup, signal: AbortSignal) => ({
      ...this.#dataOptions({ ...action, signal }, setup),
      site,
    });
    const subject = this.#subjectOf(action);
    this.#outside.endSearch(subject);
    this.#nodeChecks.forget(site.run);
    this.#auditPace.forget(site.run);
    this.#unready.add(keyOf(action));
    const addedIps = this.#unservedIps(action).filter((ip) => isAdded(action, ip));
    const launcher = new Launcher({
      optionsOf,
      prefix,
      logLimitBytes: logLimitBytes(action),
      addedIps,
    });
    const outcome = await this.#startOwnServer(action, launcher);
    if (outcome.status !== 0 && !DEGRADED.has(outcome.status)) return outcome;
    this.#unready.delete(keyOf(action));
    this.#servedIps.set(keyOf(action), site.ips);
    await noteStartedServer(optionsOf(new Setup(null, action.signal, prefix), action.signal));
    if (outcome.status === 0) this.#outside.beginSearch(subject);
    return outcome;
  }

  /** The fence may have taken long. So only a recent look counts, and only if it has found nothing. */
  async #lookForStart(action: ServiceAction): Promise<NodeLook> {
    const ahead = await this.#looksAhead.get(keyOf(action))?.catch(() => undefined);
    this.#looksAhead.delete(keyOf(action));
    const counts = ahead?.fit.status === 0 && this.#clock.now() - ahead.atMs < LOOK_COUNTS_MS;
    return counts ? ahead : await this.#lookAtNode(action);
  }

  async #lookAtNode(action: ServiceAction): Promise<NodeLook> {
    await this.#installations.of(action.parameters).renew();
    const fit = await this.#judgeNode(action);
    const prefix = fit.status === 0 ? await this.#lookUpUser(action) : [];
    return { fit, prefix, atMs: this.#clock.now() };
  }

  /**
   * A start says nothing about this node if an operator's tool has crossed it, or if it may have failed only at a local
   * address. So it is repeated.
   */
  async #startOwnServer(action: ServiceAction, launcher: Launcher): Promise<Outcome> {
    const subject = this.#subjectOf(action);
    const [definition, context] = this.#asApplication(action);
    // A server that fails to start removes its PID file too, so only the status counts.
    const isGracefulExit: OwnLogic['isGracefulExit'] = async ({ status }) => status === 0;
    const starting = { ...context, setUp: launcher.setUp, isGracefulExit };
    await this.#outside.takeInBeforeStart(subject);
    let isCrossed = this.#applications.runsForeign(action);
    for (let tries = 1; ; tries += 1) {
      if (isCrossed) {
        await untilReleased(this.#clock, action);
        await this.#stopForeignServers(action);
      }
      const outcome = await this.#applications.start(definition, starting);
      if (outcome.status === 0) return await launcher.confirm(outcome);
      if (tries === MOST_TRIES) return outcome;
      isCrossed = (await this.#outside.takeIn(subject)) || outcome.code === 'APPLICATION_STOPPED';
      if (!isCrossed && !launcher.giveUpAddresses(outcome)) return outcome;
    }
  }

  /** Stops gracefully what operators have started. Null: there was no such server. */
  async #stopForeignServers(action: ServiceAction): Promise<Outcome | null> {
    const subject = this.#subjectOf(action);
    let stopped: Outcome | null = null;
    for (let tries = 0; tries < MOST_TRIES && (stopped?.status ?? 0) === 0; tries += 1) {
      action.progress?.({ withinMs: TOOL_WAIT_MS + WIND_UP_MS });
      await this.#outside.takeInAfterTool(subject);
      if (!this.#applications.runsForeign(action)) break;
      await untilReleased(this.#clock, action);
      stopped = await this.#applications.stop(...this.#asApplication(action));
    }
    return stopped;
  }

  protected override async onSuspend(action: ServiceAction): Promise<Outcome> {
    if (!this.#applications.runs(action) && this.#outside.isSearching(this.#subjectOf(action)))
      await this.#outside.takeIn(this.#subjectOf(action));
    return await this.#applications.suspend(...this.#asApplication(action));
  }

  /** Trouble with the data of a running server is only a warning, because a restart would be refused. */
  protected async onMonitor(action: ServiceAction): Promise<Outcome> {
    const untilMs = this.#clock.now() + action.monitorTimeoutMs * MONITOR_SHARE;
    // The probe needs the names of the client program and of its user.
    await this.#installations.of(action.parameters).get();
    const answer = await this.#applications.monitor(...this.#asApplication(action));
    const health = await judgeShutdown(answer, this.#service, this.#siteOf(action));
    const isAnswering = health.status === 0 ? health !== FROZEN : DEGRADED.has(health.status);
    if (!isAnswering) return health;
    const finding = await this.#audits.finding(
      keyOf(action),
      async (signal) => ({
        ...(await outcomeOf(() => this.#audit({ ...action, signal }))),
        ...(await this.#estimateRecovery({ ...action, signal })),
      }),
      { timeoutMs: untilMs - this.#clock.now(), signal: action.signal },
    );
    if (finding.status === 0) return { ...finding, ...health };
    const detail =
      health.status === 0 ? finding.detail : `${finding.detail}; also: ${health.detail}`;
    return { ...finding, status: 190, detail };
  }

  readonly checkPresent = this.verb(async (action) => {
    await abortable(this.#installations.of(action.parameters).renew(), action.signal);
    const fit = await this.#judgeFit(action);
    const required = recordOf(action)?.needs?.filter(({ isRequired }) => isRequired) ?? [];
    if (fit.status !== 0) return fit;
    if (this.#applications.runs(action)) {
      const options = this.#dataOptions(action, await this.#setupOutsideStart(action));
      await refuseOpenAt(this.#unservedIps(action), options);
    }
    const sorting = await this.#installations.sorting(this.#siteOf(action), candidateOf(action));
    return sorting.status === 0
      ? judgeMissing(await this.#installations.missing(this.#siteOf(action), required))
      : sorting;
  });

  readonly checkNextStart = this.verb(async (action) => {
    const installed = await this.#installations.of(action.parameters).get();
    // The checks may fail only because this node no longer fits the data.
    if (installed === null || (await this.#judgeFit(action)).status !== 0) return OK;
    const setup = await this.#setupOutsideStart(action);
    const finding = await findingOfNextStart(this.#dataOptions(action, setup));
    return finding === null ? OK : failed('RESTART_UNSAFE', finding);
  });

  readonly reload = this.verb(async (action) => {
    const setup = await this.#setupOutsideStart(action);
    const [definition, context] = this.#asApplication(action);
    const how = await this.#service.reload?.(this.#siteOf(action), setup);
    if (how === undefined) return await this.#applications.reload(definition, context);
    if (this.#service.needsRoot) {
      // Root is about to obey settings that no monitor may have seen yet.
      const { status, detail } = await outcomeOf(async () => {
        const { problem } = await this.#installations.of(action.parameters).renew();
        if (problem !== undefined) return problem;
        await this.#service.inspect(this.#siteOf(action), setup);
        return OK;
      });
      if (status !== 0) return failed('RELOAD_FAILED', detail);
    }
    const reload = typeof how === 'string' ? how : [...(await this.#prefixOf(action)), ...how];
    const parameters = { ...definition.parameters, reload };
    return await this.#applications.reload({ ...definition, parameters }, context);
  });

  readonly flush = this.verb(async (action) => {
    const setup = await this.#setupOutsideStart(action);
    await this.#service.flush?.(this.#siteOf(action), setup);
    return OK;
  });

  protected async onStop(action: ServiceAction): Promise<Outcome> {
    this.#audits.end(keyOf(action));
    this.#outside.endSearch(this.#subjectOf(action));
    const stop = () => this.#applications.stop(...this.#asApplication(action));
    const isOwnRunning = this.#applications.runs(action) && !this.#applications.runsForeign(action);
    // A tool that waits for this server's end starts another one, perhaps too late for the search below.
    const isToolWaiting = await this.#outside.isToolRunning(this.#subjectOf(action));
    const wasSaving = isOwnRunning && (await this.#confirmSaving(action));
    const own = isOwnRunning ? await stop() : null;
    if (own !== null && own.status !== 0) return own;
    // Also after the stop of its own server: a `pg_ctl restart` may have waited for just that.
    const foreign = await this.#stopForeignServers(action);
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

  protected override async onKill(action: ServiceAction): Promise<Outcome> {
    this.#audits.end(keyOf(action));
    const subject = this.#subjectOf(action);
    this.#outside.endSearch(subject);
    const kill = () => this.#applications.kill(...this.#asApplication(action));
    const killed = await kill();
    if (killed.status !== 0) return killed;
    await this.#outside.takeIn(subject);
    const detached = await detachedPathOf(subject.directory, mountsOf(action));
    if (detached !== null)
      await this.#outside.takeIn({ ...subject, directory: detached, isDetached: true });
    return await kill();
  }

  async #audit(action: ServiceAction): Promise<Outcome> {
    if ((await this.#installations.of(action.parameters).get()) === null) return OK;
    const fit = await this.#judgeFit(action);
    const checked = await outcomeOf(async () => {
      const options = this.#dataOptions(action, await this.#setupOutsideStart(action));
      if (fit.status === 0) return await this.#auditPace.auditIfDue(options);
      await withdrawRepairedFinding(options);
      return OK;
    });
    return fit.status === 0 ? checked : fit;
  }

  /** A server that refuses the question only has no estimate, because the probe judges its health. */
  async #estimateRecovery(action: ServiceAction): Promise<Pick<Outcome, 'recoveryMs'>> {
    const query = await this.#service.pendingLogQuery?.(this.#siteOf(action));
    if (query === undefined) return {};
    const { status, detail: printed } = await outcomeOf(async () => {
      const setup = await this.#setupOutsideStart(action);
      return { ...OK, detail: await setup.output(...query) };
    });
    const isNumber = status === 0 && /^\d{1,15}$/.test(printed);
    return isNumber ? { recoveryMs: recoveryMs(action, Number(printed)) } : {};
  }

  /** The last chance to find a loss that the monitor has not seen yet. A seal would end such a finding. */
  async #confirmSaving(action: ServiceAction): Promise<boolean> {
    if (this.#service.saving === undefined) return true;
    if (this.#unready.has(keyOf(action))) return false;
    action.progress?.({ withinMs: BEFORE_STOP_TIMEOUT_MS + WIND_UP_MS });
    return await withDeadline({
      clock: this.#clock,
      timeoutMs: BEFORE_STOP_TIMEOUT_MS,
      outer: action.signal,
      work: async (signal) => {
        const setup = await this.#setupOutsideStart({ ...action, signal });
        return (await recordLoss(this.#stampOptions(action, setup))).kind === 'safe';
      },
      late: () => false,
      // The server must stop even if its disk has failed.
    }).catch(() => false);
  }

  async #afterStop(action: ServiceAction, wasGraceful: boolean): Promise<Outcome> {
    if (this.#service.cleanUp)
      await abortable(this.#service.cleanUp(this.#siteOf(action)), action.signal);
    if (wasGraceful)
      await sealData(this.#stampOptions(action, await this.#setupOutsideStart(action)));
    return OK;
  }

  async #setupOutsideStart(action: ServiceAction): Promise<Setup> {
    await this.#installations.of(action.parameters).get();
    return new Setup(null, action.signal, await this.#prefixOf(action));
  }

  async #prefixOf(action: Resource): Promise<readonly string[]> {
    const { account } = this.#siteOf(action);
    return this.#userPrefixes.get(account.name) ?? (await this.#lookUpUser(action));
  }

  async #lookUpUser(action: Resource): Promise<readonly string[]> {
    const { account } = this.#siteOf(action);
    const prefix = this.#service.needsRoot ? [] : await asServiceUser(account);
    this.#userPrefixes.set(account.name, prefix);
    return prefix;
  }

  async #judgeFit(action: ServiceAction): Promise<Outcome> {
    const site = this.#siteOf(action);
    const installation = this.#installations.of(action.parameters);
    const programs =
      installation.known?.problem ?? (await judgePrograms(this.#service, site, action.parameters));
    const fit = programs.status === 0 ? judgeFit(this.#service, site, recordOf(action)) : programs;
    // The operator may install the package at any moment, and must not wait for the next reading.
    if (programs.status !== 0 || fit.code === 'USER_UNKNOWN') installation.expire();
    return fit;
  }

  /** For a node on which the server does not run yet. Where it runs, the record follows the owners of the files. */
  async #judgeNode(action: ServiceAction): Promise<Outcome> {
    const fit = await this.#judgeFit(action);
    if (fit.status !== 0) return fit;
    return await judgeOwners(recordOf(action)?.fileOwners ?? [], this.#service);
  }

  #unservedIps(action: ServiceAction): readonly string[] {
    const served = this.#servedIps.get(keyOf(action)) ?? [];
    return this.#siteOf(action).ips.filter((ip) => !served.includes(ip));
  }

  #stampOptions(action: ServiceAction, setup: Setup): StampOptions {
    const records = recordsOf(action);
    return {
      service: this.#service,
      site: this.#siteOf(action),
      setup,
      expected: records.expected(action.name),
      proposeStamp: (identity, stamp) => records.stamp(action.name, identity, stamp),
    };
  }

  #dataOptions(action: ServiceAction, setup: Setup): DataOptions {
    return {
      ...this.#stampOptions(action, setup),
      node: action.node,
      mountPoints: mountsOf(action),
      needsSyncMount: MANIFESTS.get(action.type)?.service?.needsSyncMount ?? false,
      names: { service: action.name, storage: storageOf(action) },
      record: () => recordOf(action),
      commit: (record) => recordsOf(action).commit(action.name, record, action.signal),
      restartFinding: () => recordsOf(action).restartFinding(action.name),
      judgeRestart: (unsafe) => recordsOf(action).judgeRestart(action.name, unsafe),
    };
  }

  protected override onNote(action: Resource): unknown {
    return this.#applications.note(...this.#asApplication(action));
  }

  protected override async onAdopt(action: ServiceAction, note: unknown): Promise<Outcome> {
    this.#servedIps.set(keyOf(action), this.#siteOf(action).ips);
    const outcome = await this.#applications.adopt(...this.#asApplication(action), note);
    if (outcome.status === 0 || outcome.code === 'APPLICATION_EXITED')
      this.#outside.beginSearch(this.#subjectOf(action));
    return outcome;
  }

  protected override onWatch(action: ServiceAction, changed: Changed): void {
    this.#applications.watch(...this.#asApplication(action), changed);
  }

  protected onTeardown(action: Resource) {
    return this.#applications.teardown(...this.#asApplication(action));
  }

  #subjectOf(action: ServiceAction): Subject {
    const [application] = this.#asApplication(action);
    const site = () => this.#siteOf(action);
    const { directory } = action.parameters;
    return { application, directory, pidFile: this.#service.pidFile?.(site()), site };
  }

  #asApplication<Context extends Resource>(action: Context) {
    const site = this.#siteOf(action);
    const { application, probe, readiness, pidFile, endWaits, needsRoot } = this.#service;
    const logic: OwnLogic = {
      probe: (bound) => probe(site, bound),
      quickProbe: readiness && ((pid) => readiness(site, pid)),
      endWaits:
        endWaits &&
        (async (server) =>
          endWaits(
            server,
            site,
            await this.#setupOutsideStart({ ...action, signal: server.signal }),
          )),
      async isGracefulExit({ status, signal }, pid) {
        const isStatusKnown = status !== null || signal !== null;
        if (isStatusKnown || pidFile === undefined) return status === 0;
        return (await pidIn(pidFile(site))) !== pid;
      },
    };
    const probes = givenProbes(action.parameters, needsRoot ? UNPRIVILEGED : site.account);
    const own = application(site);
    // Only the server gets its user's home, because the steps of its set-up may run as root.
    const login = needsRoot ? [] : ['env', ...assignments(loginVariables(site.account))];
    const command = [
      ...(this.#userPrefixes.get(site.account.name) ?? []),
      ...login,
      ...own.command,
    ];
    const parameters = reused(action.parameters, { directory: '/', ...own, ...probes, command });
    return [
      { ...action, parameters },
      { ...action, ...logic },
    ] as const;
  }

  #siteOf(action: Resource): Site {
    return {
      ...placeOf(action),
      ...this.#installations.choose(action.parameters, recordOf(action)),
    };
  }
}

/** Null if there is none. The actions that get no records do not depend on them. */
function recordOf({ dataRecords, name }: Resource): DataRecord | null {
  const expected = dataRecords?.expected(name);
  return expected?.kind === 'recorded' ? expected.record : null;
}

const candidateOf = ({ dataRecords, name, node }: Resource) => ({
  node,
  expected: dataRecords?.expected(name),
});

const recordsOf = ({ dataRecords }: Resource) =>
  assertDefined(dataRecords, 'the records of the data');

/** The last resource that mounts the service's directory or a parent of it. Without one, the data are on a volume. */
function storageOf({ resources, parameters }: ServiceAction): string {
  const mount = resources.findLast((resource) => {
    const point = mountPointOf(resource);
    return point && isWithin(parameters.directory, point);
  });
  return (mount ?? resources.find(({ type }) => type === 'volume'))?.name ?? 'FILESYSTEM';
}

function placeOf({ group, name, needs, resources, parameters }: Resource) {
  const needed = withNeeds(resources, needs);
  const [addresses, ips] = [addressesOf(needed), ipsOf(needed)];
  const endpoints = ips.map((ip) => `${ip.includes(':') ? `[${ip}]` : ip}:${parameters.port}`);
  const run = `/run/holdfast.${group}/${name}`;
  const cache = `/var/cache/holdfast.${group}/${name}`;
  const { directory, port } = parameters;
  return { directory, port, group, run, cache, addresses, ips, endpoints };
}

/** Whether the address is new to the group, or an edit of `needs` has made it new to this server. */
function isAdded(action: ServiceAction, ip: string): boolean {
  const untried = action.resources.filter(({ name }) => action.newAddresses?.includes(name));
  return ipsOf(untried).includes(ip) || recordOf(action)?.ips?.includes(ip) === false;
}

function addressesOf(resources: Resource['resources']): readonly string[] {
  return resources
    .filter(({ type }) => type === 'floating-ip')
    .map((resource) => String(resource.parameters['address']));
}

function ipsOf(resources: Resource['resources']): readonly string[] {
  return addressesOf(resources).flatMap((address) => parseCidr(address)?.address ?? []);
}
