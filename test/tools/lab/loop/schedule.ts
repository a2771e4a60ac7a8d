/**
 * A schedule is the faults of one round. A seed draws it, and it has a text form for commands and cases. Pure.
 *
 *     power-loss owner for 5000; at assigned after 20 freeze it stays
 *
 * A step is `[at MOMENT] [after MS] FAULT WHOM [of GROUP] [for MS | stays]`. It waits until a log shows the moment, and
 * then for the delay. A fault that stays ends only when the other nodes have served every group for a while.
 */
import type { DerivedTimeouts } from '../../../../src/cluster/timing.ts';
import { type Random, seededRandom } from '../../../../src/lib/random.ts';
import { type Fault, MOMENTS, type Moment, type Traits } from '../faults/fault.ts';
import { LabError } from '../kernel/lab-error.ts';

/**
 * `it` is the node of the last moment, or else of the step before. `standby` and `other` are the two after the owner.
 */
const ROLES = ['owner', 'standby', 'other', 'leader', 'it'] as const;
export type Whom = (typeof ROLES)[number] | `node${number}`;

export type Step = {
  readonly at?: Moment;
  readonly afterMs: number;
  readonly fault: Fault;
  readonly whom: Whom;
  /** Without it, the first group. */
  readonly group?: string;
  readonly lasts: number | 'stays';
};
export type Schedule = readonly Step[];

const STEP = /^(?:at (\S+) )?(?:after (\d+) )?(\S+) (\S+)(?: of (\S+))?(?: for (\d+)| (stays))?$/;

/** @throws LabError USAGE */
export function parseSchedule(text: string, faults: readonly Fault[]): Schedule {
  return text.split(';').map((step) => {
    const refuse = (why: string) => new LabError('USAGE', `"${step.trim()}" ${why}`);
    const parts = STEP.exec(step.trim().replaceAll(/\s+/g, ' '));
    if (parts === null)
      throw refuse('is not: [at MOMENT] [after MS] FAULT WHOM [of GROUP] [for MS | stays]');
    const [, at, afterMs = '0', name, whom = '', group, forMs = '0', stays] = parts;
    const fault = faults.find((known) => known.name === name);
    if (fault === undefined)
      throw refuse(`names none of the faults ${faults.map((known) => known.name).join(', ')}`);
    if (at !== undefined && !isMoment(at))
      throw refuse(`names none of the moments ${Object.keys(MOMENTS).join(', ')}`);
    if (!isWhom(whom)) throw refuse(`names no node, and none of ${ROLES.join(', ')}`);
    const lasts = stays === undefined ? Number(forMs) : 'stays';
    return {
      ...(at && { at }),
      afterMs: Number(afterMs),
      fault,
      whom,
      ...(group && { group }),
      lasts,
    };
  });
}

const isMoment = (word: string): word is Moment => Object.hasOwn(MOMENTS, word);
const isWhom = (word: string): word is Whom =>
  ROLES.some((role) => role === word) || /^node[1-9]$/.test(word);

export function scheduleText(schedule: Schedule): string {
  const stepText = ({ at, afterMs, fault, whom, group, lasts }: Step) => {
    const duration = lasts === 'stays' ? lasts : lasts > 0 && `for ${lasts}`;
    const parts = [
      at && `at ${at}`,
      afterMs > 0 && `after ${afterMs}`,
      fault.name,
      whom,
      group && `of ${group}`,
      duration,
    ];
    return parts.filter(Boolean).join(' ');
  };
  return schedule.map(stepText).join('; ');
}

/** The generator takes 32 bits, so a larger seed would repeat the schedules of a smaller one. */
export const LARGEST_SEED = 2 ** 32 - 1;

/** @throws LabError USAGE */
export function parseSeed(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= LARGEST_SEED) return Number(text);
  throw new LabError(
    'USAGE',
    `--seed needs a whole number from 0 to ${LARGEST_SEED}, and not "${text}"`,
  );
}

export type Table = Traits & {
  readonly faults: readonly Fault[];
  readonly groups: readonly string[];
  readonly timeouts: DerivedTimeouts;
};

/** @throws LabError USAGE if a step needs something that the cluster lacks, or comes too late */
export function checkSchedule(schedule: Schedule, table: Table): void {
  const { groups, nodes } = table;
  for (const [index, { whom, group, fault }] of schedule.entries()) {
    const refuse = (why: string) => new LabError('USAGE', why);
    if (Number(whom.replace('node', '')) > nodes) throw refuse(`there is no ${whom}`);
    if (group !== undefined && !groups.includes(group))
      throw refuse(`there is no group ${group}, only ${groups.join(', ')}`);
    if (fault.isBackground && index > 0) throw refuse(`${fault.name} must be the first step`);
    if (fault.fits?.(table) === false)
      throw refuse(`${fault.name} makes no sense in this set-up and back end`);
  }
}

const MOST_STEPS = 4;
/** One of this many rounds has a fault in the background. */
const ROUNDS_PER_BACKGROUND = 6;
/** From far below the detection to beyond the lease and its grace. */
const DURATION_MS = { least: 200, most: 20_000 };

/**
 * The same seed, round and table always give the same schedule. Faults that are drawn blindly are mostly severe, and
 * then excuse every failover. So there are four kinds of round, each as likely as the others.
 * The background is drawn last, so a seed gives the same other faults with it and without it.
 */
export function drawSchedule(seed: number, round: number, table: Table): Schedule {
  const random = randomOf(seed, round);
  const draw = pick(random, [anyFaults, onlyHiccups, oneFaultStays, standbyIsIll]);
  const foreground = { ...table, faults: table.faults.filter(({ isBackground }) => !isBackground) };
  const steps = draw(random, foreground) ?? anyFaults(random, foreground);
  const background = table.faults.find(({ isBackground }) => isBackground);
  const hasBackground = background !== undefined && random.below(ROUNDS_PER_BACKGROUND) === 0;
  return hasBackground ? withBackground(background, steps) : steps;
}

export const withBackground = (fault: Fault, schedule: Schedule): Schedule => [
  { afterMs: 0, fault, whom: 'owner', lasts: 0 },
  ...schedule.filter((step) => step.fault !== fault),
];

/**
 * Two different hiccups, of which the second begins during the first. Together they are still a hiccup, so no kill
 * and no failover has an excuse.
 * @throws LabError USAGE if the table has no two such faults
 */
export function drawHiccupPair(seed: number, round: number, table: Table): readonly [Step, Step] {
  const random = randomOf(seed, round);
  const drawHiccup = (faults: readonly Fault[]) =>
    asHiccup(random, table, drawStep(random, { ...table, faults }, undefined));
  const faults = table.faults.filter(
    ({ bearableMs, isBearableOnlyAlone }) => bearableMs !== undefined && !isBearableOnlyAlone,
  );
  const first = drawHiccup(faults);
  const second = drawHiccup(faults.filter((fault) => fault !== first.fault));
  const roomMs = longestHiccupMs(second.fault, table) - second.lasts;
  return [first, { ...second, afterMs: random.below(1 + Math.min(first.lasts, roomMs)) }];
}

const randomOf = (seed: number, round: number): Random =>
  seededRandom(seededRandom(seed).below(2 ** 30) + round);

function anyFaults(random: Random, table: Table, most = MOST_STEPS): Schedule {
  const steps: Step[] = [];
  for (let left = 1 + random.below(most); left > 0; left -= 1)
    steps.push(drawStep(random, table, steps.at(-1)));
  return steps;
}

/** One or two faults that end before Holdfast may act on them. */
function onlyHiccups(random: Random, table: Table): Schedule | null {
  const faults = table.faults.filter(({ bearableMs }) => bearableMs !== undefined);
  if (faults.length === 0) return null;
  return anyFaults(random, { ...table, faults }, 2).map((step) => asHiccup(random, table, step));
}

function asHiccup(random: Random, table: Table, step: Step): Step & { readonly lasts: number } {
  const mostMs = longestHiccupMs(step.fault, table);
  return { ...step, lasts: step.fault.isInstant ? 0 : between(random, mostMs / 5, mostMs) };
}

/** The rest of the bearable time is left for the fault to begin and to end. */
const longestHiccupMs = ({ bearableMs }: Fault, { timeouts }: Table): number =>
  Math.min(DURATION_MS.most, Math.round(0.8 * (bearableMs?.(timeouts) ?? 0)));

function oneFaultStays(random: Random, table: Table): Schedule {
  // Of two servers, the survivor may lack the newest decisions after a second fault (docs/configure/witness.md).
  const steps = anyFaults(random, withoutHoldingBack(table), table.nodes > 2 ? MOST_STEPS : 1);
  const chosen = steps.find(({ fault }) => fault.canStay);
  return steps.map((step) => (step === chosen ? { ...step, lasts: 'stays' } : step));
}

/** A standby has a fault that stays, and then the owner gets one. */
function standbyIsIll(random: Random, table: Table): Schedule | null {
  const faults = table.faults.filter(({ canStay }) => canStay);
  if (faults.length === 0 || table.nodes < 3) return null;
  const ofStandby = drawStep(random, { ...table, faults }, undefined);
  const ofOwner = drawStep(random, { ...table, faults }, undefined);
  const { group } = ofStandby;
  return [
    { ...ofStandby, whom: 'standby', lasts: 'stays' },
    { ...ofOwner, ...(group && { group }), whom: 'owner', afterMs: between(random, 500, 5_000) },
  ];
}

function withoutHoldingBack(table: Table): Table {
  const faults = table.faults.filter(({ holdsRecoveryBack }) => !holdsRecoveryBack);
  return faults.length === 0 ? table : { ...table, faults };
}

function drawStep(random: Random, { faults, groups }: Table, previous: Step | undefined): Step {
  const fault = pickFault(random, faults);
  const usual: readonly Whom[] = ['owner', 'owner', 'owner', 'leader', 'standby'];
  const only = (fault.hitsOnlyOwner && 'owner') ?? (fault.hitsOnlyStandby && 'standby');
  const step = {
    fault,
    whom: only ?? pick<Whom>(random, previous ? [...usual, 'it', 'it', 'it'] : usual),
    ...(groups.length > 1 && { group: pick(random, groups) }),
    lasts: fault.isInstant ? 0 : between(random, DURATION_MS.least, DURATION_MS.most),
  } as const;
  if (previous === undefined) return { ...step, afterMs: 0 };
  const { leadsTo = [] } = previous.fault;
  if (leadsTo.length === 0 || random.below(4) === 0)
    return { ...step, afterMs: between(random, 50, 3_000) };
  return { ...step, at: pick(random, leadsTo), afterMs: between(random, 1, 300) - 1 };
}

function pick<T>(random: Random, choices: readonly T[]): T {
  const choice = choices[random.below(choices.length)];
  if (choice === undefined) throw new LabError('USAGE', 'there is no fault to draw');
  return choice;
}

const pickFault = (random: Random, faults: readonly Fault[]): Fault =>
  pick(
    random,
    faults.flatMap((fault) => Array.from({ length: fault.weight ?? 1 }, () => fault)),
  );

/** Each order of magnitude is as likely as any other. */
const between = (random: Random, least: number, most: number): number =>
  Math.round(least * (most / least) ** (random.below(1_000) / 1_000));
