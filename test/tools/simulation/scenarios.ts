/** Scripts drawn from few faults, or directed at one rule, so that what is rare among all comes often. */

import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import {
  cutFromLeader,
  daemonlessBlackouts,
  darkOwners,
  deadCards,
  deceivedOwners,
  degradedProbes,
  equalPauses,
  failedFences,
  failingStarts,
  flappingBlackouts,
  floodedOwners,
  flushedOwners,
  forgedMarks,
  forgetfulVoters,
  fullVoters,
  heirsWithoutLease,
  helplessNodes,
  hopelessStarts,
  hungApplications,
  inheritedKey,
  interruptedCopies,
  interruptedFences,
  isolatedPorts,
  lateLinks,
  lonePauses,
  missingVlans,
  namesake,
  oneMark,
  ownerMeets,
  pausedExtensions,
  pausedMinority,
  relayedRestart,
  shortFreeze,
  silencedExtensions,
  silencedOwners,
  silentHeirs,
  silentStorage,
  slowButAlive,
  slowRestarts,
  slowStops,
  stoppedRestarts,
  stubbornStarts,
  survivingKey,
  switchOutages,
  temptingAnswers,
  twinOwners,
  unawareExtensions,
  unheardOwners,
  unnoticedWork,
  waitingClients,
} from './directed.ts';
import { type Script, type ScriptOptions, type Setting, type Strike, scriptOf } from './script.ts';
import { VOLUME_STRIKES } from './volume/directed.ts';

/** `strikes`: instead of those that are drawn. */
type Scenario = Omit<ScriptOptions, 'seed'> & {
  readonly strikes?: (seed: number) => readonly Strike[];
  /** Each group has `wait-for-lease`. */
  readonly waitsForLease?: true;
  /** A kill or a failover is allowed, although the settings are those of the family `hiccups`. */
  readonly isHarmful?: true;
} & Pick<Setting, 'tcp' | 'foundedByOlder'> &
  Partial<Pick<Script, 'maintained' | 'unnoticed' | 'moves' | 'asks' | 'quorum'>>;

const small = { nodes: 3, groups: 2, safetyMs: 15_000 } as const;
const patient = { ...small, leaseMs: 1_200 } as const;
const directed = { nodes: 3, groups: 1, safetyMs: 13_000, thinkMs: 15, powerFence: false } as const;

const pulsed = { ...directed, pulse: true, leaseMs: 6_000 } as const;
const slow = { family: 'hiccups', groups: 1 } as const;
const waiting = { ...slow, nodes: 3, safetyMs: 40_000, waitsForLease: true } as const;

const SCENARIOS = {
  /** Everything, as `npm run sim` draws it. */
  mixed: {},
  storm: { family: 'storm', nodes: 3, groups: 4, safetyMs: 15_000 },
  living: { family: 'living', nodes: 3, groups: 4, safetyMs: 15_000 },
  witness: { family: 'witness', groups: 2, safetyMs: 15_000 },
  volume: { family: 'volume', safetyMs: 10_000 },
  mirror: { family: 'mirror', groups: 1, safetyMs: 12_000 },
  'isolated mirrors': { ...pulsed, family: 'mirror', sickStandby: false, faults: ['isolated'] },
  'sick standbys': { family: 'mirror', sickStandby: true, safetyMs: 20_000 },
  'restored legs': {
    ...pulsed,
    family: 'mirror',
    sickStandby: false,
    safetyMs: 20_000,
    faults: ['leg-snapshot', 'leg-restored', 'leg-fails', 'export-killed', 'move'],
  },
  'interrupted copies': {
    ...pulsed,
    family: 'mirror',
    sickStandby: false,
    safetyMs: 35_000,
    strikes: interruptedCopies,
  },
  replicated: { family: 'replicated', groups: 1, safetyMs: 12_000 },
  hiccups: { family: 'hiccups' },
  'paused arrays': { ...slow, faults: ['array-paused'] },
  'paused owners': { ...slow, faults: ['storage-paused'] },
  'missed probes': { ...slow, safetyMs: 60_000, faults: ['probes-missed'] },
  'degraded probes': { ...slow, safetyMs: 65_000, strikes: degradedProbes },
  'flapping blackouts': { ...slow, nodes: 3, safetyMs: 40_000, strikes: flappingBlackouts },
  'daemonless blackouts': {
    ...slow,
    nodes: 3,
    comebackMs: 100,
    safetyMs: 40_000,
    strikes: daemonlessBlackouts,
  },
  'waiting in blinks': { ...waiting, strikes: switchOutages('switch-outage') },
  'waiting in restarts': {
    ...waiting,
    safetyMs: 80_000,
    strikes: switchOutages('switch-outage-in-restart'),
  },
  'waiting without a daemon': { ...waiting, comebackMs: 100, strikes: daemonlessBlackouts },
  'waiting for a successor': {
    ...waiting,
    safetyMs: 80_000,
    isHarmful: true,
    strikes: switchOutages('port-outage-in-restart'),
  },
  'waiting in bad weather': { waitsForLease: true },
  'slow restarts': { ...slow, safetyMs: 30_000, strikes: slowRestarts },
  /** The times are the bounds for the move: `disk-timeout`, or two restarts in place, and the stops that hang. */
  'silent storage': { ...slow, safetyMs: 75_000, moves: true, strikes: silentStorage },
  'hung applications': { ...slow, safetyMs: 110_000, moves: true, strikes: hungApplications },
  'missing VLANs': { ...slow, nodes: 3, safetyMs: 50_000, moves: true, strikes: missingVlans },
  'isolated ports': { ...slow, nodes: 3, safetyMs: 55_000, strikes: isolatedPorts },
  'flooded owners': { ...slow, nodes: 3, safetyMs: 55_000, strikes: floodedOwners },
  'waiting clients': { ...pulsed, spares: 0, tcp: 'judged', strikes: waitingClients },
  /** The takeover has no more time than in `dark and off`. */
  'helpless nodes': {
    ...pulsed,
    tcp: 'unjudged',
    safetyMs: 1_600,
    moves: true,
    strikes: helplessNodes,
  },
  'clients in bad weather': {
    ...patient,
    tcp: 'unjudged',
    faults: [
      'client-tcp-fails',
      'move',
      'power-loss',
      'daemon-killed',
      'daemon-restarted',
      'daemon-stopped',
      'isolated',
      'bad-weather',
      'start-fails',
      'application-dies',
    ],
  },
  'silent heirs': { ...directed, safetyMs: 10_000, moves: true, strikes: silentHeirs },
  'heirs without a lease': {
    ...directed,
    safetyMs: 10_000,
    moves: true,
    strikes: heirsWithoutLease,
  },
  'failing starts': { ...directed, spares: 0, strikes: failingStarts },
  /** The four states of a dark owner. The first two must cost far less than a lease. */
  'dark and off': { ...pulsed, safetyMs: 1_600, moves: true, strikes: ownerMeets('power-loss') },
  'dark and cut': { ...pulsed, safetyMs: 1_600, moves: true, strikes: ownerMeets('isolated') },
  'dark and frozen': { ...pulsed, strikes: darkOwners('machine-frozen', 'machine-paused') },
  'dark and stopped': { ...pulsed, strikes: darkOwners('stopped-and-cut') },
  'dark databases': {
    ...pulsed,
    services: true,
    strikes: darkOwners('stopped-and-cut', 'machine-frozen', 'isolated'),
  },
  'early starts': {
    ...pulsed,
    services: true,
    faults: [
      'power-loss',
      'isolated',
      'stopped-and-cut',
      'machine-frozen',
      'daemon-killed',
      'application-dies',
      'filter-flushed',
      'move',
    ],
  },
  'dark and deceived': { ...pulsed, strikes: deceivedOwners },
  'dark of two': {
    ...pulsed,
    family: 'witness',
    safetyMs: 4_600,
    moves: true,
    strikes: ownerMeets('power-loss', 4_000),
  },
  'slow is not dark': { ...pulsed, unnoticed: true, safetyMs: 20_000, strikes: slowButAlive },
  'forged marks': { ...pulsed, unnoticed: true, safetyMs: 4_000, strikes: forgedMarks },
  'cut from the leader': { ...pulsed, safetyMs: 4_000, strikes: cutFromLeader },
  'short freezes': { ...pulsed, safetyMs: 4_000, strikes: shortFreeze },
  'one mark': { ...pulsed, safetyMs: 4_000, strikes: oneMark },
  'flapping cuts': {
    ...pulsed,
    nodes: 5,
    faults: [
      'isolated',
      'cut-pair',
      'two-leaves',
      'bad-weather',
      'pings-dropped',
      'machine-hiccup',
    ],
  },
  /** The owner's side fails, or is not heard. */
  owners: {
    ...patient,
    nodes: 5,
    faults: ['daemon-killed', 'daemon-stopped', 'machine-frozen', 'isolated', 'power-loss'],
  },
  /** Leaders and leases. */
  leases: {
    ...patient,
    faults: [
      'isolated',
      'partition',
      'daemon-stopped',
      'leadership-transfer',
      'bad-weather',
      'slow-interconnect',
    ],
  },
  /** Groups come to and leave an owner that is then cut off. */
  'many epochs': {
    ...patient,
    groups: 6,
    faults: ['move', 'application-dies', 'isolated', 'daemon-stopped'],
  },
  /** Owners that are heard again, not long after somebody else has their groups. */
  epochs: { ...small, faults: ['isolated', 'partition', 'cut-pair', 'machine-hiccup'] },
  guardians: {
    ...small,
    faults: ['guardian-killed', 'guardian-gone', 'daemon-killed', 'daemon-stopped', 'isolated'],
  },
  'hung guardians': {
    ...patient,
    comebackMs: 100,
    faults: [
      'guardian-hung',
      'filter-fails',
      'daemon-killed',
      'daemon-restarted',
      'power-loss',
      'isolated',
      'move',
    ],
  },
  /** Takeovers that meet each other, and commands that come late. */
  takeovers: {
    ...small,
    groups: 1,
    thinkMs: 15,
    faults: ['late-reservation', 'daemon-killed', 'isolated', 'move', 'late-writes', 'power-loss'],
  },
  writes: {
    ...small,
    thinkMs: 15,
    faults: ['late-writes', 'daemon-stopped', 'san-partition', 'move', 'isolated', 'target-reset'],
  },
  logs: { ...small, faults: ['power-loss', 'log-stalls', 'move', 'application-dies'] },
  /** Mounts that nobody sees any more, and that have something to write. */
  mounts: {
    nodes: 3,
    groups: 1,
    thinkMs: 15,
    faults: ['late-writes', 'daemon-stopped', 'san-partition', 'move', 'isolated'],
  },
  disks: {
    ...small,
    faults: ['target-power-loss', 'target-reset', 'stranger', 'move', 'daemon-killed'],
  },
  /** Storage that forgets whose it is. */
  targets: { ...small, faults: ['target-power-loss', 'target-reset'] },
  applications: {
    ...small,
    faults: ['application-dies', 'write-error', 'daemon-stopped', 'move', 'isolated', 'power-loss'],
  },
  operators: {
    ...small,
    groups: 1,
    thinkMs: 15,
    faults: ['standby', 'move', 'machine-frozen', 'stop-hangs', 'late-writes'],
  },
  'group verbs': {
    ...small,
    faults: ['group-restarted', 'group-stopped', 'move', 'power-loss', 'daemon-killed', 'isolated'],
  },
  'failing flushes': {
    ...small,
    groups: 1,
    faults: ['flush-fails', 'move', 'standby', 'application-dies', 'isolated', 'power-loss'],
  },
  starts: {
    ...patient,
    faults: ['start-slow', 'start-fails', 'isolated', 'daemon-stopped'],
  },
  /** Groups fail over, and do not move on request. */
  maintained: {
    ...small,
    maintained: true,
    faults: [
      'daemon-killed',
      'power-loss',
      'isolated',
      'partition',
      'daemon-stopped',
      'start-fails',
      'move',
    ],
  },
  /** Members come and go at the worst moments. */
  members: {
    ...small,
    spares: 2,
    faults: [
      'join',
      'learner-joins',
      'role-changed',
      'power-loss',
      'daemon-killed',
      'machine-frozen',
      'log-stalls',
      'isolated',
      'cut-pair',
      'move',
      'standby',
      'leadership-transfer',
    ],
  },
  rollbacks: { ...small, family: 'living', faults: ['rolled-back', 'copy-runs', 'move'] },
  'faulty members': { ...small, family: 'living', faults: ['faulty-frame', 'daemon-killed'] },
  twins: { ...directed, strikes: twinOwners },
  timeouts: {
    ...small,
    faults: ['timeouts-changed', 'isolated', 'daemon-stopped', 'leadership-transfer'],
  },
  replacements: { ...small, faults: ['machine-replaced', 'address-changed', 'move', 'power-loss'] },
  pauses: { ...small, faults: ['machine-paused', 'leadership-transfer'] },
  /** Long leases and adoptions, and all that can strike meanwhile. */
  extensions: {
    ...small,
    comebackMs: 100,
    faults: [
      'daemon-restarted',
      'disarm',
      'daemon-killed',
      'daemon-stopped',
      'guardian-killed',
      'power-loss',
      'isolated',
      'machine-paused',
      'application-dies',
      'move',
    ],
  },
  'unnoticed work': {
    ...directed,
    leaseMs: 600,
    comebackMs: 100,
    unnoticed: true,
    strikes: unnoticedWork,
  },
  'relayed restart': { ...directed, unnoticed: true, strikes: relayedRestart },
  'silenced extensions': { ...directed, strikes: silencedExtensions },
  'paused extensions': { ...directed, strikes: pausedExtensions },
  'unaware extensions': { ...directed, strikes: unawareExtensions },
  'lone pauses': { family: 'witness', groups: 2, safetyMs: 13_000, strikes: lonePauses },
  'equal pauses': { family: 'witness', groups: 2, safetyMs: 13_000, strikes: equalPauses },
  /** Only node2 is healed, so the clients get their answers there or nowhere. */
  'dead cards': {
    family: 'witness',
    groups: 1,
    safetyMs: 4_000,
    strikes: deadCards,
    quorum: ['node2'],
  },
  'paused minority': { ...directed, nodes: 5, strikes: pausedMinority },
  'stopped restarts': { ...directed, strikes: stoppedRestarts },
  'silenced owners': { ...directed, strikes: silencedOwners },
  'flushed owners': { ...directed, strikes: flushedOwners },
  'unheard owners': { ...directed, strikes: unheardOwners },
  'forgetful voters': { ...directed, safetyMs: 25_000, strikes: forgetfulVoters },
  'full voters': { ...directed, safetyMs: 25_000, strikes: fullVoters },
  /** It outlasts the first rest of a group. */
  'hopeless starts': { ...directed, safetyMs: 48_000, strikes: hopelessStarts },
  'surviving key': { ...directed, strikes: survivingKey },
  'inherited key': { ...directed, strikes: inheritedKey },
  namesake: { ...directed, strikes: namesake },
  'older namesake': { ...directed, foundedByOlder: true, strikes: namesake },
  /** No failover may be refused for a key that the cluster itself has issued. */
  'older cluster': { foundedByOlder: true },
  'older cluster in a storm': {
    family: 'living',
    nodes: 3,
    groups: 4,
    safetyMs: 15_000,
    foundedByOlder: true,
  },
  'late links': { ...directed, strikes: lateLinks },
  'failed fences': { ...directed, powerFence: true, strikes: failedFences },
  'interrupted fences': { ...directed, nodes: 5, powerFence: true, strikes: interruptedFences },
  'stubborn starts': { ...directed, strikes: stubbornStarts },
  'stubborn starts and faults': {
    ...patient,
    powerFence: false,
    faults: ['start-stubborn', 'move', 'daemon-killed', 'machine-frozen', 'isolated'],
  },
  'failing filters': {
    ...patient,
    faults: ['filter-fails', 'move', 'daemon-killed', 'machine-frozen', 'isolated'],
  },
  answers: {
    ...small,
    asks: true,
    spares: 0,
    faults: [
      'power-loss',
      'daemon-killed',
      'daemon-stopped',
      'isolated',
      'cut-pair',
      'standby',
      'move',
      'start-fails',
      'start-hangs',
      'application-dies',
    ],
  },
  'tempting answers': {
    ...directed,
    asks: true,
    spares: 0,
    safetyMs: 5_000,
    strikes: temptingAnswers,
  },
  'lost data': {
    ...small,
    groups: 1,
    services: true,
    faults: [
      'data-vanish',
      'data-swapped',
      'data-rolled-back',
      'locale-missing',
      'application-dies',
      'move',
      'power-loss',
      'daemon-killed',
      'isolated',
    ],
  },
  edits: {
    ...patient,
    faults: [
      'edit',
      'edit-fails',
      'optional-broken',
      'resource-restarted',
      'application-stopped',
      'helper-dies',
      'application-dies',
      'power-loss',
      'daemon-killed',
      'daemon-restarted',
      'guardian-killed',
      'isolated',
      'write-error',
      'start-slow',
      'start-fails',
      'stop-hangs',
      'move',
    ],
  },
  'rival groups': {
    ...small,
    faults: [
      'claim-taken',
      'leadership-transfer',
      'power-loss',
      'daemon-killed',
      'isolated',
      'move',
    ],
  },
  'slow stops': { ...directed, strikes: slowStops },
} as const satisfies Readonly<Record<string, Scenario>>;

export type ScenarioName = keyof typeof SCENARIOS | keyof typeof VOLUME_STRIKES;

export const SCENARIO_NAMES = Object.keys({ ...SCENARIOS, ...VOLUME_STRIKES }) as ScenarioName[];

const isOfVolumes = (name: string): name is keyof typeof VOLUME_STRIKES => name in VOLUME_STRIKES;

export function scenarioScript(name: ScenarioName, seed: number): Script {
  if (isOfVolumes(name)) {
    const script = scriptOf({ ...directed, pulse: false, seed, family: 'volume', safetyMs: 8_000 });
    return { ...script, strikes: VOLUME_STRIKES[name](), quorum: ['node1', 'node2'] };
  }
  const {
    strikes,
    maintained = false,
    unnoticed = false,
    moves,
    asks,
    tcp,
    foundedByOlder,
    waitsForLease,
    isHarmful,
    ...drawn
  }: Scenario = SCENARIOS[name];
  const whole = scriptOf({ ...(strikes && { pulse: false }), ...drawn, seed });
  const groups = whole.setting.groups.map((group) =>
    waitsForLease
      ? { ...group, policy: { ...(group.policy ?? DEFAULT_POLICY), waitsForLease } }
      : group,
  );
  const script = {
    ...whole,
    quorum: drawn.quorum ?? whole.quorum,
    maintained,
    unnoticed,
    ...(asks && { asks }),
    setting: {
      ...whole.setting,
      groups,
      ...(tcp && { tcp }),
      ...(foundedByOlder && { foundedByOlder }),
    },
    ...(isHarmful && { harmless: false }),
    ...(moves && { moves, harmless: false }),
  };
  return strikes === undefined ? script : { ...script, strikes: strikes(seed) };
}
