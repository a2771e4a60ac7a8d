/** Operators change the times and the addresses, and replace machines. */
import type { Timeouts } from '../../../../src/cluster/timing.ts';
import { AdmissionServer } from '../../../../src/operator/orders/admission-server.ts';
import type { Cluster } from '../cluster.ts';
import type { Fault, Target } from '../faults.ts';
import { networkFaults } from './networks.ts';
import { ask, REPLACED } from './operators.ts';

const by = 'simulation';
const RETRY_MS = 300;
const CUT_MS = 600;
const VOUCH_MS = 3_000;

function setTimeouts(cluster: Cluster, wanted: Timeouts): void {
  const via = cluster.leader() ?? cluster.machines.find(({ isAwake }) => isAwake);
  if (via !== undefined) ask(via, { kind: 'set-timeouts', wanted, by });
}

/** The operator repeats `invite --replace` and `join --replace` at the leader until they succeed. */
function replace(target: Target, replaces: string): void {
  const { cluster, machine, amount } = target;
  const { name: node, number } = machine;
  const config = cluster.configOf(node);
  const peerId = `${replaces}+`;
  const invitation = `invitation-${peerId}`;
  const { addresses } = cluster.memberOf(number);
  const request = { clusterId: config.clusterId, node, peerId, addresses, proof: new Uint8Array() };
  const terms = { peerId: invitation, node, role: 'voter', replaces, expiresAtMs: 4e12 } as const;
  const attempt = async (): Promise<void> => {
    if (machine.peerId !== replaces) return;
    cluster.clock.schedule(RETRY_MS, () => void attempt());
    const via = cluster.leader();
    if (via?.daemon == null || !via.isAwake) return;
    const { runtime } = via.daemon;
    await runtime.submit({ kind: 'invite', ...terms, by }, RETRY_MS);
    const reply = await new AdmissionServer(runtime, config).answer({
      invitation,
      request,
      over: 'ic1',
    });
    if (!reply.ok || machine.peerId !== replaces) return;
    cluster.isReplacing = false;
    cluster.replace(node, reply.value.members);
    vouchForOldMachine(cluster);
    if (amount % 2 === 0) cutOffHalfway(target, CUT_MS);
  };
  cluster.isReplacing = true;
  void attempt();
}

/** No board answers for a machine that was replaced, so the operator says that it is off. */
function vouchForOldMachine(cluster: Cluster): void {
  if (!cluster.options.groups.some(({ powerFence }) => powerFence)) return;
  cluster.clock.schedule(VOUCH_MS, () => {
    const via = cluster.leader();
    const groups = Object.entries(via?.daemon?.driver.replica.state.groups ?? {})
      .filter(([, { powerDuties }]) => powerDuties.some(({ node }) => node.endsWith('(replaced)')))
      .map(([name]) => name);
    if (via !== null && groups.length > 0) ask(via, { kind: 'vouch', nodes: [], groups, by });
    vouchForOldMachine(cluster);
  });
}

/** Isolates the new machine as soon as it has the first part of the cluster's past. */
function cutOffHalfway(target: Target, patienceMs: number): void {
  const { cluster, machine } = target;
  if (machine.daemon?.driver.replica.appliedIndex === 0) {
    if (patienceMs > 0) cluster.clock.schedule(0.5, () => cutOffHalfway(target, patienceMs - 0.5));
    return;
  }
  const heal = networkFaults
    .find(({ name }) => name === 'isolated')
    ?.begin({ ...target, amount: 2 });
  cluster.clock.schedule(CUT_MS, () => heal?.());
}

export const settingFaults: readonly Fault[] = [
  {
    name: 'timeouts-changed',
    rate: 8,
    longestMs: 2_500,
    begin: ({ cluster, machine, amount }) => {
      const { timeouts } = cluster.configOf(machine.name);
      const choices = [
        { ...timeouts, leaseMs: timeouts.leaseMs + 900 },
        { detectionMs: 300, leaseMs: 900 },
        { ...timeouts, detectionMs: 50 },
      ] as const;
      setTimeouts(cluster, choices[amount % choices.length] ?? choices[0]);
      return () => setTimeouts(cluster, timeouts);
    },
  },
  {
    name: 'address-changed',
    rate: 4,
    longestMs: 1,
    begin: ({ cluster, machine, other, amount }) => {
      // A member that misses new addresses on all interconnects is cut off for good, so only one changes.
      const [interconnect, spare] = cluster.interconnects;
      const addresses = { [machine.name]: `10.1.9.${machine.number}:${1_024 + (amount % 1_000)}` };
      if (interconnect !== undefined && spare !== undefined && !cluster.isReplacing)
        ask(other, { kind: 'set-interconnect', interconnect, addresses, by });
      return undefined;
    },
  },
  {
    name: REPLACED,
    rate: 2,
    longestMs: 1,
    begin: (target) => {
      const { cluster, machine } = target;
      if (!cluster.isReplacing && cluster.isAdmitted(machine.name)) replace(target, machine.peerId);
      return undefined;
    },
  },
];
