/**
 * Joins a service with the legs of its `replicated` resources (src/replica/README.md). The daemon drives each leg
 * through `ReplicaPort`, and the start of the service takes it over.
 */
import { mirrorKey, replicatedBelow } from '../../cluster/mirror.ts';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError, isProblemCode } from '../../lib/error.ts';
import type { ReplicaPort } from '../../replica/port.ts';
import type { Outcome, ReplicaHost, ReplicaSubject } from '../agent.ts';
import { parametersOf } from '../parameters.ts';
import { applicationSchema } from '../programs/application/manifest.ts';
import type { ApplicationRun } from '../programs/application-run.ts';
import { type ProcessHomeOptions, ProcessHomes } from '../programs/process-home.ts';
import type { Resource, ServiceAction } from './action.ts';
import { freeAddresses } from './local-clients.ts';
import { discardForeignDirectories } from './local-directories.ts';
import { serviceSchema } from './manifest.ts';
import type { NodeFitness } from './node-fitness.ts';
import type { Service, Site } from './port.ts';
import { logLimitBytes } from './recovery.ts';
import type { Setup } from './setup.ts';
import type { Sites } from './sites.ts';
import { StandbyHome } from './standby-home.ts';

/** A leg as the log defines it now. `setup` runs as the service's user. */
export type LegPlace = Pick<ReplicaSubject, 'ownHosts'> & {
  readonly site: Site & { readonly copied: string };
  readonly setup: Setup;
};

export type LegTools = {
  readonly host: ReplicaHost;
  readonly clock: Clock;
  readonly home: StandbyHome;
  /** @throws HoldfastError MIRROR_NO_LEG */
  locate(signal: AbortSignal): Promise<LegPlace>;
  /** @throws HoldfastError unless this node has the programs and the account that the data need */
  requireFit(signal: AbortSignal): Promise<void>;
  /** A run in the standby's cgroup, with the environment and the log of the service. */
  newRun(signal: AbortSignal): Promise<ApplicationRun>;
  /** Prepares this node for a server on the data, and returns the command with which a start would launch it. */
  command(place: LegPlace, signal: AbortSignal): Promise<readonly string[]>;
};

export type Leg = ReplicaPort & {
  /** Whether a standby runs that a start can promote as it is. */
  isPromotable(place: LegPlace): Promise<boolean>;
  /** Takes the leg for a server that is not promoted, and resolves with more arguments of that server. */
  prepareLaunch(place: LegPlace, signal: AbortSignal): Promise<readonly string[]>;
  /** Follows `ReplicaHost.take`. It gives the standby's processes to `run`, and resolves when they accept writes. */
  promote(place: LegPlace, run: ApplicationRun, signal: AbortSignal): Promise<void>;
};

export type OpenLeg = Pick<LegTools, 'host' | 'home' | 'locate'> & { readonly leg: Leg };

type Parts = {
  readonly service: Service;
  readonly sites: Sites;
  readonly fitness: NodeFitness;
};

export class Legs {
  readonly #options: ProcessHomeOptions;
  readonly #homes: ProcessHomes;
  readonly #parts: Parts;
  /** By `mirrorKey`. */
  readonly #open = new Map<string, OpenLeg>();

  constructor(options: ProcessHomeOptions, parts: Parts) {
    this.#options = options;
    this.#homes = new ProcessHomes(options);
    this.#parts = parts;
  }

  open(host: ReplicaHost, openLeg: NonNullable<Service['openLeg']>): ReplicaPort {
    const { clock } = this.#options;
    const { name, place } = host;
    const home = new StandbyHome(this.#homes, { ...place, group: name.group, name: name.resource });
    const tools: LegTools = {
      host,
      clock,
      home,
      locate: (signal) => this.#locate(host, signal),
      requireFit: (signal) => this.#requireFit(actionOf(host, signal).action),
      newRun: (signal) => this.#newRun(home, actionOf(host, signal).action),
      command: (found, signal) => this.#command(found, actionOf(host, signal).action),
    };
    const leg = openLeg(tools);
    this.#open.set(mirrorKey(name), { ...tools, leg });
    return leg;
  }

  /** Null: the service's data are not replicated. @throws HoldfastError REPLICA_UNSUPPORTED */
  of(action: Resource): OpenLeg | null {
    const storage = replicatedBelow(action, action.resources);
    if (storage === undefined) return null;
    const open = this.#open.get(mirrorKey({ group: action.group, resource: storage.name }));
    if (open !== undefined) return open;
    throw new HoldfastError('REPLICA_UNSUPPORTED', {
      detail: `${storage.name} does not copy the data of ${action.name}`,
    });
  }

  /** A restart in place would replay all WAL since the last checkpoint, which the standby has done already. */
  judgeExit(action: Resource, outcome: Outcome): Outcome {
    const hasCrashed = outcome.code === 'APPLICATION_EXITED' && outcome.status === 7;
    const failsOver = hasCrashed && this.of(action)?.host.mayFailOver() === true;
    return failsOver ? { ...outcome, code: 'PRIMARY_CRASHED' } : outcome;
  }

  /** Whether the process belongs to a standby, or to a copy. */
  holds(pid: number): boolean {
    return this.#open.values().some(({ home }) => home.processes().includes(pid));
  }

  async #locate(host: ReplicaHost, signal: AbortSignal): Promise<LegPlace> {
    const { action, ownHosts } = actionOf(host, signal);
    const setup = await this.#parts.sites.setupOutsideStart(action);
    const site = this.#parts.sites.of(action);
    return { site: { ...site, copied: site.copied ?? site.directory }, setup, ownHosts };
  }

  async #requireFit(action: ServiceAction): Promise<void> {
    const { fit } = await this.#parts.fitness.lookForStart(action);
    const code = fit.code !== null && isProblemCode(fit.code) ? fit.code : 'REPLICA_UNSUPPORTED';
    if (fit.status !== 0) throw new HoldfastError(code, { detail: fit.detail });
  }

  async #newRun(home: StandbyHome, action: ServiceAction): Promise<ApplicationRun> {
    const [application] = this.#parts.sites.asApplication(action);
    const parameters = parametersOf(application, applicationSchema);
    return await home.newRun(await this.#homes.newRun({ ...application, parameters }, {}));
  }

  async #command({ site, setup, ownHosts }: LegPlace, action: ServiceAction) {
    const { service, sites } = this.#parts;
    await discardForeignDirectories(site, (uid) => `${uid}` === site.account.uid, setup);
    await service.configure(site, setup);
    const access = service.localAccess;
    const [more = [], wanted] = await Promise.all([
      service.launchOptions?.(site, setup, logLimitBytes(action)),
      access?.wanted(site, setup),
    ]);
    const local = wanted === undefined ? [] : await freeAddresses(wanted, site);
    const [application] = sites.asApplication(action);
    const { command = [] } = parametersOf(application, applicationSchema);
    const hosts = new Set([...site.ips, ...local, ...ownHosts]);
    return [...command, ...more, ...(access?.listenOn([...hosts]) ?? [])];
  }
}

function actionOf(host: ReplicaHost, signal: AbortSignal) {
  const subject = host.subject();
  if (subject === null) throw new HoldfastError('MIRROR_NO_LEG', { detail: mirrorKey(host.name) });
  const { definition, context } = subject;
  const parameters = parametersOf(definition, serviceSchema);
  return { ...subject, action: { ...context, ...definition, parameters, signal } };
}
