/** Members that have lost writes, and members that send what no correct node sends. */

import { Driver } from '../../../../src/daemon/driver.ts';
import { isBeyond, placeAfter } from '../../../../src/daemon/members/rollback-guard.ts';
import { Runtime } from '../../../../src/daemon/runtime.ts';
import type { RaftMessage, RaftStatus } from '../../../../src/raft/types.ts';
import { checkOutdated } from '../checkers/outdated.ts';
import type { Fault } from '../faults.ts';
import type { Daemon, Machine } from '../machine.ts';

/** A copy answers under the name of its machine, and knows as little as one that was rolled back. */
const twins = new WeakMap<Machine, Runtime[]>();

/** No cluster can recognise a loss that the reachable peers never heard of. Any peer may be the only one. */
function isKnownToAll(machine: Machine): boolean {
  const { cluster, peerId, log } = machine;
  // The new machine of a replaced member has heard of nothing.
  if (cluster.isReplacing) return false;
  const old = placeAfter(log.backup);
  const peers = cluster.machines.filter(
    (other) => other !== machine && cluster.isAdmitted(other.name),
  );
  return peers.every(
    (peer) =>
      !peer.isRolledBack &&
      !twins.get(peer)?.some((twin) => twin.isRunning) &&
      peer.log.watermarks.some(
        (watermark) => watermark.peerId === peerId && isBeyond(watermark, old),
      ),
  );
}

/** A second daemon on an old copy. It hears all that the first one hears, and its heartbeats reach every peer. */
function startTwin(machine: Machine, { clock, driver, runtime, mesh }: Daemon): Runtime {
  const { cluster, name, peerId } = machine;
  const disk = machine.log.copy(machine.log.backup);
  const nothing = (): void => undefined;
  const idle = { start: async () => nothing(), stop: async () => nothing() };
  const start = { config: cluster.configOf(name), restored: disk.restored(), seed: 1 };
  const incarnation = driver.incarnation + 500;
  const watermarks = { peerId, found: disk.watermarks };
  const twin = new Runtime(new Driver({ ...start, incarnation, watermarks }, clock.now()), {
    ...runtime.world,
    pings: { send: nothing, receive: () => [], close: nothing },
    log: disk.open(clock),
    rollback: disk.rollbackOptions(peerId),
    agents: new Map(),
    guardian: { ...idle, send: nothing, onExit: nothing, condition: () => 'asleep', kill: nothing },
    mesh: {
      ...idle,
      admit: nothing,
      reset: nothing,
      sendControl: nothing,
      probe: async () => 'silent',
      events: (handler) => mesh.events(handler),
      sendRaft: (message) => checkOutdated(cluster.report, message),
      sendHeartbeat: (...what) => {
        cluster.effects.count('message-faulty');
        mesh.sendHeartbeat(...what);
      },
    },
    record: nothing,
    observe: nothing,
    crash: (error) => {
      if (!disk.isCondemned) cluster.report('no crash', name, `its copy: ${error}`);
    },
  });
  twin.start();
  return twin;
}

/** A term near the end of all terms, an unreadable entry, and an unreadable snapshot. */
function faultyFrames(ends: { from: string; to: string }, victim: RaftStatus): RaftMessage[] {
  const { lastIndex: prevIndex, lastTerm: prevTerm, configuration } = victim;
  const next = { index: prevIndex + 1, term: victim.term + 1 };
  const head = { ...ends, term: next.term, readId: 1 };
  const append = { ...head, kind: 'append', prevIndex, prevTerm } as const;
  const data = Uint8Array.of(1, 2, 3);
  return [
    { ...append, term: Number.MAX_SAFE_INTEGER - 1, entries: [], commitIndex: 0 },
    { ...append, entries: [{ kind: 'command', ...next, data }], commitIndex: next.index },
    {
      ...head,
      kind: 'snapshot',
      meta: { ...next, configuration },
      offset: 0,
      last: true,
      chunk: data,
    },
  ];
}

export const memberFaults: readonly Fault[] = [
  {
    name: 'rolled-back',
    rate: 8,
    longestMs: 1_200,
    begin: ({ machine }) => {
      if (machine.isRolledBack || !isKnownToAll(machine)) return undefined;
      machine.rollBack(machine.log.backup);
      return () => machine.undoRollback();
    },
  },
  {
    name: 'copy-runs',
    rate: 4,
    longestMs: 900,
    begin: ({ machine }) => {
      const { daemon, isAwake, isRolledBack } = machine;
      if (daemon === null || !isAwake || isRolledBack || !isKnownToAll(machine)) return undefined;
      const twin = startTwin(machine, daemon);
      twins.set(machine, [...(twins.get(machine) ?? []), twin]);
      return () => twin.stop();
    },
  },
  {
    name: 'faulty-frame',
    rate: 4,
    longestMs: 1,
    begin: ({ cluster, machine, amount }) => {
      for (const { name: to, daemon } of cluster.machines) {
        if (daemon === null || !machine.isAwake) continue;
        const frames = faultyFrames({ from: machine.name, to }, daemon.driver.raft.status());
        const frame = frames[amount % frames.length];
        if (frame !== undefined) machine.daemon?.mesh.sendFaulty(frame);
      }
      return undefined;
    },
  },
];
