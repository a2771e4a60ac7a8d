/** The ports of production's driver on one simulated machine. */

import type { World } from '../../../src/daemon/world.ts';
import { IdleProof } from '../../../src/fencing/idle-proof.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Random } from '../../../src/lib/random.ts';
import { failure, success } from '../../../src/lib/result.ts';
import type { Mesh } from '../../../src/mesh/mesh.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import { createDiskAgent } from '../../../src/resources/storage/disk/agent.ts';
import { PowerFenceAgent } from '../../../src/resources/storage/power-fence/agent.ts';
import type { LockPort } from '../../../src/volume/lock-port.ts';
import {
  AddressAgent,
  type AgentOptions,
  type Agents,
  ApplicationAgent,
  FilesystemAgent,
} from './agents.ts';
import type { FreezableClock } from './freezable-clock.ts';
import type { GuardianProcess } from './guardian-process.ts';
import { isOnClientNetwork } from './hellos.ts';
import type { Kernel } from './kernel.ts';
import type { Machine } from './machine.ts';
import { SimulatedMirrorPort } from './mirror/port.ts';
import { Mount } from './mount.ts';
import { fenceProgramsOf } from './power.ts';
import { DatabaseAgent } from './replica/agent.ts';
import { SanDevice } from './san-device.ts';
import { GroupFile } from './volume/group-file.ts';

/** Some day: every history begins on it. */
export const EPOCH_MS = 1_800_000_000_000;

/** No daemon can stop an agent that ignores its signal. It has so long to undo what comes up late. */
const UNDO_MS = 50;

export type Parts = {
  readonly machine: Machine;
  readonly kernel: Kernel;
  readonly clock: FreezableClock;
  readonly mesh: Mesh;
  readonly guardian: GuardianProcess;
  readonly random: Random;
};

export function worldOf(parts: Parts): Omit<World, 'record' | 'crash'> {
  const { machine, clock, mesh, guardian } = parts;
  const { cluster, name, life } = machine;
  const quiet = (): void => undefined;
  const say = (event: string, facts: object = {}): void => cluster.score.note(name, event, facts);
  let secrets = 0;
  // The codec checks the form of a pairing's secret.
  const inForm = (secret: string): string =>
    cluster.legs.length > 0 ? Buffer.from(secret).toString('hex').padEnd(64, '0') : secret;
  return {
    clock,
    log: machine.log.open(clock),
    mesh,
    openWitness: async () =>
      cluster.witness.open(name, clock, () => machine.daemon?.driver.witness.record ?? null),
    ...(cluster.options.watermarks
      ? { rollback: machine.log.rollbackOptions(machine.peerId) }
      : {}),
    openVolumes: async (notify) => cluster.openVolumes(parts, notify),
    openLocks: async () => lockPortOf(parts),
    ...(cluster.options.tcp && { clientTcp: cluster.tcp.portOf(machine, parts.kernel, clock) }),
    mirrors: {
      open: ({ group }) =>
        new SimulatedMirrorPort(assertDefined(cluster.mirrorUnder(group), 'a mirror'), parts),
      held: () => cluster.mirrors.flatMap((mirror) => mirror.heldBy(parts.kernel)),
    },
    beforeCopy: { runBeforeCopy: async () => {} },
    encryption: {
      prepareTrial: async () => ({
        run: async () => !cluster.mirrors.some((mirror) => mirror.blocksEncryption),
      }),
      acceptLockKey: async () => {},
    },
    hasThreadInStorage: () => machine.hasThreadInStorage,
    agents: agentsOf(parts),
    guardian,
    logger: { debug: quiet, info: say, warn: say, error: say, flush: () => Promise.resolve() },
    secret: () => inForm(`${name}-${life}-${++secrets}`),
    wallMs: () => EPOCH_MS + cluster.clock.now() + cluster.wallSkewMs,
    observe: (news) => cluster.heard(machine, news),
    selfFence: (cause) => machine.selfFence(cause),
  };
}

/** A daemon that stalls or has ended reads no request. */
function lockPortOf({ kernel, clock }: Parts): LockPort {
  const port = kernel.fileLocks.open();
  const next: LockPort['next'] = async () => {
    const request = await port.next();
    return await new Promise((heard) => clock.run(() => heard(request)));
  };
  return { ...port, next };
}

function agentsOf({ machine, kernel, clock, random }: Parts): Agents {
  const { cluster, name } = machine;
  const { san, sabotage } = cluster;
  const options: AgentOptions = {
    clock,
    kernel,
    illness: () => machine.illness,
    mount: (group, epoch) => {
      const mirror = cluster.mirrorUnder(group);
      if (mirror !== undefined) return mirror.mount(kernel, name, epoch);
      cluster.checkers.mounts.opened(group, name, epoch, cluster.lun(group).takenBy);
      return new Mount({
        lun: cluster.lun(group),
        host: name,
        kernel: kernel.clock,
        later: (delayMs, action) => kernel.later(delayMs, action),
        san,
        epoch,
      });
    },
    fileOf: (group, epoch) => {
      const database = cluster.databaseUnder(group);
      if (database !== undefined) return database.inKernel(kernel).primary ?? undefined;
      const shared = cluster.volumeUnder(group)?.on(name);
      return shared ? new GroupFile(shared, group, epoch) : kernel.mounts.get(group);
    },
    isStoragePaused: () => san.isPaused(name),
    ended: (group, ...how) => {
      cluster.tcp.applicationEnded(machine, group);
      cluster.checkers.harm.applicationEnded(name, group, ...how);
    },
    mounted: (group, mount) => cluster.mounted(machine, group, mount),
    read: (group, mount, records) => cluster.wasRead(group, mount, records),
    acts: (act) => cluster.acted(machine, act),
    shown: (group) => cluster.shown(group),
    isAnswered: (group) => {
      const isLinked = ({ illness }: Machine) =>
        isOnClientNetwork(illness) && !illness.portIsolated;
      const others = cluster.answering(group).filter((other) => other !== machine);
      if (!cluster.options.routed && isLinked(machine) && others.some(isLinked)) return true;
      for (const { darkExcuse } of cluster.machines) darkExcuse.unanswered(group);
      return false;
    },
    comesUpLate: (isAddress) => {
      // A late application is a limit of P5 in docs/reference/guarantees.md. A late address has no excuse.
      if (!isAddress) machine.excuse.thawed(UNDO_MS);
      cluster.judgeAfter(UNDO_MS);
    },
    sabotage,
  };
  const log = (line: string): void => cluster.score.note(name, line);
  const standard = new Map<string, ResourceAgent>([
    ['disk', diskAgent({ machine, kernel, clock, random })],
    [
      'power-fence',
      new PowerFenceAgent({ clock, log, programs: fenceProgramsOf({ machine, clock }) }),
    ],
    ['filesystem', new FilesystemAgent(options)],
    ['floating-ip', new AddressAgent(options)],
    ['application', new ApplicationAgent(options)],
    ['postgresql', new DatabaseAgent(options, cluster)],
    ['systemd', new ApplicationAgent(options)],
  ]);
  return cluster.agentsOf(standard, options);
}

/** Production's agent; what is watched is the moment at which a takeover has returned. */
function diskAgent({ machine, kernel, clock, random }: Omit<Parts, 'mesh' | 'guardian'>) {
  const { cluster, name } = machine;
  const { san, sabotage } = cluster;
  const agent = createDiskAgent({
    initiator: name,
    clock,
    open: async ({ device }) => {
      const lun = cluster.lun(String(device).replace(/^.*#/, ''));
      return new SanDevice({ san, lun, host: name, kernel: clock, random });
    },
    proveIdle: async (device) => {
      const group = (device as SanDevice).lun.name;
      const [mount] = kernel.unwritten(group);
      if (mount === undefined || sabotage.has('idle-proof')) {
        return success(new IdleProof([]));
      }
      return failure({ code: 'DISK_MOUNTED', device: group, users: [`epoch ${mount.epoch}`] });
    },
  });
  const start: ResourceAgent['start'] = async (definition, context) => {
    const outcome = await agent.start(definition, context);
    if (outcome.status === 0) cluster.takenOver(context.group, context.epoch);
    if (outcome.status === 0)
      cluster.checkers.twins.taken(context.group, name, machine.illness.initiator ?? name);
    return outcome;
  };
  // Only a twin, or a former twin, reports a name. So other histories have no more messages.
  agent.initiators = () => {
    if (machine.illness.initiator !== null) return [machine.illness.initiator];
    cluster.checkers.twins.renamed(name);
    return machine.daemon?.driver.replica.state.members[name]?.initiators ? [machine.peerId] : [];
  };
  if (!sabotage.has('defence')) return { ...agent, start };
  return { ...agent, start, watch: () => undefined, monitor: agent.resume };
}
