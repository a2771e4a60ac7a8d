/**
 * The negative controls: a checker that cannot fail proves nothing. Each breaks the daemon with a mutant, or does
 * something that the record does not show.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { mostEpochsOfOneFault } from '../../epoch-bound.ts';
import { STATUS_MAY_LAG_MS } from '../checkers/status.ts';
import { DAEMON_PATTERN, daemonFiles } from '../daemon-command.ts';
import { differs, move } from '../faults/operator.ts';
import { applicationKill, daemonKill } from '../faults/process.ts';
import { hostileUser } from '../faults/user.ts';
import { LEDGER_PORT, LEDGER_PROGRAM } from '../lab-config.ts';
import { RECOVERY_LIMIT_MS, type Round } from '../loop/round.ts';
import { labOf, type SiteChoice } from '../loop/site.ts';
import { NODE_KEY } from '../recording/root-files.ts';
import { growing } from '../setups/growing.ts';
import { twoDisks, twoServers } from '../setups/plain.ts';
import { replicatedOnThree, replicatedOnTwo } from '../setups/replicated.ts';
import { asynchronous } from '../workloads/archived.ts';
import { carelessServer } from '../workloads/careless-server.ts';
import { postgresql } from '../workloads/databases.ts';
import { container } from '../workloads/file-services.ts';
import { balanced, ownAddresses } from '../workloads/routed.ts';
import { type Case, schedule } from './case.ts';
import {
  loseLegWithoutLog,
  ON_A_MIRROR,
  plantDifference,
  standbyReturnsFirst,
  writeBehindTakeover,
} from './mirrors.ts';
import { WITH_THREE_APPLICATIONS } from './outage-records.ts';
import { killUnsupervisedDaemon, loseMajority } from './owners.ts';
import { WITH_MULTIPATHD } from './paths.ts';
import { emptyTableOfStandby, failOverWithoutLastWal, REPLICATED_ON_TWO } from './replicated.ts';
import { loseOtherNodes, ROUTED } from './routed.ts';
import { afterWrites, ON_A_STACK, ON_A_VOLUME } from './services.ts';
import { GUESTS, NATIVE } from './sites.ts';
import { servedAfter } from './steps.ts';
import { freezeOwner, ON_NVME } from './takeovers.ts';

/** A broken cluster may never recover. */
const SHORT_LIMIT_MS = { native: 10_000, kernel: 40_000 };

type Control = Pick<Case, 'about' | 'site' | 'play'>;

function control(name: string, { site, ...rest }: Control, ...isControlOf: RegExp[]): Case {
  const recoveryLimitMs = SHORT_LIMIT_MS[labOf(site)];
  return { name: `control-${name}`, site, recoveryLimitMs, isControlOf, ...rest };
}

const without = (sabotage: string, site = NATIVE): SiteChoice => ({ ...site, sabotage });

async function losePowerUnderLoad(round: Round): Promise<void> {
  await afterWrites(round, 10);
  await schedule('power-loss owner')(round);
}

async function blockClients({ site }: Round): Promise<void> {
  const chain = `chain out { type filter hook output priority 0; tcp dport ${LEDGER_PORT} drop; }`;
  await site.lab.client.run(['nft', `table inet wall { ${chain}; }`]);
  await pause(1.6 * STATUS_MAY_LAG_MS);
  await site.lab.client.run(['nft', 'delete table inet wall']);
}

/** The record then has a fault that Holdfast notices, and a long pause of the clients that the record lacks. */
async function blockClientsBesideFault(round: Round): Promise<void> {
  await Promise.all([blockClients(round), round.inject(daemonKill, round.roles().standby)]);
}

async function removeProgram(round: Round): Promise<void> {
  await Promise.all(round.site.lab.nodes.map((node) => node.ok(`rm ${LEDGER_PROGRAM}`)));
  await schedule('application-kill owner')(round);
}

async function bounce(round: Round): Promise<void> {
  for (let moves = 0; moves <= mostEpochsOfOneFault(round.site.lab.nodes.length); moves += 1) {
    const { standby, epoch } = round.roles();
    await round.inject(move, standby, { isSecret: true });
    await servedAfter(round, epoch);
  }
}

async function followLinks(round: Round): Promise<void> {
  const { standby } = round.roles();
  await round.inject(hostileUser, standby);
  // In /tmp, the kernel itself may refuse to follow another user's link.
  await standby.ok(`set -e; cd /tmp
    chmod 644 $(readlink holdfast-nobody-secret)
    touch $(readlink holdfast-nobody-missing)
    chown nobody ${NODE_KEY}
    echo >> ${daemonFiles.config}`);
}

const LATE_WRITES = /^late-writes: \d+ writes/;
const DOUBLE_ANSWERS = /^one-speaker: .* after its successor/;
const LOST_WRITES = /^lost-writes: \S+ lost/;

const OF_THE_CHECKERS = [
  control(
    'lost-writes',
    {
      about: 'a server that never syncs loses its power',
      site: { ...NATIVE, workloads: [carelessServer] },
      play: losePowerUnderLoad,
    },
    LOST_WRITES,
  ),
  control(
    'planned-moves',
    {
      about: 'without the comparison of files, a move goes to a standby with an old password',
      site: without('file-comparison'),
      play: async (round) => await (await round.inject(differs, round.roles().standby))(),
    },
    /^planned-moves: .* was moved to node2/,
  ),
  control(
    'late-writes',
    {
      about: 'without the fence, a thawed owner writes',
      site: without('fence'),
      // The cut keeps writes on their way. Otherwise the thawed daemon may suspend the application before its next one.
      play: schedule('storage-cut owner for 500; after 200 freeze it for 2000'),
    },
    LATE_WRITES,
  ),
  control(
    'one-writer',
    {
      about: 'without the fence, an isolated owner could write',
      site: without('fence'),
      play: schedule('isolate owner for 5000'),
    },
    /^one-writer: .* can both write/,
    /^leaks: no node holds/,
  ),
  control(
    'no-majority',
    {
      about: 'without the lease, a lone owner serves on',
      site: without('lease'),
      play: loseMajority,
    },
    /^no-majority: .* still answered/,
    /^no-majority: .* application ran/,
  ),
  control(
    'recovery',
    { about: 'no node has the program any more', site: NATIVE, play: removeProgram },
    /^recovery: after all faults/,
  ),
  control(
    'needless-harm',
    {
      about: 'the application is killed in secret',
      site: NATIVE,
      play: (round) => round.inject(applicationKill, round.roles().owner, { isSecret: true }),
    },
    /^needless-harm: the application/,
  ),
  control(
    'epochs',
    { about: 'the group is moved in secret, again and again', site: NATIVE, play: bounce },
    /^epochs: \S+ has had/,
  ),
  control(
    'leaks',
    {
      about: 'a standby gets a mount of the group',
      site: NATIVE,
      play: (round) =>
        round.roles().standby.ok('cd /srv/ledger; chattr -i .; mkdir old; mount -t tmpfs none old'),
    },
    /^leaks: .* still has a mount/,
  ),
  control(
    'root-files',
    {
      about: "root follows a user's links, and changes files of its own",
      site: NATIVE,
      play: followLinks,
    },
    /^root-files: .*secret has changed .* to \(-rw-r--r--/,
    /^root-files: .*missing was created/,
    /^root-files: .*identity.key has changed/,
    /^root-files: .*holdfast.yaml has changed/,
  ),
  control(
    'equal-legs',
    {
      about: "a block of the standby's leg changes in secret",
      site: ON_A_MIRROR,
      play: plantDifference,
    },
    /^equal-legs: .* differ in 1 blocks/,
  ),
  control(
    'crashes',
    {
      about: 'a daemon aborts',
      site: NATIVE,
      play: (round) => round.roles().standby.ok(`pkill -ABRT -f '${DAEMON_PATTERN}'`),
    },
    /^crashes: the daemon/,
  ),
  control(
    'status',
    {
      about: 'a firewall of the clients drops their packets, and no node sees it',
      site: NATIVE,
      play: blockClients,
    },
    /^status: .* no client got an answer/,
  ),
  control(
    'outages',
    {
      about: "a firewall drops the clients' packets after a standby's daemon has crashed",
      site: NATIVE,
      play: blockClientsBesideFault,
    },
    /^outages: .* the record shows no outage/,
  ),
  control(
    'outage-parts',
    {
      about: 'an owner reports its start without the names of its resources',
      site: without('named-starts', WITH_THREE_APPLICATIONS),
      play: schedule('move standby'),
    },
    /^outages: .* has no part for the start of pool/,
  ),
  control(
    'outage-suspicions',
    {
      about: 'an owner keeps to itself that a probe has failed',
      site: without('suspicions', WITH_THREE_APPLICATIONS),
      play: schedule('application-hang owner for 8000'),
    },
    /^outages: .* the record shows no outage/,
  ),
];

/** With guests, the lease must outlast the takeover. Then only the pulse can silence the owner in time. */
const withLongLease = (site: SiteChoice): SiteChoice => ({
  ...site,
  timeouts: { detectionMs: 1_000, leaseMs: 20_000 },
});

const ON_EACH_SETUP = [
  NATIVE,
  { ...NATIVE, setup: twoDisks },
  { ...NATIVE, setup: twoServers },
  { ...NATIVE, setup: growing },
  { ...ROUTED, workloads: [balanced] },
  { ...NATIVE, setup: replicatedOnTwo, workloads: [postgresql] },
  { ...NATIVE, setup: replicatedOnThree, workloads: [postgresql] },
  withLongLease(WITH_MULTIPATHD),
  withLongLease(ON_A_STACK),
  withLongLease(ON_A_VOLUME),
  withLongLease(ON_A_MIRROR),
  withLongLease(ON_NVME),
].map((site) =>
  control(
    `one-speaker-${site.setup.name}`,
    {
      about: 'an owner that is cut off does not silence itself',
      site: without('self-silencing', site),
      play: schedule(`isolate owner for ${site.timeouts?.leaseMs ?? 5_000}`),
    },
    DOUBLE_ANSWERS,
  ),
);

const OF_THE_MECHANISMS = [
  control(
    'own-addresses',
    {
      about: "a balancer that checks a node's own address keeps clients on a frozen owner",
      site: { ...ROUTED, workloads: [ownAddresses] },
      play: loseOtherNodes,
    },
    /^hung-clients: .* still waited/,
  ),
  control(
    'guardian',
    {
      about: 'without the guardian, a killed daemon leaves its group',
      site: { ...without('guardian'), isUnsupervised: true },
      play: killUnsupervisedDaemon,
    },
    /^case: .* has neither address nor application/,
  ),
  control(
    'epoch',
    {
      about: 'a thawed owner ignores the newer epoch',
      site: without('epoch'),
      play: schedule('freeze owner for 2000'),
    },
    DOUBLE_ANSWERS,
  ),
  control(
    'fence',
    {
      about: 'without the fence, a thawed guest writes',
      site: without('fence', GUESTS),
      play: (round) => freezeOwner(round),
    },
    LATE_WRITES,
    /^case: .* the disk refuses/,
  ),
  control(
    'fence-storage-stack',
    {
      about: 'the same through logical volumes',
      site: without('fence', ON_A_STACK),
      play: schedule('freeze owner stays'),
    },
    LATE_WRITES,
  ),
  control(
    'fence-nvme',
    {
      about: 'the same on NVMe',
      site: without('fence', ON_NVME),
      play: (round) => freezeOwner(round),
    },
    LATE_WRITES,
  ),
  control(
    'container-sync',
    {
      about: 'without the mount option `sync`, a container loses writes',
      site: {
        ...GUESTS,
        workloads: [
          {
            ...container,
            define: async (place) => ({ ...(await container.define(place)), mountOptions: [] }),
          },
        ],
      },
      play: losePowerUnderLoad,
    },
    LOST_WRITES,
  ),
];

/** The checkers read the data only after a recovery, and that includes a boot and a copy. */
const OF_THE_MIRROR = (
  [
    [
      'hold',
      'the kernel acknowledges a write that one leg has failed',
      loseLegWithoutLog,
      LOST_WRITES,
    ],
    ['commit', 'the owner drops a leg before the log knows', loseLegWithoutLog, LOST_WRITES],
    ['flush', "no flush reaches the standby's disk", standbyReturnsFirst, LOST_WRITES],
    [
      'fence',
      'the new owner keeps its export',
      writeBehindTakeover,
      /^case: .* no write of the old owner/,
    ],
  ] as const
).map(
  ([rule, about, play, violation]): Case => ({
    ...control(
      `mirror-${rule}`,
      { about, site: without(`mirror-${rule}`, ON_A_MIRROR), play },
      violation,
    ),
    ...(violation === LOST_WRITES && { recoveryLimitMs: RECOVERY_LIMIT_MS.kernel }),
  }),
);

const OF_THE_STANDBY: readonly Case[] = [
  {
    ...control(
      'asynchronous-commits',
      {
        about: 'commits do not wait for the standby',
        site: { ...REPLICATED_ON_TWO, workloads: [asynchronous] },
        play: failOverWithoutLastWal,
      },
      LOST_WRITES,
    ),
    recoveryLimitMs: RECOVERY_LIMIT_MS.native,
  },
  control(
    'equal-rows',
    {
      about: "a table is emptied in the standby's files",
      site: REPLICATED_ON_TWO,
      play: emptyTableOfStandby,
    },
    /^equal-legs: .* differ in planted/,
  ),
];

export const CONTROLS: readonly Case[] = [
  ...OF_THE_CHECKERS,
  ...ON_EACH_SETUP,
  ...OF_THE_MECHANISMS,
  ...OF_THE_MIRROR,
  ...OF_THE_STANDBY,
];
