/**
 * A set-up with its workloads running: real daemons, their clients, and the recorder. All rounds of a run share one.
 */
import { join } from 'node:path';
import { OUTAGE_LIMIT } from '../../../../src/cluster/outages/bound.ts';
import { DEFAULT_TIMEOUTS, type Timeouts } from '../../../../src/cluster/timing.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import type { ClusterStatus, OutageReport } from '../../../../src/operator/api/operator.ts';
import { MANIFESTS } from '../../../../src/resources/manifests.ts';
import { SYSTEMD } from '../../sandbox/needs.ts';
import { installProgram } from '../c-program.ts';
import { FailoverLab } from '../failover-lab.ts';
import type { Traits } from '../faults/fault.ts';
import { USUAL_INITIATOR } from '../initiator.ts';
import { keepTraces } from '../keep-traces.ts';
import { LabError, until } from '../kernel/index.ts';
import type { Answer, Lab, Machine } from '../lab.ts';
import { floatingAddress, GUEST_TIMEOUTS } from '../lab-config.ts';
import { type LabKind, openLab } from '../open-lab.ts';
import { applyCommand, holdfastCommand, programOfCommit } from '../program.ts';
import {
  type Assignment,
  assignmentsOf,
  nodeNumber,
  type WatchedGroup,
} from '../recording/record.ts';
import { Recorder, wordOf } from '../recording/recorder.ts';
import { RootFiles } from '../recording/root-files.ts';
import { StallMeter } from '../recording/stalls.ts';
import { LUN_MB, type Setup } from '../setups/setup.ts';
import { Clients } from '../workloads/clients.ts';
import type { Place, Resource, Workload } from '../workloads/workload.ts';
import { Power } from './power.ts';

export type SiteChoice = {
  readonly setup: Setup;
  /** Each becomes a group. All begin on node1. */
  readonly workloads: readonly Workload[];
  /** By default the set-up's first back end, unless a workload needs guests. */
  readonly lab?: LabKind | undefined;
  /** By default the set-up's, or Holdfast's own, or with guests a longer `detection`. */
  readonly timeouts?: Timeouts | undefined;
  /** The daemons run with the mutant `no-SABOTAGE`. */
  readonly sabotage?: string | undefined;
  /** The daemons run without systemd, so nothing replaces one that has ended. */
  readonly isUnsupervised?: true;
  /** The daemons begin with the release of this commit, and return to it at each boot. */
  readonly firstCommit?: string;
  /** The clocks of the guests can be moved. */
  readonly hasClocks?: true;
};

type Definition = { readonly name: string; readonly resources: readonly Resource[] };
export type SiteGroup = WatchedGroup & {
  /** Where the clients connect. */
  readonly address: string;
  /** A case that replaces a leg changes this. */
  readonly legs?: number[];
  readonly clients: Clients;
  readonly definition: Definition;
};

const START_LIMIT_MS = 300_000;
/** A guest has no name server. It may have cached that the files of a new package were missing. */
const FRESH_GUEST = `echo 3 > /proc/sys/vm/drop_caches; echo 'hosts: files' > /etc/nsswitch.conf`;

export const labOf = ({ setup, workloads, lab }: SiteChoice): LabKind =>
  lab ?? (workloads.some(({ needsGuests }) => needsGuests) ? 'kernel' : setup.labs[0]);

export const timeoutsOf = (choice: SiteChoice): Timeouts =>
  choice.timeouts ??
  choice.setup.timeouts ??
  (labOf(choice) === 'kernel' ? GUEST_TIMEOUTS : DEFAULT_TIMEOUTS);

export function traitsOf(choice: SiteChoice): Traits {
  const { setup, workloads } = choice;
  const lab = labOf(choice);
  const machines = setup.machines(workloads.length, lab);
  const { nodes = 3, spareMb = 0, localDisks = 0, isRouted = false } = machines;
  return { nodes, spareMb, localDisks, lab, isRouted, isReplicated: setup.isReplicated ?? false };
}

/** A group is named after its workload. A second one of that kind also gets its number. */
export const groupNames = (workloads: readonly Workload[]): readonly string[] =>
  workloads.map((workload, index) =>
    workloads.indexOf(workload) === index ? workload.name : `${workload.name}${index + 1}`,
  );

export class Site {
  readonly all: FailoverLab;
  readonly lab: Lab;
  readonly power: Power;
  readonly groups: readonly SiteGroup[];
  readonly recorder: Recorder;
  readonly rootFiles: RootFiles;
  readonly stalls: StallMeter;
  /** The kernel may record such an error in a file system, which then asks for a check in all later rounds. */
  hasHadIoErrors = false;
  /** The round ends with a restore from each archive. After I/O errors, every round does. */
  checksArchive = false;

  private constructor(
    all: FailoverLab,
    groups: readonly SiteGroup[],
    recorder: Recorder,
    stalls: StallMeter,
  ) {
    this.all = all;
    this.lab = all.lab;
    this.power = new Power(all);
    this.groups = groups;
    this.recorder = recorder;
    this.rootFiles = new RootFiles(all.lab);
    this.stalls = stalls;
  }

  /** Resolves when the clients have begun. When it fails, nothing is left. @throws LabError USAGE */
  static async open(choice: SiteChoice, say: (line: string) => void): Promise<Site> {
    const lab = await openMachines(choice, say);
    const stalls = new StallMeter(lab, timeoutsOf(choice).detectionMs / 2);
    try {
      await stalls.start();
      const all = await startDaemons(lab, choice, stalls);
      say(`${lab.nodes.length} daemons run`);
      const groups = await startGroups(all, choice);
      say(`node1 serves ${groups.map(({ name }) => name).join(', ')}`);
      const watched = groups.map(({ clients: _, definition: __, ...group }) => group);
      const recorder = await Recorder.start(all, watched);
      for (const { clients } of groups) clients.start();
      return new Site(all, groups, recorder, stalls);
    } catch (error) {
      stalls.stop();
      await lab.down();
      throw error;
    }
  }

  async close(): Promise<void> {
    for (const { clients } of this.groups) clients.stop();
    this.stalls.stop();
    // The power goes first, because it ends the recorder's open questions.
    await Promise.all([
      this.recorder.stop(),
      ...this.lab.nodes.map((node) => node.powerOff()),
    ]).finally(() => this.lab.down());
  }

  /** The newest assignment that any log shows. */
  ownerOf({ name }: Pick<SiteGroup, 'name'>): Assignment {
    return assertDefined(assignmentsOf(this.recorder, name).at(-1), `an owner of ${name}`);
  }

  /** The status of a leader that has a majority. */
  async currentStatus(): Promise<ClusterStatus | undefined> {
    for (const { id } of this.#reachable) {
      const status = await this.all.ask<ClusterStatus>(id, '/v1/status?current=true');
      if (status?.quorate && status.leader === status.node) return status;
    }
    return undefined;
  }

  /** The outages since this time, as the leader has them. Empty: there is no leader. */
  async outagesSince(at: number): Promise<readonly OutageReport[]> {
    const { node } = (await this.currentStatus()) ?? {};
    if (node === undefined) return [];
    const path = `/v1/outages?sinceMs=${at}&limit=${OUTAGE_LIMIT}`;
    return (await this.all.ask<readonly OutageReport[]>(nodeNumber(node), path)) ?? [];
  }

  /** Posts to /v1/PATH on one node after the other, until one accepts. Returns whether one has. */
  async command(path: string, body: object): Promise<boolean> {
    for (const { id } of this.#reachable)
      if ((await this.all.ask(id, `/v1/${path}`, body)) !== undefined) return true;
    return false;
  }

  /** Types `holdfast ARGUMENTS` on a node, by default on the last one that is up. */
  async holdfast(argv: string, node = this.#reachable.at(-1)): Promise<Answer> {
    return await runOn(node, () => holdfastCommand(argv));
  }

  /** Applies these groups beside the others. `flags` are further arguments. */
  async apply(
    groups: readonly object[],
    flags: string,
    node = this.#reachable.at(-1),
  ): Promise<Answer> {
    return await runOn(node, (chosen) => applyCommand(chosen, groups, `--yes ${flags}`));
  }

  get #reachable(): readonly Machine[] {
    return this.lab.nodes.filter((node) => !this.power.isAway(node));
  }
}

async function runOn(
  node: Machine | undefined,
  command: (node: Machine) => Promise<string>,
): Promise<Answer> {
  if (node === undefined || !node.isOn) return { status: -1, output: 'no node is up' };
  return await node.exec(await command(node), START_LIMIT_MS);
}

async function openMachines(choice: SiteChoice, say: (line: string) => void): Promise<Lab> {
  const { setup, workloads } = choice;
  const kind = labOf(choice);
  const refuse = (why: string) => new LabError('USAGE', why);
  if (!setup.labs.includes(kind))
    throw refuse(`the set-up ${setup.name} needs --lab ${setup.labs[0]}`);
  if (setup.hasOneGroup && workloads.length > 1)
    throw refuse(`the set-up ${setup.name} takes only one workload`);
  const machines = setup.machines(workloads.length, kind);
  for (const workload of workloads) {
    if ((workload.route !== undefined) !== (machines.isRouted ?? false))
      throw refuse(`${workload.name} does not fit the network of the set-up ${setup.name}`);
    if (workload.needsGuests && kind !== 'kernel')
      throw refuse(`${workload.name} needs --lab kernel`);
    const isAlone = workloads.indexOf(workload) === workloads.lastIndexOf(workload);
    if (!isAlone && (workload.fixedDirectory || workload.needsGuests || workload.route))
      throw refuse(`a node can run only one ${workload.name}`);
  }
  const needs = Object.assign(
    {},
    SYSTEMD,
    machines.needs,
    ...workloads.map((workload) => workload.needs),
  );
  const memoryMb = 512 * (1 + Math.ceil(workloads.length / 2));
  return await openLab(kind, {
    ...machines,
    needs,
    lunSizeMb: LUN_MB,
    memoryMb,
    clocks: choice.hasClocks ?? false,
    say,
  });
}

async function startDaemons(
  lab: Lab,
  choice: SiteChoice,
  stalls: StallMeter,
): Promise<FailoverLab> {
  const { setup, workloads, sabotage } = choice;
  for (const workload of workloads) await workload.prepare?.(lab);
  const isScsiGuest = lab.kind === 'kernel' && setup.machines(1, 'kernel').transport !== 'nvme';
  const script = [
    ...(lab.kind === 'kernel' ? [FRESH_GUEST] : []),
    ...(isScsiGuest ? [USUAL_INITIATOR] : []),
    ...new Set(workloads.flatMap(({ afterBoot }) => afterBoot ?? [])),
  ];
  if (lab.kind === 'kernel') await lab.storage.ok(FRESH_GUEST);
  const all = await FailoverLab.start({
    lab,
    ...(await setup.prepare?.(lab, workloads.length)),
    groups: [],
    clients: false,
    bundled: true,
    ...(choice.firstCommit && { program: await programOfCommit(choice.firstCommit) }),
    sabotage,
    timeouts: timeoutsOf(choice),
    underSystemd: choice.isUnsupervised ? undefined : (setup.environment ?? {}),
    async afterBoot(node) {
      await node.ok(['set -e', ...script].join('\n'), START_LIMIT_MS);
      await setup.afterBoot?.(node);
      await stalls.startOn(node);
    },
    say: () => {},
  });
  await all.whole();
  return all;
}

/** Starts one group after the other, because several first starts starve a guest. */
async function startGroups(
  all: FailoverLab,
  { setup, workloads }: SiteChoice,
): Promise<readonly SiteGroup[]> {
  const { lab } = all;
  const stamper = await installProgram(lab, join(import.meta.dirname, '../recording/stamper.c'));
  const groups: SiteGroup[] = [];
  for (const [index, workload] of workloads.entries()) {
    const name = assertDefined(groupNames(workloads)[index], 'a name');
    const directory = setup.directory ?? workload.fixedDirectory ?? `/srv/${name}`;
    const { route } = workload;
    const address = route?.entrance ?? floatingAddress(index);
    const place = { lab, group: name, index, address, directory };
    const { keys, mountOptions = [], resources } = await workload.define(place);
    const { stamps, luns, directories, mirror, create, ...storage } = await setup.storage(
      place,
      mountOptions,
    );
    const stampers = (stamps === null ? [] : [stamps]).map(({ needs, at, devices }) => ({
      name: 'stamper',
      type: 'application',
      needs,
      command: [stamper.onNode, `${at}`, ...devices],
    }));
    const definition = {
      name,
      ...keys,
      preferred: ['node1'],
      resources: [...storage.resources, ...resources, ...stampers],
    };
    const secret = await startGroup(all, definition, workload, place, create);
    const clients = new Clients(workload, { ...place, secret });
    const program = workload.program(place);
    groups.push({
      name,
      address,
      addresses: route?.addresses ?? [address],
      ...(route && { routeLagMs: route.lagMs }),
      luns,
      ...(mirror && { legs: lab.nodes.map(() => mirror.disk) }),
      ...(setup.isReplicated && { isReplicated: true }),
      directories,
      program,
      hasStamper: stamps !== null,
      monitorMs: Math.max(...resources.map(monitorMsOf)),
      ...workload.recorded,
      clients,
      definition,
    });
  }
  return groups;
}

/** The workloads keep the timeouts of their types. */
function monitorMsOf({ type }: Resource): number {
  const { timeouts } = assertDefined(MANIFESTS.get(type), `the type ${type}`);
  return timeouts.monitorIntervalMs + timeouts.monitorTimeoutMs;
}

/** Returns the secret of the clients. @param afterApply the arguments of a `holdfast` command that the start needs */
export async function startGroup(
  all: FailoverLab,
  definition: Definition,
  workload: Workload,
  place: Place,
  afterApply?: string,
): Promise<string> {
  const first = all.lab.guest(1);
  await first.ok(await applyCommand(first, [definition], '--no-wait'), START_LIMIT_MS);
  const logs = () => `The logs: ${keepTraces(all.lab, 'chaos')}`;
  if (afterApply !== undefined) {
    const { status, output } = await first.exec(await holdfastCommand(afterApply), START_LIMIT_MS);
    if (status !== 0)
      throw new LabError('GUEST_COMMAND_FAILED', `${afterApply}: ${output}. ${logs()}`);
  }
  let last = '';
  const ownerIfServed = async () => {
    const group = (await all.status(2))?.groups.find(({ group: name }) => name === definition.name);
    last = JSON.stringify(group) ?? last;
    // A recipe must work at the first attempt.
    const failure = group?.failures.find(({ code }) =>
      /RECOVERY_FAILED|APPLICATION_EXITED/.test(code),
    );
    if (failure !== undefined)
      throw new LabError('EXPECTATION_FAILED', `${definition.name} does not start: ${last}`);
    return group !== undefined && wordOf(group) === 'served' && group.owner;
  };
  const bound = { what: `${definition.name} is served`, limitMs: START_LIMIT_MS, intervalMs: 250 };
  const owner = all.lab.guest(
    nodeNumber(await until(ownerIfServed, bound, () => `${last}. ${logs()}`)),
  );
  const output = await owner.ok(
    `set -e; cd /; ${workload.admit?.(place) ?? ':'}\nsync -f ${place.directory}`,
    START_LIMIT_MS,
  );
  return /(\w*)\s*$/.exec(output)?.[1] ?? '';
}
