/** Clients that wait for an owner that dies, and clients that connect while a group changes its owner. */
import { setTimeout as pause } from 'node:timers/promises';
import { SilentClients } from '../../../linux/network/routed-stage.ts';
import type { Fault } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { move } from '../faults/operator.ts';
import { applicationKill } from '../faults/process.ts';
import { LEDGER_PORT } from '../lab-config.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { ledger } from '../workloads/ledger.ts';
import type { Resource } from '../workloads/workload.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import { answered, said, servedElsewhere, severe } from './steps.ts';

/** While this file exists, the slow start fails on every node. */
const BROKEN = '/lab/broken-start';
const MANY = 10_000;
const CROWD_PORT = 7999;
const CONNECT_EVERY_MS = 50;
/** Longer than the checker `hung-clients` allows. */
const WATCHED_MS = 3_000;

function startingSlowly(resource: Resource): Resource {
  if (resource.type !== 'application') return resource;
  const command = [
    'sh',
    '-c',
    `sleep 2; test ! -e ${BROKEN} && exec "$@"`,
    'sh',
    ...(resource['command'] as string[]),
  ];
  return { ...resource, command };
}

/** The address is there two seconds before the ledger listens. */
const SLOW_START: SiteChoice = {
  ...NATIVE,
  workloads: [
    {
      ...ledger,
      define: async (place) => ({
        resources: (await ledger.define(place)).resources.map(startingSlowly),
      }),
    },
  ],
};

const clientsOf = ({ site }: Round) => new SilentClients('ip', 'netns', 'exec', site.lab.namespace);

/** The checker `hung-clients` judges it. */
async function leaveClientWaiting(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
  await pause(WATCHED_MS);
}

/** The crowd has a server of its own at the group's address, which ends with the owner's power. */
async function leaveCrowdWaiting(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const host = round.group.address;
  const server = `require("net").createServer().listen(${CROWD_PORT}, "${host}", ${MANY})`;
  await owner.ok(`echo ${MANY} > /proc/sys/net/core/somaxconn
    ${process.execPath} -e '${server}' < /dev/null > /dev/null 2>&1 &
    until grep -q ':${CROWD_PORT.toString(16).toUpperCase()} 00000000:0000' /proc/net/tcp; do sleep 0.1; done`);
  using clients = clientsOf(round);
  // In portions, so that the laboratory's nodes get their share of the CPUs.
  for (let count = 100; count <= MANY; count += 100) {
    await clients.ask({ kind: 'connect', host, port: CROWD_PORT, count: 100 });
    await clients.reach({ open: count });
    await pause(CONNECT_EVERY_MS);
  }
  await pause(1_000);
  await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
  await pause(1_000);
  const states = await clients.states();
  round.check('all clients are reset', states['ECONNRESET'] === MANY, JSON.stringify(states));
}

const connectDuring = (fault: Fault) => async (round: Round) => {
  const { owner, epoch } = round.roles();
  using clients = clientsOf(round);
  let isOver = false;
  const served = round
    .inject(fault, owner)
    .then(() => servedElsewhere(round, owner, epoch))
    .finally(() => (isOver = true));
  const keepConnecting = async () => {
    for (; !isOver; await pause(CONNECT_EVERY_MS))
      await clients.ask({
        kind: 'connect',
        host: round.group.address,
        port: LEDGER_PORT,
        count: 1,
      });
  };
  await Promise.all([served, keepConnecting()]);
  const states = await round.until('no client still connects', async () => {
    const now = await clients.states();
    return now['connecting'] === undefined && now;
  });
  const { open = 0, closed: _, ECONNRESET: __, ...failed } = states;
  round.check('no client is refused', Object.keys(failed).length === 0, JSON.stringify(states));
  round.check('the early clients are served', open >= 10, JSON.stringify(states));
};

async function connectDuringRestart(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  using clients = clientsOf(round);
  await round.inject(applicationKill, owner);
  await said(round, owner, /^group \S+ is starting here$/);
  await pause(500);
  await clients.ask({ kind: 'connect', host: round.group.address, port: LEDGER_PORT, count: 10 });
  await answered(round);
  const states = await round.until('no client still connects', async () => {
    const now = await clients.states();
    return now['connecting'] === undefined && now;
  });
  round.check('the early clients are served', states['open'] === 10, JSON.stringify(states));
  round.check('the restart was in place', round.roles().epoch === epoch);
}

const brokenStart = severe('broken-start', async ({ node }) => {
  await node.ok(`touch ${BROKEN}`);
  return () => node.exec(`rm -f ${BROKEN}`);
});

/** Each try is far shorter than a hold. */
async function connectDuringRetries(round: Round): Promise<void> {
  const { owner } = round.roles();
  using clients = clientsOf(round);
  for (const node of round.site.lab.nodes) await round.inject(brokenStart, node);
  await round.inject(move, owner);
  await round.until('a client is refused', async () => {
    await clients.ask({ kind: 'connect', host: round.group.address, port: LEDGER_PORT, count: 1 });
    await pause(CONNECT_EVERY_MS);
    return (await clients.states())['ECONNREFUSED'] !== undefined;
  });
}

export const TCP_CLIENT_CASES: readonly Case[] = [
  {
    name: 'waiting-client',
    about: 'the owner loses its power, and the next one resets a client that waits for it',
    site: NATIVE,
    play: leaveClientWaiting,
  },
  {
    name: 'waiting-crowd',
    about: 'the same with ten thousand clients',
    site: NATIVE,
    play: leaveCrowdWaiting,
  },
  {
    name: 'early-clients-move',
    about: 'clients connect all through a move, and none is refused',
    site: SLOW_START,
    play: connectDuring(move),
  },
  {
    name: 'early-clients-failover',
    about: 'clients connect all through a failover, and none is refused',
    site: SLOW_START,
    play: connectDuring(powerLoss),
  },
  {
    name: 'early-clients-restart',
    about: 'clients connect while the application restarts in place, and none is refused',
    site: SLOW_START,
    play: connectDuringRestart,
  },
  {
    name: 'early-clients-retries',
    about: 'a start fails again and again, and clients are refused after one hold',
    site: SLOW_START,
    play: connectDuringRetries,
  },
  {
    name: 'control-hung-clients',
    about: 'without tickles, a client waits for a dead owner',
    site: { ...NATIVE, sabotage: 'tickle' },
    play: leaveClientWaiting,
    isControlOf: [/^hung-clients: .* still waited/],
  },
  {
    name: 'control-early-clients',
    about: 'without the hold, the next owner refuses clients',
    site: { ...SLOW_START, sabotage: 'hold' },
    play: connectDuring(move),
    isControlOf: [/^case: .* no client is refused/],
  },
];
