/** The switch on the clients' network loses a VLAN, isolates its ports, or answers in the name of a node. */
import { setTimeout as pause } from 'node:timers/promises';
import { CLIENT_ROUNDS, ROUND_MS } from '../../../../src/detector/client-network.ts';
import { powerLoss } from '../faults/machine.ts';
import { missingVlan } from '../faults/network.ts';
import { daemonHang } from '../faults/process.ts';
import { PUBLIC, tapOf } from '../kernel/network.ts';
import type { Round } from '../loop/round.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import { answered, groupWhen, hiccup, servedElsewhere } from './steps.ts';

/** Longer than the way from a lost VLAN to the move. */
const LONGER_THAN_A_MOVE_MS = 30_000;
/** A link needs a hello and its answer, after the first round has opened the sockets. */
export const UNTIL_LINKED_MS = 5 * ROUND_MS;

/** Changes a flag of the node's port. The port is made again when the node boots. */
const portWith = (flag: string, wanted: 'on' | 'off' = 'on') =>
  hiccup(`port-${flag}`, async ({ site, node }) => {
    const set = (value: string) =>
      site.lab.client.run(['bridge', 'link', 'set', 'dev', tapOf(node.id, PUBLIC), flag, value]);
    await set(wanted);
    // A node without power may have no port.
    return () =>
      set(wanted === 'on' ? 'off' : 'on').catch((error: unknown) => {
        if (!/Cannot find/.test(String(error))) throw error;
      });
  });

/** The hang ends the owner's hellos long before the failover is decided. */
async function failOverBesideStandbyWithoutVlan(round: Round): Promise<void> {
  const { owner, standby, other, epoch } = round.roles();
  // After an earlier case, the nodes may not have heard each other again. No node could then tell the two apart.
  await groupWhen(round, other, 'no node has a warning', ({ preflight }) =>
    preflight.every(({ code }) => code !== 'CLIENT_NETWORK_SILENT'),
  );
  await round.inject(missingVlan, standby);
  await groupWhen(round, other, `${standby.name} has a warning`, ({ preflight }) =>
    preflight.some(({ node, code }) => node === standby.name && code === 'CLIENT_NETWORK_SILENT'),
  );
  await round.inject(daemonHang, owner);
  await pause(3_500);
  await round.inject(powerLoss, owner);
  const next = await servedElsewhere(round, owner, epoch);
  round.check('the node with the VLAN has the group', next === other);
}

async function loseVlan(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await round.inject(missingVlan, owner);
  const { why } = await groupWhen(
    round,
    standby,
    'the group is not served',
    ({ served }) => !served,
  );
  round.check('the reason names the network', /cut off from the clients' network/.test(why), why);
  const next = await servedElsewhere(round, owner, epoch);
  await groupWhen(round, next, `${owner.name} has a warning`, ({ preflight }) =>
    preflight.some(({ node, code }) => node === owner.name && code === 'CLIENT_NETWORK_SILENT'),
  );
}

/** The hellos are broadcasts. The client knows the owner's MAC address, and needs none. */
async function loseVlanAfterPeers(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(portWith('bcast_flood', 'off'), owner);
  await pause(LONGER_THAN_A_MOVE_MS + CLIENT_ROUNDS * 1_000);
  round.check('the group stays while clients reach it', round.roles().epoch === epoch);
  await round.inject(missingVlan, owner);
  await servedElsewhere(round, owner, epoch);
}

/** The checkers `needless-harm` and `status` judge it. */
async function isolatePorts(round: Round): Promise<void> {
  const { owner } = round.roles();
  // Nodes that have never heard each other give no warning, and the group may be only a moment old.
  await pause(UNTIL_LINKED_MS);
  for (const node of round.site.lab.nodes) await round.inject(portWith('isolated'), node);
  await pause(LONGER_THAN_A_MOVE_MS);
  await groupWhen(
    round,
    owner,
    'it serves, with a warning',
    (group) => group.served && group.mayBeUnreachable === true,
  );
}

/** The switch answers from the neighbour table of the client, which has just talked to the owner. */
async function dieBehindArpCache(round: Round): Promise<void> {
  const { lab, all } = round.site;
  const { owner, epoch } = round.roles();
  const endSuppression = await round.inject(portWith('neigh_suppress'), owner);
  await answered(round);
  const entry = await lab.client.run(['ip', 'neighbour', 'show', round.group.address]);
  round.check('the switch knows the address', entry.includes('lladdr'), entry);
  await round.inject(powerLoss, owner);
  const hasNewOwner = () => {
    const { epoch: newest, at } = round.site.ownerOf(round.group);
    return newest > epoch && round.group.clients.isAnsweredSince(at);
  };
  await round.until(
    'the clients get answers within half a lease',
    hasNewOwner,
    all.timeouts.leaseMs / 2,
  );
  await servedElsewhere(round, owner, epoch);
  await endSuppression();
}

export const CLIENT_NETWORK_CASES: readonly Case[] = [
  {
    site: NATIVE,
    name: 'missing-vlan',
    about: "the owner's switch port loses the clients' VLAN, and the group moves",
    play: loseVlan,
  },
  {
    site: NATIVE,
    name: 'vlan-after-peers',
    about: 'only clients reach the owner, then its port loses their VLAN too, and the group moves',
    play: loseVlanAfterPeers,
  },
  {
    site: NATIVE,
    name: 'isolated-ports',
    about: 'the switch keeps the nodes from each other, and nothing moves',
    play: isolatePorts,
  },
  {
    site: NATIVE,
    name: 'standby-without-vlan',
    about: "a standby lacks the clients' VLAN, and a slow failover chooses the other one",
    play: failOverBesideStandbyWithoutVlan,
  },
  {
    site: NATIVE,
    name: 'arp-cache',
    about: 'the switch answers ARP for a dead owner, and the failover does not wait for the lease',
    play: dieBehindArpCache,
  },
];
