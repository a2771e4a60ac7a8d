/** Runs a service as an application, with the service's own set-up and probe. */
import { abortable } from '../../linux/deadline.ts';
import { OK, type Outcome, type ResourceAgent } from '../agent.ts';
import { BaseAgent, type Changed } from '../base-agent.ts';
import { failed, outcomeOf } from '../outcome.ts';
import { ApplicationAgent } from '../programs/application/agent.ts';
import type { ProcessHomeOptions } from '../programs/process-home.ts';
import { candidateOf, type Resource, recordOf, type ServiceAction } from './action.ts';
import { CacheWarmer } from './cache-warmer.ts';
import { findingOfNextStart, prepareReload } from './data-directory.ts';
import { Installations } from './installations.ts';
import { Legs } from './legs.ts';
import { serviceSchema } from './manifest.ts';
import { judgeMissing } from './needs.ts';
import { NodeFitness } from './node-fitness.ts';
import { refuseOpenAt } from './opening.ts';
import { OutsideServers } from './outside-servers.ts';
import type { Service } from './port.ts';
import { ServiceMonitor } from './service-monitor.ts';
import { Sites } from './sites.ts';
import { Starter } from './starter.ts';
import { Stopper } from './stopper.ts';

type Options = ProcessHomeOptions & { readonly log?: (line: string) => void };

export class ServiceAgent extends BaseAgent<typeof serviceSchema> {
  protected readonly schema = serviceSchema;
  readonly suspendsStart = () => true;
  readonly #service: Service;
  readonly #applications: ApplicationAgent;
  readonly #installations: Installations;
  readonly #outside: OutsideServers;
  readonly #sites: Sites;
  readonly #fitness: NodeFitness;
  readonly #monitor: ServiceMonitor;
  readonly #stopper: Stopper;
  readonly #starter: Starter;
  readonly #legs: Legs;
  readonly openReplica?: NonNullable<ResourceAgent['openReplica']>;

  constructor(options: Options, service: Service) {
    super();
    const { clock, log = () => {} } = options;
    const applications = new ApplicationAgent(options);
    const installations = new Installations(service, clock);
    const sites = new Sites({ service, installations, log });
    const fitness = new NodeFitness({ service, clock, installations, sites });
    const legs = new Legs(options, { service, sites, fitness });
    const outside = new OutsideServers(applications, service, clock, (pid) => legs.holds(pid));
    const warmer = new CacheWarmer(service);
    const parts = { service, clock, applications, installations, outside, sites, fitness, warmer };
    this.#service = service;
    this.#applications = applications;
    this.#installations = installations;
    this.#outside = outside;
    this.#sites = sites;
    this.#fitness = fitness;
    this.#monitor = new ServiceMonitor(parts, log);
    this.#stopper = new Stopper({ ...parts, monitor: this.#monitor });
    this.#starter = new Starter({ ...parts, legs, monitor: this.#monitor, stopper: this.#stopper });
    this.#legs = legs;
    const { openLeg } = service;
    if (openLeg !== undefined) this.openReplica = (host) => legs.open(host, openLeg);
  }

  protected override onPrepare(action: ServiceAction): Promise<Outcome> {
    this.#fitness.lookAhead(action);
    return this.#applications.prepare(...this.#sites.asApplication(action));
  }

  protected async onPreflight(action: ServiceAction): Promise<Outcome> {
    const outcome = await this.#applications.preflight(...this.#sites.asApplication(action));
    return outcome.status === 0 ? await this.#fitness.judgeStandby(action) : outcome;
  }

  protected onStart(action: ServiceAction): Promise<Outcome> {
    return this.#starter.start(action);
  }

  protected override onAdopt(action: ServiceAction, note: unknown): Promise<Outcome> {
    return this.#starter.adopt(action, note);
  }

  protected async onMonitor(action: ServiceAction): Promise<Outcome> {
    return this.#legs.judgeExit(action, await this.#monitor.check(action));
  }

  protected onStop(action: ServiceAction): Promise<Outcome> {
    return this.#stopper.stop(action);
  }

  protected override onKill(action: ServiceAction): Promise<Outcome> {
    return this.#stopper.kill(action);
  }

  protected override async onSuspend(action: ServiceAction): Promise<Outcome> {
    if (
      !this.#applications.runs(action) &&
      this.#outside.isSearching(this.#sites.subjectOf(action))
    )
      await this.#outside.takeIn(this.#sites.subjectOf(action));
    return await this.#applications.suspend(...this.#sites.asApplication(action));
  }

  protected override onResume(action: ServiceAction): Promise<Outcome> {
    return this.#applications.resume(...this.#sites.asApplication(action));
  }

  readonly freezeSteps: NonNullable<ResourceAgent['freezeSteps']> = (definition, context) =>
    this.#applications.freezeSteps(...this.#sites.asApplication(this.action(definition, context)));

  readonly checkPresent = this.verb(async (action) => {
    await abortable(this.#installations.of(action.parameters).renew(), action.signal);
    const fit = await this.#fitness.judge(action);
    const required = recordOf(action)?.needs?.filter(({ isRequired }) => isRequired) ?? [];
    if (fit.status !== 0) return fit;
    if (this.#applications.runs(action)) {
      const options = this.#sites.dataOptions(action, await this.#sites.setupOutsideStart(action));
      await refuseOpenAt(this.#starter.unservedIps(action), options);
    }
    const sorting = await this.#installations.sorting(this.#sites.of(action), candidateOf(action));
    return sorting.status === 0
      ? judgeMissing(await this.#installations.missing(this.#sites.of(action), required))
      : sorting;
  });

  readonly checkNextStart = this.verb(async (action) => {
    const installed = await this.#installations.of(action.parameters).get();
    // The checks may fail only because this node no longer fits the data.
    if (installed === null || (await this.#fitness.judge(action)).status !== 0) return OK;
    const setup = await this.#sites.setupOutsideStart(action);
    const finding = await findingOfNextStart(this.#sites.dataOptions(action, setup));
    return finding === null ? OK : failed('RESTART_UNSAFE', finding);
  });

  readonly reload = this.verb(async (action) => {
    const setup = await this.#sites.setupOutsideStart(action);
    const [definition, context] = this.#sites.asApplication(action);
    const how = await this.#service.reload?.(this.#sites.of(action), setup);
    if (how === undefined) return await this.#applications.reload(definition, context);
    if (this.#service.needsRoot) {
      // Root is about to obey settings that no monitor may have seen yet.
      const { status, detail } = await outcomeOf(async () => {
        const { problem } = await this.#installations.of(action.parameters).renew();
        if (problem !== undefined) return problem;
        const inspection = await this.#service.inspect(this.#sites.of(action), setup);
        await prepareReload(this.#sites.reloadOptions(action, setup), inspection);
        return OK;
      });
      if (status !== 0) return failed('RELOAD_FAILED', detail);
    }
    const reload =
      typeof how === 'string' ? how : [...(await this.#sites.prefixOf(action)), ...how];
    const parameters = { ...definition.parameters, reload };
    const reloaded = await this.#applications.reload({ ...definition, parameters }, context);
    const problem =
      reloaded.status === 0 ? await this.#legs.of(action)?.host.updateStandby() : null;
    if (problem == null) return reloaded;
    return failed('RELOAD_FAILED', `the standby has not got the settings: ${problem.detail}`);
  });

  readonly flush = this.verb(async (action) => {
    const setup = await this.#sites.setupOutsideStart(action);
    await this.#service.flush?.(this.#sites.of(action), setup);
    return OK;
  });

  protected override onNote(action: Resource): unknown {
    return this.#applications.note(...this.#sites.asApplication(action));
  }

  protected override onWatch(action: ServiceAction, changed: Changed): void {
    this.#applications.watch(...this.#sites.asApplication(action), (outcome) =>
      changed(this.#legs.judgeExit(action, outcome)),
    );
    // If this look fails, the first monitor repeats it.
    this.#monitor.lookAfterStart(action).then(
      (news) => news !== null && !action.signal.aborted && changed(news),
      () => {},
    );
  }

  protected onTeardown(action: Resource) {
    return this.#applications.teardown(...this.#sites.asApplication(action));
  }
}
