/** Runs a service as an application, with the service's own set-up and probe. */
import { withNeeds } from '../../cluster/up-to.ts';
import { abortable } from '../../linux/deadline.ts';
import { trustedPath } from '../../linux/host/trusted-path.ts';
import { isWithin } from '../../linux/mounts.ts';
import { isInstalled } from '../../linux/process/run.ts';
import type { Outcome } from '../agent.ts';
import { type Action, BaseAgent, type Changed } from '../base-agent.ts';
import { noProgram } from '../outcome.ts';
import { misconfigured, reused } from '../parameters.ts';
import { mountsOf } from '../prerequisites/survey.ts';
import type { ProcessHomeOptions } from '../programs/process-home.ts';
import { ApplicationAgent, type OwnLogic } from '../types/application/agent.ts';
import { parseCidr } from '../values.ts';
import { serviceSchema } from './manifest.ts';
import type { Service, Site } from './port.ts';
import { Setup } from './setup.ts';

type ServiceAction = Action<typeof serviceSchema>;
type Resource = Omit<ServiceAction, 'signal'>;

export class ServiceAgent extends BaseAgent<typeof serviceSchema> {
  protected readonly schema = serviceSchema;
  readonly #service: Service;
  readonly #applications: ApplicationAgent;

  constructor(options: ProcessHomeOptions, service: Service) {
    super();
    this.#service = service;
    this.#applications = new ApplicationAgent(options);
  }

  protected override onPrepare = this.#passOn('prepare');
  protected onStop = this.#passOn('stop');
  protected override onKill = this.#passOn('kill');
  protected override onSuspend = this.#passOn('suspend');
  protected override onResume = this.#passOn('resume');
  protected onMonitor = this.#passOn('monitor');

  protected async onPreflight(action: ServiceAction): Promise<Outcome> {
    const outcome = await this.#applications.preflight(...this.#asApplication(action));
    if (outcome.status !== 0) return outcome;
    for (const program of await this.#service.programs()) {
      if (!(await isInstalled(program))) return noProgram(program);
    }
    return outcome;
  }

  protected async onStart(action: ServiceAction): Promise<Outcome> {
    if (siteOf(action).ips.length === 0) throw misconfigured(action, 'needs', 'no floating-ip');
    // A file may name a volume that another file defines. On a local disk, the first start would make empty data.
    if (!mountsOf(action).some((one) => isWithin(action.parameters.directory, one)))
      throw misconfigured(action, 'directory', 'it would not move with the group');
    return await this.#applications.start(...this.#asApplication(action));
  }

  protected override onNote(action: Resource): unknown {
    return this.#applications.note(...this.#asApplication(action));
  }

  protected override onAdopt(action: ServiceAction, note: unknown): Promise<Outcome> {
    return this.#applications.adopt(...this.#asApplication(action), note);
  }

  protected override onWatch(action: ServiceAction, changed: Changed): void {
    this.#applications.watch(...this.#asApplication(action), changed);
  }

  protected onTeardown(action: Resource) {
    return this.#applications.teardown(...this.#asApplication(action));
  }

  #passOn(verb: 'prepare' | 'stop' | 'kill' | 'suspend' | 'resume' | 'monitor') {
    return (action: ServiceAction) => this.#applications[verb](...this.#asApplication(action));
  }

  #asApplication<Context extends Resource>(action: Context) {
    const site = siteOf(action);
    const { application, setUp, probe } = this.#service;
    const logic: OwnLogic = {
      setUp: async (command, signal) => {
        await abortable(trustedPath(site.directory), signal);
        await setUp(site, new Setup(command, signal));
      },
      probe: (call, bound) => probe(site, call, bound),
    };
    const parameters = reused(action.parameters, { directory: '/', ...application(site) });
    return [
      { ...action, parameters },
      { ...action, ...logic },
    ] as const;
  }
}

function siteOf({ group, name, needs, resources, parameters }: Resource): Site {
  const addresses = withNeeds(resources, needs)
    .filter(({ type }) => type === 'floating-ip')
    .map((one) => String(one.parameters['address']));
  const ips = addresses.flatMap((one) => parseCidr(one)?.address ?? []);
  const endpoints = ips.map((ip) => `${ip.includes(':') ? `[${ip}]` : ip}:${parameters.port}`);
  return { ...parameters, group, run: `/run/holdfast.${group}/${name}`, addresses, ips, endpoints };
}
