/**
 * What befalls a cluster, written down before it begins: the setting, the faults with their moments,
 * and what is healed at the end. All of it comes from the seed and from nothing that happens, so a
 * fault can be left out and the rest stays: that is how a failing script is shrunk.
 */

import type { GroupPolicy } from '../../../src/cluster/policy.ts';
import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import type { TargetOptions } from '../../../src/demo/disk/commands.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { type Random, seededRandom } from '../../../src/lib/random.ts';
import { AIMS, strikeOf, weighed } from './drawing.ts';
import { standbyFaults } from './faults/mirrors.ts';
import { powerFaults } from './faults/power.ts';
import { pulseFaults } from './faults/pulse.ts';
import { replicaFaults } from './faults/replicas.ts';
import { FAULTS, type FaultName, MIXED_FAULTS } from './faults.ts';
import { hiccupStrikes, withHiccups } from './hiccups.ts';
import type { Sabotage } from './sabotage.ts';
import {
  LIVING,
  MIRRORED,
  REPLICATED,
  SHARING,
  STORM,
  type StormFault,
  WITNESSED,
} from './storm.ts';

export type DiskSetting = {
  readonly name: string;
  /** One path: Write Exclusive; two: Write Exclusive – Registrants Only. */
  readonly paths: readonly string[];
  readonly target: Partial<TargetOptions>;
  /** Hosts keep what they cannot write while no path is there, as multipath may; false: it is lost. */
  readonly queues?: boolean;
};

/** A group with a `volume` has no disk of its own. */
export type GroupSetting = DiskSetting & {
  readonly volume?: string;
  /** Its disk is a mirror, with legs on node1 and node2. */
  readonly mirror?: true;
  /** Its service is a replicated database, with legs on node1 and node2. */
  readonly replicated?: true;
  readonly powerFence?: true;
  /** Its application is a service, with a record of its data. */
  readonly service?: true;
  readonly policy?: GroupPolicy;
};

export type VolumeSetting = DiskSetting & {
  /** The nodes that may mount it. */
  readonly nodes: readonly string[];
  readonly onExpulsion: 'wait' | 'reset';
  /** Only groups use it; missing: the programs of `volume/programs.ts` do too. */
  readonly isIdle?: boolean;
};

export type Setting = {
  readonly seed: number;
  /** One for each node: its milliseconds in one of the world's. */
  readonly clockRates: readonly number[];
  /** The last so many nodes are no founders: they are there to join; missing: none. */
  readonly spares?: number;
  readonly witness?: boolean;
  /** The cluster has no identity, but a record of its keys (`older-founding.ts`). */
  readonly foundedByOlder?: true;
  /** Missing: there are two. */
  readonly oneInterconnect?: true;
  /** No probe of an address reaches another node. Missing: they share the clients' network. */
  readonly routed?: true;
  readonly groups: readonly GroupSetting[];
  readonly volumes?: readonly VolumeSetting[];
  /** All groups prefer the nodes in one order, so one blow fails all of them over; missing: each its own. */
  readonly together?: boolean;
  /** Heartbeats carry watermarks against rollbacks, as in production; missing: they do not. */
  readonly watermarks?: boolean;
  /** The daemons can ping each other's kernels; missing: they cannot. */
  readonly pulse?: boolean;
  /** The daemons ask for each other on the clients' network; missing: they do not. */
  readonly hellos?: boolean;
  /** The daemons reset and hold connections (`tcp.ts`). `by hand`: only a test connects. Missing: they do not. */
  readonly tcp?: 'judged' | 'unjudged' | 'by hand';
  /** Resources have the timeouts of production; missing: far shorter ones (`definitions.ts`). */
  readonly defaults?: boolean;
  /** The nodes keep as much history as in production; missing: only a few lines. */
  readonly keepsHistory?: boolean;
  /** Entries between two snapshots. */
  readonly compactEvery: number;
  /** How NICs gather what arrives (`network.ts`); missing: not at all. */
  readonly gatherMs?: Millis;
  /** Members do not unpack and judge each other's frames; missing: they do, as in production. */
  readonly trusting?: boolean;
  /** Missing: 300 ms, so that a lease often ends within a fault. */
  readonly leaseMs?: Millis;
  /** See `NodeContext`; missing: no guardian waits for a daemon after a crash. */
  readonly comebackMs?: Millis;
  /** A client's pause between two requests is this and up to twice this more; missing: 15 ms. */
  readonly thinkMs?: Millis;
};

/** One fault. Which machine, path or group it meets is said by numbers, reckoned modulo. */
export type Strike = {
  readonly atMs: Millis;
  readonly fault: FaultName;
  readonly forMs: Millis;
  /** `any`: by number; else the leader, the owner of the group, or who owns most, of that moment. */
  readonly aim: 'any' | 'leader' | 'owner' | 'busiest';
  readonly host: number;
  readonly other: number;
  readonly group: number;
  readonly amount: number;
};

export type Script = {
  readonly setting: Setting;
  readonly strikes: readonly Strike[];
  readonly safetyMs: Millis;
  /** Nodes that are healed for the second phase: a majority. The rest keeps its faults for good. */
  readonly quorum: readonly string[];
  readonly sabotage?: readonly Sabotage[];
  /** The whole cluster is under maintenance, from the first service to the end. */
  readonly maintained?: boolean;
  /** Clients must not notice the strikes. */
  readonly unnoticed?: boolean;
  /** The strikes are no reason for a kill, a move or a reset (`checkers/harm.ts`). */
  readonly harmless?: boolean;
  /** Before the first phase ends, each group must be served again, by another node. */
  readonly moves?: boolean;
  /** An operator asks every node all the time, and in the end tries a plan out (`checkers/answers.ts`). */
  readonly asks?: boolean;
};

export type ScriptOptions = {
  readonly seed: number;
  readonly family?: Family;
  readonly faults?: readonly FaultName[];
  /** Longer histories: more faults in proportion. */
  readonly safetyMs?: Millis;
  readonly nodes?: number;
  /** `mixed` only: machines that may join. Default: one in each sixth seed. */
  readonly spares?: number;
  readonly groups?: number;
  readonly comebackMs?: Millis;
  readonly leaseMs?: Millis;
  readonly thinkMs?: Millis;
  /** Default: in two of three seeds, unless `faults` are chosen. */
  readonly pulse?: boolean;
  /** `mixed` only: the first group has a power fence. Default: in each third seed, unless `faults` are chosen. */
  readonly powerFence?: boolean;
  /** `mixed` only: each application is a service. */
  readonly services?: true;
  /** Only with legs: all faults strike the standby, and must do no harm. Default: in each fifth seed. */
  readonly sickStandby?: boolean;
};

/** ρ is the difference of any two clocks; each may have half of it. */
const RATES = [1, 1.00049, 0.99951, 1.0002, 0.9998] as const;
const LONG_LEASE_MS: Millis = 1_200;
/** One seed in so many has it; where failover follows failover it makes most of them wait. */
const LONG_LEASE_EVERY: Partial<Record<Family, number>> = {
  mixed: 5,
  storm: 20,
  living: 20,
  witness: 20,
  volume: 5,
  mirror: 5,
  replicated: 5,
};
const BMC_GAP_MS: Millis = 5_000;

/**
 * `mixed`: everything that can happen, to a few groups. `storm`: many groups, most often all on
 * one node, and whoever owns most of them is struck down as soon as it serves. `living`: a
 * storm with the faults of `faults/living.ts` as well. `witness`: a storm on two servers and a witness.
 * `volume`: a storm on one or two volumes, and on the groups that use them. `mirror`: a storm on one or two mirrors.
 * `replicated`: the same on replicated databases.
 * `hiccups`: no real fault, and the default settings. `one-network`: the other families with a single interconnect.
 * Unless `faults` are chosen, half of the seeds of the other families have hiccups too.
 */
export const FAMILIES = [
  'mixed',
  'storm',
  'living',
  'witness',
  'volume',
  'mirror',
  'replicated',
  'hiccups',
  'one-network',
] as const;
export type Family = (typeof FAMILIES)[number];

const hasLegs = (family: Family | undefined) => family === 'mirror' || family === 'replicated';

export function scriptOf(options: ScriptOptions): Script {
  if (options.family === 'hiccups') return hiccupsOf(options);
  if (options.family === 'one-network') return oneNetworkOf(options);
  const { sickStandby = options.seed % 5 === 4 } = options;
  if (hasLegs(options.family) && sickStandby) return sickStandbyOf(options);
  const script = realFaultsOf(options);
  const { faults, seed, pulse = faults === undefined && Math.floor(seed / 2) % 3 > 0 } = options;
  const whole = pulse ? withPulse(script, options) : script;
  return faults === undefined ? withHiccups(whole) : whole;
}

/** Their number is prime, so that each family still gets all the variants that it derives from the seed. */
const ON_ONE_NETWORK = [
  'mixed',
  'mirror',
  'witness',
  'hiccups',
  'living',
  'mixed',
  'mirror',
] as const;

/** Each fault of a single interconnect now parts the nodes. No checker makes an allowance for that. */
function oneNetworkOf(options: ScriptOptions): Script {
  const family = ON_ONE_NETWORK[options.seed % ON_ONE_NETWORK.length] ?? 'mixed';
  const script = scriptOf({ ...options, family });
  const routing = options.seed % 5 < 2 && ({ routed: true, hellos: false } as const);
  return { ...script, setting: { ...script.setting, oneInterconnect: true, ...routing } };
}

/** The lease is long beside the detection. In every other seed it is the default one. */
function withPulse(script: Script, options: ScriptOptions): Script {
  const { setting, safetyMs } = script;
  const random = seededRandom(setting.seed + 2 ** 28);
  const { leaseMs = random.below(2) === 0 ? DEFAULT_TIMEOUTS.leaseMs : LONG_LEASE_MS } = options;
  const length = options.faults === undefined ? Math.ceil(safetyMs / BMC_GAP_MS) : 0;
  const more = Array.from({ length }, (): Strike => {
    const { name: fault, longestMs } = weighed(random, pulseFaults);
    return strikeOf(random, { fault, longestMs, blow: false }, random.below(safetyMs));
  });
  const strikes = [...script.strikes, ...more].toSorted((a, b) => a.atMs - b.atMs);
  return { ...script, setting: { ...setting, leaseMs, pulse: true }, strikes };
}

/** The seeds take turns: two with plain disks, one with two servers and a witness, and one with volumes. */
function hiccupsOf(options: ScriptOptions): Script {
  const { seed, safetyMs = 120_000, groups = 2 } = options;
  const family = (['mixed', 'mixed', 'witness', 'volume'] as const)[seed % 4] ?? 'mixed';
  const { setting } = realFaultsOf({ ...options, family, groups, spares: 0, faults: [] });
  const { comebackMs: _, ...plain } = setting;
  const { leaseMs } = DEFAULT_TIMEOUTS;
  return {
    setting: {
      ...plain,
      ...comebackOf(options),
      leaseMs,
      pulse: true,
      hellos: true,
      defaults: true,
      thinkMs: 300,
    },
    strikes: hiccupStrikes(seededRandom(seed + 2 ** 29), safetyMs, {
      allowed: options.faults,
      hasPlainDisks: family === 'mixed',
    }),
    safetyMs,
    quorum: setting.clockRates.map((_, i) => `node${i + 1}`),
    harmless: true,
  };
}

function realFaultsOf(options: ScriptOptions): Script {
  const { family = 'mixed' } = options;
  const { powerFence = options.faults === undefined && options.seed % 3 === 2 } = options;
  if (family === 'mixed') return powerFence ? withPowerFence(mixedOf(options)) : mixedOf(options);
  if (family === 'witness') return witnessedOf(options);
  if (family === 'volume') return sharingOf(options);
  if (hasLegs(family)) return mirroredOf(options);
  return stormOf(options, family === 'living' ? LIVING : STORM);
}

function mixedOf(options: ScriptOptions): Script {
  const random = seededRandom(options.seed);
  const drawnNodes = random.below(5) === 0 ? 5 : 3;
  const nodes = options.nodes ?? drawnNodes;
  const drawnGroups = 1 + random.below(3);
  const { spares = options.seed % 6 === 1 ? 1 : 0 } = options;
  const groups = options.groups ?? drawnGroups;
  const setting: Setting = {
    seed: options.seed,
    clockRates: Array.from({ length: nodes + spares }, () => rateOf(random)),
    spares,
    groups: ['g', 'h', 'k'].slice(0, groups).map((name) => ({
      ...diskSetting(name, random),
      ...(options.services && { service: true }),
    })),
    compactEvery: random.below(2) === 0 ? 2_000 : 5 + random.below(60),
    // A power of two: what is gathered comes at exactly one instant.
    gatherMs: options.seed % 4 === 0 ? 0 : 0.5,
    trusting: options.seed % 8 !== 0,
    thinkMs: options.thinkMs ?? (options.seed % 3 === 0 ? 15 : 60),
    ...comebackOf(options),
    ...leaseOf(options),
  };
  const drawnSafetyMs = 4_000 + random.below(26_000);
  const safetyMs = options.safetyMs ?? drawnSafetyMs;
  const strikes = strikesOf(
    random,
    safetyMs,
    options.faults ?? MIXED_FAULTS.map(({ name }) => name),
  );
  return { setting, strikes, safetyMs, quorum: quorumOf(random, nodes) };
}

/** Boards fail most often on the owner, since only a failover asks them. */
function withPowerFence(script: Script): Script {
  const { setting, safetyMs } = script;
  const groups = setting.groups.map((group, i) =>
    i === 0 ? { ...group, powerFence: true as const } : group,
  );
  const random = seededRandom(setting.seed + 2 ** 30);
  const boards = Array.from({ length: Math.ceil(safetyMs / BMC_GAP_MS) }, (): Strike => {
    const { name: fault, longestMs } = weighed(random, powerFaults);
    const drawn = strikeOf(random, { fault, longestMs, blow: false }, random.below(safetyMs));
    return { ...drawn, group: 0, aim: random.below(4) === 0 ? 'any' : 'owner' };
  });
  const strikes = [...script.strikes, ...boards].toSorted((a, b) => a.atMs - b.atMs);
  return { ...script, setting: { ...setting, groups }, strikes };
}

function stormOf(options: ScriptOptions, faults: readonly StormFault[]): Script {
  const random = seededRandom(options.seed);
  const nodes = options.nodes ?? (random.below(4) === 0 ? 5 : 3);
  const groups = options.groups ?? 6 + random.below(13);
  const safetyMs = options.safetyMs ?? 60_000 + random.below(60_000);
  const setting: Setting = {
    seed: options.seed,
    clockRates: Array.from({ length: nodes }, () => rateOf(random)),
    groups: Array.from({ length: groups }, (_, i) => diskSetting(`g${i + 1}`, random)),
    together: options.seed % 4 !== 0,
    compactEvery: random.below(2) === 0 ? 2_000 : 40 + random.below(200),
    gatherMs: random.below(4) === 0 ? 0 : 0.5,
    trusting: random.below(16) !== 0,
    thinkMs: 120,
    watermarks: options.family === 'living',
    ...comebackOf(options),
    ...leaseOf(options),
  };
  const allowed = faults.filter(({ fault }) => options.faults?.includes(fault) ?? true);
  const strikes = stormStrikes(random, safetyMs, allowed);
  return { setting, strikes, safetyMs, quorum: quorumOf(random, nodes) };
}

/** Two servers survive only one blow at a time. So three of four blows are over before the next one strikes. */
function witnessedOf(options: ScriptOptions): Script {
  const spares = options.seed % 8 === 5 ? 1 : 0;
  const script = stormOf({ ...options, nodes: 2 + spares }, WITNESSED);
  let delayMs = 0;
  const strikes = script.strikes.map((strike) => {
    const atMs = strike.atMs + delayMs;
    if (strike.aim === 'busiest' && strike.other % 4 > 0) delayMs += strike.forMs;
    return { ...strike, atMs };
  });
  return {
    ...script,
    setting: { ...script.setting, spares, witness: true },
    strikes: strikes.filter(({ atMs }) => atMs < script.safetyMs),
    // One server alone may lack what the witness has signed.
    quorum: script.setting.clockRates.map((_, i) => `node${i + 1}`),
  };
}

/** A node needs longer to mount again than a group needs to fail over. So most of these storms are slower. */
function sharingOf(options: ScriptOptions): Script {
  const random = seededRandom(options.seed + 2 ** 30);
  const { nodes = [3, 3, 3, 2, 5][random.below(5)] ?? 3, groups = 3, safetyMs = 30_000 } = options;
  const script = stormOf({ ...options, nodes, groups, safetyMs }, SHARING);
  const names = script.setting.clockRates.map((_, i) => `node${i + 1}`);
  const volumes = ['v', 'w'].slice(0, 1 + (options.seed % 2)).map((name): VolumeSetting => {
    const { target, ...disk } = diskSetting(name, random);
    const onExpulsion = random.below(8) === 0 ? 'reset' : 'wait';
    const allowed = name === 'w' && nodes > 2 && random.below(3) === 0 ? names.slice(1) : names;
    return { ...disk, target: { ...target, aptpl: true }, nodes: allowed, onExpulsion };
  });
  // Every third group keeps its own disk.
  const users = script.setting.groups.map((group, i) =>
    i % 3 === 2 ? group : { ...group, volume: volumes[i % 3]?.name ?? 'v' },
  );
  const stretch = 1 + random.below(4);
  const strikes = script.strikes.map((strike) => ({ ...strike, atMs: strike.atMs * stretch }));
  return {
    ...script,
    setting: { ...script.setting, volumes, groups: users, witness: nodes === 2, thinkMs: 60 },
    strikes: strikes.filter(({ atMs }) => atMs < safetyMs),
  };
}

/** Even seeds have two servers and a witness. Most of these storms leave time for a copy between two blows. */
function mirroredOf(options: ScriptOptions): Script {
  const random = seededRandom(options.seed + 2 ** 30);
  const {
    nodes = 2 + (options.seed % 2),
    groups = 1 + random.below(2),
    safetyMs = 30_000,
  } = options;
  const [faults, legs] =
    options.family === 'replicated'
      ? ([REPLICATED, { replicated: true, service: true }] as const)
      : ([MIRRORED, { mirror: true }] as const);
  const script = stormOf({ ...options, nodes, groups, safetyMs }, faults);
  const mirrored = script.setting.groups.map((group) => ({ ...group, ...legs }));
  const stretch = 1 + random.below(8);
  const strikes = script.strikes.map((strike) => ({ ...strike, atMs: strike.atMs * stretch }));
  return {
    ...script,
    setting: { ...script.setting, groups: mirrored, witness: nodes === 2, thinkMs: 30 },
    strikes: strikes.filter(({ atMs }) => atMs < safetyMs),
    // A group waits for the node that has its only current leg.
    quorum: script.setting.clockRates.map((_, i) => `node${i + 1}`),
  };
}

/** With the default settings, one fault after the other strikes the standby. */
function sickStandbyOf(options: ScriptOptions): Script {
  const { seed, safetyMs = 60_000 } = options;
  const script = mirroredOf({ ...options, groups: 1, safetyMs, faults: [] });
  const random = seededRandom(seed + 2 ** 29);
  const faults =
    options.family === 'replicated'
      ? [...standbyFaults.filter(({ name }) => !name.startsWith('standby-leg-')), ...replicaFaults]
      : standbyFaults;
  const allowed = faults.filter(({ name }) => options.faults?.includes(name) ?? true);
  const strikes: Strike[] = [];
  for (let atMs = 0; atMs < safetyMs && allowed.length > 0;) {
    const { name: fault, longestMs } = weighed(random, allowed);
    const strike = strikeOf(random, { fault, longestMs, blow: false }, atMs);
    strikes.push(strike);
    atMs += strike.forMs + random.below(4_000);
  }
  const { leaseMs } = DEFAULT_TIMEOUTS;
  const setting = { ...script.setting, leaseMs, pulse: true, defaults: true };
  return { ...script, setting, strikes, harmless: true };
}

/** A lease that is long beside the detection of failures leaves room between the two. */
function leaseOf({ seed, leaseMs, family = 'mixed' }: ScriptOptions): Pick<Setting, 'leaseMs'> {
  if (leaseMs !== undefined) return { leaseMs };
  const every = LONG_LEASE_EVERY[family];
  return every !== undefined && seed % every === 0 ? { leaseMs: LONG_LEASE_MS } : {};
}

/** In each fifth history of these families, a daemon that comes back soon after a crash adopts its groups. */
function comebackOf({ seed, comebackMs, family }: ScriptOptions): Pick<Setting, 'comebackMs'> {
  if (comebackMs !== undefined) return { comebackMs };
  const comesBack = family === 'living' || family === 'volume' || hasLegs(family);
  return comesBack && seed % 5 === 0 ? { comebackMs: 100 } : {};
}

/** Blow after blow, each a little after the groups of the one before serve again; weather between. */
function stormStrikes(
  random: Random,
  safetyMs: Millis,
  faults: readonly StormFault[],
): readonly Strike[] {
  const gapMs = 60 + random.below(300);
  const strikes: Strike[] = [];
  for (let atMs = 400; atMs < safetyMs && faults.length > 0;) {
    const drawn = weighed(random, faults);
    strikes.push(strikeOf(random, drawn, atMs));
    atMs += drawn.blow ? gapMs + random.below(gapMs) : random.below(40);
  }
  return strikes;
}

function rateOf(random: Random): number {
  return RATES[random.below(RATES.length)] ?? 1;
}

/** A majority, or everybody. */
function quorumOf(random: Random, nodes: number): readonly string[] {
  const names = Array.from({ length: nodes }, (_, i) => `node${i + 1}`);
  const least = Math.floor(nodes / 2) + 1;
  const kept = random.below(3) === 0 ? nodes : least;
  const quorum: string[] = [];
  while (quorum.length < kept) {
    const name = names[random.below(nodes)] ?? 'node1';
    if (!quorum.includes(name)) quorum.push(name);
  }
  return quorum;
}

function diskSetting(name: string, random: Random): DiskSetting {
  const paths = random.below(4) === 0 ? ['a', 'b'] : ['a'];
  const target: { -readonly [K in keyof TargetOptions]?: TargetOptions[K] } = {};
  if (random.below(6) === 0) target.abort = false;
  if (random.below(8) === 0) target.aptpl = false;
  if (random.below(3) === 0) target.writeCache = false;
  return { name, paths, target, queues: random.below(2) === 0 };
}

/** Some seeds are calm with a few faults, in others everything comes at once. */
function strikesOf(
  random: Random,
  safetyMs: Millis,
  allowed: readonly FaultName[],
): readonly Strike[] {
  const faults = FAULTS.filter(({ name }) => allowed.includes(name));
  const meanGapMs = 60 + random.below(1_400);
  const strikes: Strike[] = [];
  let atMs = random.below(meanGapMs);
  while (atMs < safetyMs && faults.length > 0) {
    const fault = weighed(random, faults);
    strikes.push({
      atMs,
      fault: fault.name,
      forMs: 10 + random.below(fault.longestMs),
      aim: AIMS[random.below(AIMS.length)] ?? 'any',
      host: random.below(60),
      other: random.below(60),
      group: random.below(60),
      amount: random.below(1_000),
    });
    atMs += random.below(4) === 0 ? random.below(40) : random.below(2 * meanGapMs);
  }
  return strikes;
}
