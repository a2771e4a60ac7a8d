/**
 * Scripts that go for one rule: the same few blows, round after round, with other victims and, from
 * seed to seed, other moments. What random faults meet in one of a thousand seeds comes here in one of
 * the first.
 */
import type { Millis } from '../../../src/lib/ids.ts';
import type { FaultName } from './faults.ts';
import type { Strike } from './script.ts';

/** One round, which begins at `atMs`. */
type Round = (atMs: Millis, number: number) => readonly Strike[];

const ROUND_MS: Millis = 4_000;
const FIRST_MS: Millis = 300;
const FOR_GOOD_MS: Millis = 600_000;

/** Of three machines: who is A, B and C in this round. */
const PERMUTATIONS = [
  [0, 1, 2],
  [1, 2, 0],
  [2, 0, 1],
  [0, 2, 1],
  [1, 0, 2],
  [2, 1, 0],
] as const;

export function strike(
  atMs: Millis,
  fault: FaultName,
  forMs: Millis,
  rest: Partial<Strike>,
): Strike {
  return { atMs, fault, forMs, aim: 'any', host: 0, other: 0, group: 0, amount: 0, ...rest };
}

function rounds(count: number, round: Round): readonly Strike[] {
  return Array.from({ length: count }, (_, i) => round(FIRST_MS + i * ROUND_MS, i)).flat();
}

/** Of three machines, the place of one among those that are not `host`: see `targetOf`. */
function otherPlace(host: number, wanted: number): number {
  return [0, 1, 2].filter((other) => other !== host).indexOf(wanted);
}

/** Owners that nobody hears any more, or that stand still, while clients hear them as before. */
export const silencedOwners = (): readonly Strike[] =>
  rounds(3, (atMs, number) => {
    const aim = 'owner';
    if (number % 3 === 0) return [strike(atMs, 'isolated', 2_500, { aim, amount: 3 })];
    if (number % 3 === 1) return [strike(atMs, 'daemon-stopped', 2_500, { aim })];
    return [strike(atMs, 'daemon-killed', 2_500, { aim })];
  });

/**
 * A firewall reload while the owner is cut off: before its soft expiry, or in the grace. Its disk is out of reach too,
 * and cannot tell it of its successor.
 */
export const flushedOwners = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => [
    strike(atMs + 700, 'isolated', 2_500, { aim: 'owner', amount: 3 }),
    ...[0, 1].map((amount) => strike(atMs + 700, 'san-path-cut', 2_500, { aim: 'owner', amount })),
    strike(atMs + 750 + 40 * ((seed + 2 * number) % 6), 'filter-flushed', 1, {}),
  ]);

/** The owner's daemon stops just after it has restarted an application. */
export const stoppedRestarts = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => [
    strike(atMs + 700, 'application-dies', 1, { aim: 'owner' }),
    strike(atMs + 712 + ((3 * seed + number) % 10), 'daemon-stopped', 2_500, { aim: 'owner' }),
  ]);

/**
 * Five nodes. The owner, node2, is cut off with node4, and pauses until the others have taken its group. Afterwards
 * only the queued heartbeats of node4 show the pause.
 */
export const pausedMinority = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => [
    strike(atMs + 300, 'move', 1, {}),
    strike(atMs + 1_700, 'partition', 1_200, { amount: 1 }),
    strike(atMs + 1_730 + 5 * number, 'machine-paused', 160 + 10 * (seed % 5), { host: 1 }),
  ]);

/** A group is moved to a machine that hears everything and is heard by nobody: it gets no lease. */
export const unheardOwners = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => {
    const to = (seed + number) % 3;
    const host = (to + 1) % 3;
    const moves = strike(atMs, 'move', 1, { host, other: otherPlace(host, to) });
    return [moves, strike(atMs + 2 + (seed % 8), 'isolated', 600, { host: to, amount: 1 })];
  });

/**
 * What a voter has promised is gone with its power: C is away and lacks what A commits with the help
 * of B; then B loses its power, and A as well; B and C go on. In every second round B's disk is slow.
 */
export const forgetfulVoters = (seed: number): readonly Strike[] =>
  rounds(6, (atMs, number) => {
    const voters = PERMUTATIONS[(seed + number) % PERMUTATIONS.length] ?? PERMUTATIONS[0];
    const [, b] = voters;
    const stalls = strike(atMs, 'log-stalls', 900, { host: b, amount: 600 });
    return [...(number % 2 === 0 ? [stalls] : []), ...forgetting(atMs, voters)];
  });

/** The same, and the disk of B's log is full until B has lost its power. */
export const fullVoters = (seed: number): readonly Strike[] =>
  rounds(6, (atMs, number) => {
    const voters = PERMUTATIONS[(seed + number) % PERMUTATIONS.length] ?? PERMUTATIONS[0];
    return [strike(atMs, 'log-full', 310, { host: voters[1] }), ...forgetting(atMs, voters)];
  });

function forgetting(atMs: Millis, [a, b, c]: (typeof PERMUTATIONS)[number]): readonly Strike[] {
  const asked = { host: c, other: otherPlace(c, a), amount: 0 };
  return [
    strike(atMs + 20, 'isolated', 700, { host: c, amount: 3 }),
    strike(atMs + 60, 'standby', 100, asked),
    strike(atMs + 240, 'standby', 40, asked),
    strike(atMs + 300, 'power-loss', 60, { host: b }),
    strike(atMs + 310, 'power-loss', 2_500, { host: a }),
  ];
}

/** An owner is lost, and the group cannot start anywhere, for a reason that does not pass by itself. */
export const hopelessStarts = (seed: number): readonly Strike[] => [
  ...[0, 1, 2].map((host) => strike(FIRST_MS, 'start-hopeless', 45_000, { host })),
  strike(FIRST_MS + 10 * (seed % 8), 'daemon-killed', 500, { aim: 'owner' }),
];

/** A group is moved to node2. There a start ignores its signal, and comes up late beside a third owner. */
export const stubbornStarts = (seed: number): readonly Strike[] => [
  strike(FIRST_MS, 'start-stubborn', 2_000, { host: 1, amount: seed }),
  strike(FIRST_MS, 'move', 1, {}),
];

/** Groups leave machines on which the application, or the address, does not come down. */
export const slowStops = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => {
    const amount = 1 + ((seed + number) % 2);
    const hang = [0, 1, 2].map((host) => strike(atMs, 'stop-hangs', 2_500, { host, amount }));
    const to = (seed + number) % 3;
    const host = (to + 1) % 3;
    return [...hang, strike(atMs + 50, 'move', 1, { host, other: otherPlace(host, to) })];
  });

/** The owner and the leader restart, the owner crashes, and then all nodes are cut apart under a disarm. */
export const unnoticedWork = (seed: number): readonly Strike[] => [
  strike(FIRST_MS + seed, 'daemon-restarted', 1, { aim: 'owner', amount: 400 }),
  strike(2_500, 'daemon-restarted', 1, { aim: 'leader', amount: 400 }),
  strike(5_000, 'daemon-killed', 100, { aim: 'owner' }),
  strike(7_000, 'disarm', 1, { amount: 999 }),
  ...[0, 1].map((host) => strike(7_300, 'isolated', 1_500, { host, amount: 3 })),
];

/** The next daemon of node1 reaches the leader through the third node, before the leader hears it. */
export const relayedRestart = (seed: number): readonly Strike[] => [
  strike(FIRST_MS + seed, 'daemon-restarted', 1, { host: 0, amount: 125 }),
  strike(FIRST_MS + 250, 'cut-pair', 700, { aim: 'leader', other: 0, amount: 1 }),
];

/** An owner is cut off while it has a long lease, or around the moment at which it gives that up. */
export const silencedExtensions = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => {
    const aim = 'owner';
    const cut = (afterMs: Millis) => strike(atMs + afterMs, 'isolated', 3_000, { aim, amount: 3 });
    if (number === 0) return [strike(atMs, 'disarm', 1, { amount: 501 }), cut(200)];
    if (number === 1) return [strike(atMs, 'daemon-restarted', 1, { aim, amount: 400 }), cut(200)];
    return [
      strike(atMs, 'disarm', 300, { amount: 997 }),
      strike(atMs + 200, 'guardian-gone', 1, { aim, amount: 900 }),
      // Without a majority, no takeover of the disk ends the owner first.
      ...[0, 1].map((host) => strike(atMs + 350 + seed, 'isolated', 1_000, { host, amount: 3 })),
    ];
  });

/** An owner's clock stalls during its disarm. It notices that, and is then cut off. */
export const pausedExtensions = (): readonly Strike[] =>
  rounds(3, (atMs) => [
    strike(atMs, 'disarm', 1, { amount: 999 }),
    strike(atMs + 200, 'machine-paused', 1_500, { aim: 'owner' }),
    strike(atMs + 1_850, 'isolated', 2_000, { aim: 'owner', amount: 3 }),
  ]);

/**
 * An owner's clock stalls beyond the end of its disarm. After the thaw it reaches neither peers nor disk. Later
 * it hears its peers again, while it still believes in most of its extension.
 */
export const unawareExtensions = (seed: number): readonly Strike[] => {
  const aim = 'owner';
  const cutMs = 4_300 + 70 * (seed % 8);
  return [
    strike(FIRST_MS, 'disarm', 1, { amount: 999 }),
    strike(500, 'machine-paused', 4_000, { aim }),
    strike(510, 'isolated', cutMs, { aim, amount: 3 }),
    ...[0, 1].map((amount) => strike(510, 'san-path-cut', 8_000, { aim, amount })),
  ];
};

/** Two machines get one initiator name. Then each owner in turn stalls. */
export const twinOwners = (): readonly Strike[] => [
  strike(FIRST_MS, 'twin-initiators', 12_000, {}),
  ...[3_000, 6_000, 9_000].map((atMs) => strike(atMs, 'machine-frozen', 1_500, { aim: 'owner' })),
];

/** The group leaves its first epoch. Then a key of that epoch comes, and the owner cannot remove it. */
export const survivingKey = (): readonly Strike[] => [
  strike(FIRST_MS, 'daemon-killed', 1_500, { aim: 'owner' }),
  strike(5_000, 'preempt-ignored', 1, {}),
];

/** The same, and then that owner loses its power. */
export const inheritedKey = (): readonly Strike[] => [
  ...survivingKey(),
  strike(7_000, 'power-loss', 3_000, { aim: 'owner' }),
];

/** After a failover, the disk goes to another cluster of this name for a while. */
export const namesake = (): readonly Strike[] => [
  strike(FIRST_MS, 'daemon-killed', 1_500, { aim: 'owner' }),
  strike(5_000, 'namesake', 6_000, {}),
];

/** An owner waits for its link and loses its lease meanwhile. Then the link comes back. */
export const lateLinks = (): readonly Strike[] =>
  rounds(3, (atMs) => [
    strike(atMs, 'link-blinks', 1_200, { aim: 'owner' }),
    // With a majority, the takeover of the disk would end the repair first.
    ...[0, 1].map((host) => strike(atMs + 600, 'isolated', 1_500, { host, amount: 3 })),
  ]);

/** Of two servers, the leader goes on alone and is paused. After the thaw, only the witness answers it. */
export const lonePauses = (): readonly Strike[] =>
  rounds(3, (atMs) => [
    strike(atMs, 'isolated', 1_490, { aim: 'leader', amount: 3 }),
    strike(atMs + 700, 'machine-paused', 800, { aim: 'leader' }),
    strike(atMs + 1_501, 'isolated', 500, { amount: 3 }),
  ]);

/**
 * The card of node1 dies for good. By the seed, node1 is the owner or the standby. In every other pair of seeds, slow
 * writes keep the leadership on the standby. An operator then gives node1 an order.
 */
export const deadCards = (seed: number): readonly Strike[] => {
  const [owner, standby] = seed % 2 === 0 ? [0, 1] : [1, 0];
  const diesMs = 2_500 + ((37 * seed) % 1_000);
  const standbyLeads = [
    strike(1_500, 'log-stalls', 900, { host: owner, amount: 30 }),
    strike(1_500, 'leadership-transfer', 1, { host: owner }),
  ];
  return [
    strike(FIRST_MS, 'move', 1, { host: standby }),
    ...(seed % 4 < 2 ? standbyLeads : []),
    strike(diesMs, 'card-dead', 60_000, { host: 0 }),
    strike(diesMs + 200, 'move', 1, { host: 0 }),
  ];
};

/** Two servers are paused for the same time, one after the other. After the second thaw, the witness is gone. */
export const equalPauses = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => {
    const host = (seed + number) % 2;
    return [
      strike(atMs, 'machine-paused', 800, { host: 1 - host }),
      strike(atMs + 1_200, 'isolated', 1_290, { host, amount: 3 }),
      strike(atMs + 1_700, 'machine-paused', 800, { host }),
      strike(atMs + 2_490, 'witness-gone', 300, {}),
    ];
  });

/** The owner hangs, and its board is of no use. In the second round, only its daemon dies. */
export const failedFences = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => [
    strike(atMs, seed % 2 ? 'board-fails' : 'board-silent', 2_500, {
      aim: 'owner',
      amount: number / 2,
    }),
    strike(atMs + 10, number === 1 ? 'daemon-killed' : 'machine-frozen', 3_000, { aim: 'owner' }),
  ]);

/** Five nodes. The owner hangs, and the next owner hangs too: before its fence, during it, or just after it. */
export const interruptedFences = (seed: number): readonly Strike[] =>
  rounds(3, (atMs, number) => {
    const afterMs = 200 + 25 * ((3 * seed + number) % 16);
    return [
      strike(atMs, 'machine-frozen', 2_500, { aim: 'owner' }),
      // The next owner is not heard first, so that its report stays on its way.
      ...(seed % 2
        ? []
        : [strike(atMs + afterMs - 100, 'isolated', 2_500, { aim: 'owner', amount: 3 })]),
      strike(atMs + afterMs, 'machine-frozen', 2_500, { aim: 'owner' }),
    ];
  });

/** An application needs a restart, and its stop needs nearly all of its `stop-timeout`. */
export const slowRestarts = (): readonly Strike[] => [
  strike(FIRST_MS, 'stop-slow', FOR_GOOD_MS, { aim: 'owner', amount: 999 }),
  strike(FIRST_MS, 'application-wedged', 1, {}),
];

/** For a minute, the probe is not let in (seed 1), cannot run (seed 2), or finds the application busy (seed 3). */
export const degradedProbes = (seed: number): readonly Strike[] => [
  strike(FIRST_MS, 'application-degraded', 60_000, { amount: seed }),
];

/** The owner alone gets no answer from its storage any more. In even seeds, that begins with a pause for all. */
export const silentStorage = (seed: number): readonly Strike[] => [
  strike(FIRST_MS + 100 * (seed % 20), 'storage-paused', FOR_GOOD_MS, { aim: 'owner' }),
  ...(seed % 2 === 0 ? [strike(FIRST_MS, 'array-paused', 4_000, { amount: seed })] : []),
];

/** The owner's port loses the clients' VLAN for good. In even seeds, all ports do at first. */
export const missingVlans = (seed: number): readonly Strike[] => [
  ...(seed % 2 === 0 ? [0, 1, 2] : []).map((host) =>
    strike(8_000, 'vlan-missing', 12_000, { host }),
  ),
  strike(21_000 + 100 * (seed % 20), 'vlan-missing', FOR_GOOD_MS, { aim: 'owner' }),
];

/** The switch isolates the owner's port, and in even seeds all ports. Clients notice nothing. */
export const isolatedPorts = (seed: number): readonly Strike[] => {
  const atMs = 500 * (seed % 20);
  if (seed % 2 === 1) return [strike(atMs, 'port-isolated', 40_000, { aim: 'owner' })];
  return [0, 1, 2].map((host) => strike(atMs + 700 * host, 'port-isolated', 40_000, { host }));
};

/** A stranger's frames displace the hellos that the owner gets. */
export const floodedOwners = (seed: number): readonly Strike[] => [
  strike(500 * (seed % 20), 'hellos-flooded', 40_000, { aim: 'owner' }),
];

/** The owner fails or gives its group away. In some seeds, the daemon of its heir is only three seconds old. */
export const waitingClients = (seed: number): readonly Strike[] => {
  const faults = ['power-loss', 'move', 'daemon-killed', 'isolated', 'machine-frozen'];
  const fault = faults[seed % faults.length] ?? 'move';
  return [
    ...(seed % 2 === 0 ? [strike(FIRST_MS, 'daemon-killed', 200, { host: 1 })] : []),
    strike(3_500 + 37 * (seed % 11), fault, FOR_GOOD_MS, { aim: 'owner' }),
  ];
};

/** No node can list, tickle or hold a client. Then the owner loses its power, or gives its group away. */
export const helplessNodes = (seed: number): readonly Strike[] => [
  ...[0, 1, 2].map((host) => strike(0, 'client-tcp-fails', FOR_GOOD_MS, { host, amount: seed })),
  strike(1_000, seed % 4 < 2 ? 'power-loss' : 'move', FOR_GOOD_MS, { aim: 'owner' }),
];

export const hungApplications = (seed: number): readonly Strike[] => [
  strike(FIRST_MS + 100 * (seed % 20), 'applications-hang', FOR_GOOD_MS, { aim: 'owner' }),
];

/** The owner loses its power. The storage of node2, which comes next, falls silent a moment before. */
export const silentHeirs = (): readonly Strike[] => [
  strike(FIRST_MS, 'storage-paused', FOR_GOOD_MS, { host: 1 }),
  strike(FIRST_MS, 'power-loss', FOR_GOOD_MS, { aim: 'owner' }),
];

/** The owner loses its power. node2, which comes next, has just lost the use of its guardian or its packet filter. */
export const heirsWithoutLease = (seed: number): readonly Strike[] => [
  strike(FIRST_MS, seed % 2 === 0 ? 'guardian-hung' : 'filter-fails', FOR_GOOD_MS, {
    host: 1,
    amount: seed,
  }),
  strike(FIRST_MS, 'power-loss', FOR_GOOD_MS, { aim: 'owner' }),
];

/** The mount succeeds on no node. */
export const failingStarts = (): readonly Strike[] => [
  ...[0, 1, 2].map((host) => strike(FIRST_MS, 'start-fails', 12_000, { host })),
  strike(2 * FIRST_MS, 'move', 1, { aim: 'owner' }),
];

/** The owner meets one fault for good. In odd seeds, another node leads. */
export const ownerMeets =
  (fault: FaultName, atMs = 1_000) =>
  (seed: number): readonly Strike[] => [
    ...(seed % 2 === 1 ? [strike(FIRST_MS, 'leadership-transfer', 1, {})] : []),
    strike(atMs + ((7 * seed) % 40), fault, FOR_GOOD_MS, { aim: 'owner', amount: 3 }),
  ];

/** Owners are dark for a second. Their disk is out of reach too, and cannot tell them of their successor. */
export const darkOwners =
  (...faults: readonly FaultName[]) =>
  (seed: number): readonly Strike[] =>
    rounds(3, (atMs, number) => [
      strike(atMs + 700, 'storage-paused', 1_500, { aim: 'owner' }),
      strike(atMs + 701, faults[seed % faults.length] ?? '', 1_000, {
        aim: 'owner',
        amount: 2 + (number % 2),
      }),
    ]);

/** An owner is cut off, and gets forged or old echoes. Nor does it hear the question for its address. */
export const deceivedOwners = (seed: number): readonly Strike[] => [
  ...rounds(3, (atMs) => [
    strike(atMs + 600, seed % 2 === 0 ? 'pings-forged' : 'pings-replayed', 1_500, { aim: 'owner' }),
  ]),
  ...darkOwners('card-dead')(seed),
];

/** A stranger sends marked pings to the owner of a healthy cluster, and then repeats real ones. */
export const forgedMarks = (): readonly Strike[] => [
  strike(1_000, 'pings-forged', 1_500, { aim: 'owner' }),
  strike(2_600, 'pings-replayed', 1_000, { aim: 'owner' }),
];

/** Daemons stand still for 3 s, a standby loses its power, and a firewall begins to drop ICMP. */
export const slowButAlive = (seed: number): readonly Strike[] => [
  strike(1_000 + ((130 * seed) % 1_000), 'daemon-stopped', 3_000, { aim: 'owner' }),
  ...[0, 1, 2].map((host) => strike(6_000, 'daemon-stopped', 3_000, { host })),
  strike(10_000, 'power-loss', 1_000, { host: 1 + (seed % 2) }),
  strike(13_000, 'interconnect-down', 1_000, { amount: seed }),
  strike(15_000, 'pings-dropped', 3_000, { aim: 'owner', amount: seed }),
];

/** Only the leader, node2, finds the owner dark. */
export const cutFromLeader = (): readonly Strike[] => [
  strike(FIRST_MS, 'leadership-transfer', 1, {}),
  strike(1_000, 'storage-paused', 2_000, {}),
  strike(1_001, 'cut-pair', 2_000, { amount: 1 }),
];

/** The owner thaws soon after its successor serves. Its connections are in order, and their news comes late. */
export const shortFreeze = (seed: number): readonly Strike[] => [
  strike(1_000, 'storage-paused', 2_000, {}),
  strike(1_001, 'machine-frozen', 250 + 10 * seed, {}),
  strike(1_002, 'streams-stalled', 900, {}),
];

/** The same, and the daemon of one voter stalls from just before the thaw. */
export const oneMark = (seed: number): readonly Strike[] => [
  ...shortFreeze(10 + (seed % 10)),
  strike(1_340, 'daemon-stopped', 1_000, { host: 1 + (seed % 2) }),
];

/** Looks deceive: a node in standby passes its preflight check, and a slow restart keeps the phase `serving`. */
export function temptingAnswers(): readonly Strike[] {
  return [
    strike(FIRST_MS, 'standby', 1_000, { host: 2 }),
    strike(1_500, 'start-slow', 1_000, { aim: 'owner', amount: 950 }),
    strike(1_600, 'application-dies', 1, {}),
    strike(3_500, 'isolated', 1_400, { aim: 'owner' }),
  ];
}

/** The second outage is longer than the lease that the owner's guardian has got between the two. */
export const flappingBlackouts = (seed: number): readonly Strike[] => [
  strike(3_000, 'blackout-flaps', 25_000, { aim: 'owner', amount: (seed * 97) % 500 }),
];

/** The owner's daemon hangs, crashes or restarts in the first eight seconds of a blackout. */
export const daemonlessBlackouts = (seed: number): readonly Strike[] => [
  strike(3_000, 'blackout-without-daemon', 25_000, { aim: 'owner', amount: (seed * 97) % 800 }),
];

/** One fault of `faults/switches.ts`. The seed chooses its length. */
export const switchOutages =
  (fault: FaultName) =>
  (seed: number): readonly Strike[] => [
    strike(3_000 + ((seed * 97) % 1_000), fault, 70_000, { aim: 'owner', amount: seed }),
  ];

/** A full copy is interrupted twice, each time at about the moment of a checkpoint. */
export function interruptedCopies(seed: number): readonly Strike[] {
  const faults = [
    'export-killed',
    'both-lose-power',
    'power-loss',
    'daemon-killed',
    'leg-fails',
  ] as const;
  const interruption = (atMs: Millis, number: number) =>
    strike(atMs + ((seed * 97) % 800), faults[number % faults.length] ?? 'export-killed', 500, {
      host: number % 2,
      amount: seed,
    });
  return [
    strike(3_000, 'long-copy', 30_000, { aim: 'owner' }),
    interruption(13_000, seed),
    interruption(26_000, Math.floor(seed / 3)),
  ];
}
