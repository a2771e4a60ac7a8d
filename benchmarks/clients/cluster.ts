/** Three nodes of Holdfast that run one service with the file of `holdfast recipe`. */
import { DEFAULT_TIMEOUTS, VIRTUAL_MACHINE_TIMEOUTS } from '../../src/cluster/timing.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import type { MirrorStatus } from '../../src/operator/api/schemas.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import { FailoverLab } from '../../test/tools/lab/failover-lab.ts';
import { until } from '../../test/tools/lab/kernel/index.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { FLOATING_IP, GROUP, MOUNT_POINT } from '../../test/tools/lab/lab-config.ts';
import { startGroup } from '../../test/tools/lab/loop/site.ts';
import { openLab } from '../../test/tools/lab/open-lab.ts';
import { formatLegs, mountLeg, replicatedIn } from '../../test/tools/lab/setups/replicated.ts';
import type { Resource } from '../../test/tools/lab/workloads/workload.ts';
import { COMPILER } from '../../test/tools/sandbox/needs.ts';
import { faultNamed } from '../failover/faults.ts';
import type { Scenario, SetUp } from './scenarios.ts';
import type { Login, Service } from './services.ts';
import type { Run } from './summary.ts';
import { buildClients, LONG_COMMAND_MS, runTrial, type Trial } from './trial.ts';

export type Cluster = Pick<Trial, 'service' | 'program' | 'login'> & {
  readonly all: FailoverLab;
  /** Null: the service has no target. */
  readonly recoveryTime: string | null;
};

/** Enough for pgbench's tables, and for the log that PostgreSQL's defaults allow. */
const LUN_MB = 4_096;

export function openServiceLab(service: Service, luns: number, say: (line: string) => void) {
  const needs = { ...COMPILER, ...service.workload.needs, ...service.library.needs };
  return openLab('native', { nodes: 3, luns, lunSizeMb: LUN_MB, needs, say });
}

/** With the journal that `holdfast disk format` gives a disk of this size. */
export function formatCommand(lun: number): string {
  const device = `/dev/lab/lun${lun}`;
  return `mkfs.ext4 -qF -m0 -J size=16 -E lazy_itable_init=0 ${device} && blockdev --flushbufs ${device}`;
}

export type ClusterOptions = {
  readonly setUp: SetUp;
  /** Replaces the one that the recipe prints. */
  readonly recoveryTime?: string | undefined;
  /** The `holdfast.js` of the daemons. Default: that of the work tree. */
  readonly daemon?: string;
};

export async function startCluster(
  lab: Lab,
  service: Service,
  options: ClusterOptions,
): Promise<Cluster> {
  const { workload } = service;
  const program = await buildClients(service, lab.directory);
  const isReplicated = options.setUp === 'replicated';
  if (isReplicated) await formatLegs(lab);
  const all = await FailoverLab.start({
    lab,
    ...(isReplicated && { afterBoot: mountLeg }),
    groups: [],
    timeouts: options.setUp === 'virtual' ? VIRTUAL_MACHINE_TIMEOUTS : DEFAULT_TIMEOUTS,
    clients: false,
    bundled: true,
    ...(options.daemon !== undefined && { program: options.daemon }),
    say: () => {},
  });
  await all.whole();
  const place = { lab, group: GROUP, index: 0, address: FLOATING_IP, directory: MOUNT_POINT };
  const recipe = await workload.define(place);
  const resources: readonly Resource[] = [
    ...(isReplicated ? [replicatedIn(MOUNT_POINT)] : await sharedDisk(lab, recipe.mountOptions)),
    ...recipe.resources.map((resource) => withTarget(resource, options)),
  ];
  const printed = await startGroup(
    all,
    { name: GROUP, ...recipe.keys, resources },
    workload,
    place,
    isReplicated ? `mirror create ${GROUP}` : undefined,
  );
  const login: Login = { address: FLOATING_IP, secret: service.secret ?? printed };
  const target = assertDefined(resources.at(-1), 'the service')['recovery-time'];
  return { all, service, program, login, recoveryTime: target === undefined ? null : `${target}` };
}

async function sharedDisk(lab: Lab, options: readonly string[] = []): Promise<readonly Resource[]> {
  await lab.guest(1).ok(formatCommand(0), LONG_COMMAND_MS);
  return [
    { name: 'lun', type: 'disk', ...(await lab.diskParameters(0)) },
    { type: 'filesystem', disk: 'lun', directory: MOUNT_POINT, options },
  ];
}

/** A group without a mirror needs no wait. */
export async function untilMirrorsAre(
  all: FailoverLab,
  wanted: MirrorStatus['state'],
): Promise<void> {
  const holds = async () =>
    (await all.status(3))?.groups.every(({ mirrors = [] }) =>
      mirrors.every(({ state }) => state === wanted),
    );
  await until(holds, {
    what: `each mirror is ${wanted}`,
    limitMs: LONG_COMMAND_MS,
    intervalMs: 250,
  });
}

/** It names the rate too, so another version of Holdfast gets the same limit on the log. */
function withTarget(resource: Resource, { setUp, recoveryTime }: ClusterOptions): Resource {
  const { 'recovery-time': printed, ...rest } = resource;
  if (printed === undefined || setUp === 'untuned' || setUp === 'replicated') return rest;
  const rate = MANIFESTS.get(String(resource['type']))?.service?.recoveryRate;
  return { ...rest, 'recovery-time': recoveryTime ?? printed, 'recovery-rate': rate };
}

/** Begins with a whole cluster, and gives the old owner its power back at the end. */
export async function runFault(
  { all, service, program, login }: Cluster,
  name: Scenario['fault'],
  how: Pick<Trial, 'clients' | 'options' | 'load'>,
): Promise<Run> {
  const fault = faultNamed(name);
  await all.whole();
  await all.cluster.settled();
  await untilMirrorsAre(all, 'redundant');
  const owner = await all.served();
  const inject = () => fault.inject(all, owner);
  const run = await runTrial({ client: all.lab.client, service, program, login, inject, ...how });
  const next = await all.served({ not: owner.id, after: owner.epoch });
  const timeline = (await all.timelines(next.id)).find(({ epoch }) => epoch === next.epoch);
  await fault.repair(all, owner);
  const phases = Object.entries(timeline?.phasesMs ?? {});
  return {
    ...run,
    phasesMs: Object.fromEntries(phases.map(([key, ms]) => [key, Math.round(ms)])),
    ...(timeline && { timelineMs: Math.round(timeline.totalMs) }),
  };
}
