/**
 * Joins a service's definition with the program and the account that this node has for it. The result is the `Site`,
 * and from it the application that runs the server, and the options of the checks of its data.
 */
import { markOf } from '../../linux/process/process.ts';
import { loginVariables } from '../../linux/process/program-environment.ts';
import { asServiceUser } from '../../linux/process/user.ts';
import { assignments } from '../../linux/process/variables.ts';
import { MANIFESTS } from '../manifests.ts';
import { reused } from '../parameters.ts';
import type { OwnLogic } from '../programs/application/agent.ts';
import { pidIn } from '../programs/application/pid-file.ts';
import { syncsAsPrecaution } from '../service-mounts.ts';
import {
  followsPrograms,
  homesOf,
  placeOf,
  type Resource,
  recordOf,
  recordsOf,
  type ServiceAction,
  storageOf,
} from './action.ts';
import type { DataOptions, ReloadOptions } from './data-directory.ts';
import type { Installations } from './installations.ts';
import type { Subject } from './outside-servers.ts';
import { type Service, type Site, UNPRIVILEGED } from './port.ts';
import { givenProbes } from './probe.ts';
import { Setup } from './setup.ts';
import type { StampOptions } from './stamp.ts';

type Parts = {
  readonly service: Service;
  readonly installations: Installations;
  readonly log: (line: string) => void;
};

export class Sites {
  readonly #service: Service;
  readonly #installations: Installations;
  readonly #log: Parts['log'];
  /** For each user: the arguments that switch to it, as last looked up. */
  readonly #userPrefixes = new Map<string, readonly string[]>();

  constructor(parts: Parts) {
    this.#service = parts.service;
    this.#installations = parts.installations;
    this.#log = parts.log;
  }

  of(action: Resource): Site {
    return {
      ...placeOf(action),
      ...this.#installations.choose(action.parameters, recordOf(action)),
    };
  }

  asApplication<Context extends Resource>(action: Context) {
    const site = this.of(action);
    const { application, probe, readiness, pidFile, wasShutDown, endWaits, needsRoot } =
      this.#service;
    const logic: OwnLogic = {
      probe: (bound) => probe(site, bound),
      quickProbe: readiness && ((pid) => readiness(site, pid)),
      endWaits:
        endWaits &&
        (async (server) =>
          endWaits(
            server,
            site,
            await this.setupOutsideStart({ ...action, signal: server.signal }),
          )),
      isGracefulExit: async ({ status, signal }, pid) => {
        const isStatusKnown = status !== null || signal !== null;
        if (isStatusKnown || pidFile === undefined) return status === 0;
        const holder = await pidIn(pidFile(site));
        if (holder === pid) return false;
        // An operator's tool may have started the next server already.
        return markOf(holder) !== null || ((await wasShutDown?.(site)) ?? true);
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

  subjectOf(action: ServiceAction): Subject {
    const [application] = this.asApplication(action);
    const site = () => this.of(action);
    const { directory } = action.parameters;
    return { application, directory, pidFile: this.#service.pidFile?.(site()), site };
  }

  async setupOutsideStart(action: ServiceAction): Promise<Setup> {
    await this.#installations.of(action.parameters).get();
    return new Setup(null, action.signal, await this.prefixOf(action));
  }

  async prefixOf(action: Resource): Promise<readonly string[]> {
    const { account } = this.of(action);
    return this.#userPrefixes.get(account.name) ?? (await this.lookUpUser(action));
  }

  async lookUpUser(action: Resource): Promise<readonly string[]> {
    const { account } = this.of(action);
    const prefix = this.#service.needsRoot ? [] : await asServiceUser(account);
    this.#userPrefixes.set(account.name, prefix);
    return prefix;
  }

  stampOptions(action: ServiceAction, setup: Setup): StampOptions {
    const records = recordsOf(action);
    return {
      service: this.#service,
      site: this.of(action),
      setup,
      expected: records.expected(action.name),
      proposeStamp: (identity, stamp) => records.stamp(action.name, identity, stamp),
    };
  }

  reloadOptions(action: ServiceAction, setup: Setup): ReloadOptions {
    return {
      site: this.of(action),
      setup,
      mountPoints: homesOf(action),
      log: (line) => this.#log(`${action.name} of ${action.group}: ${line}`),
    };
  }

  dataOptions(action: ServiceAction, setup: Setup): DataOptions {
    return {
      ...this.stampOptions(action, setup),
      ...this.reloadOptions(action, setup),
      node: action.node,
      followsPrograms: followsPrograms(action),
      needsSyncMount: MANIFESTS.get(action.type)?.service?.needsSyncMount ?? false,
      syncsAsPrecaution: syncsAsPrecaution(action.resources, action.name),
      names: { service: action.name, storage: storageOf(action) },
      record: () => recordOf(action),
      commit: (record) => recordsOf(action).commit(action.name, record, action.signal),
      restartFinding: () => recordsOf(action).restartFinding(action.name),
      judgeRestart: (unsafe) => recordsOf(action).judgeRestart(action.name, unsafe),
    };
  }
}
