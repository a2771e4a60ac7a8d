/**
 * One round: faults, their end, the recovery, and the verdict of all checkers. A drawn schedule and a fixed case are
 * played by the same function, `playRound`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { MINIMUM_LEVEL, RECORD_LEVEL } from '../../../../src/cluster/level.ts';
import { deriveTimeouts } from '../../../../src/cluster/timing.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { messageOf } from '../../../../src/lib/error.ts';
import type { ClusterSnapshot } from '../../../../src/operator/what-if/what-if.ts';
import { maxPreflightAgeMs } from '../../../../src/planner/planner-input.ts';
import { lastLook, until } from '../../until.ts';
import type { Checker } from '../checkers/checker.ts';
import { SELF_FENCE } from '../checkers/crashes.ts';
import { CHECKERS, type Judgement, judge } from '../checkers/index.ts';
import { leaksIn } from '../checkers/leaks.ts';
import { type Fault, type Heal, NOTHING_TO_HEAL } from '../faults/fault.ts';
import type { Machine } from '../lab.ts';
import { compareDatabases } from '../recording/databases.ts';
import { compareLegs } from '../recording/legs.ts';
import type { LogEntry } from '../recording/log-tail.ts';
import type { Observation } from '../recording/observer.ts';
import type {
  InjectedFault,
  LegComparison,
  Recovery,
  Restore,
  RoundRecord,
} from '../recording/record.ts';
import { lackOfService, troubles } from './recovery.ts';
import type { Site, SiteGroup } from './site.ts';

/**
 * Beyond the longest waits of the cluster: 35 s for a restart, and 75 s for a takeover on a silent disk.
 */
export const RECOVERY_LIMIT_MS = { native: 120_000, kernel: 180_000 };
/** A process that has just ended may be a zombie for a moment, and an old guardian needs time to go. */
const LEAK_LIMIT_MS = 10_000;
/** A guest whose only CPU is busy with a database takes many seconds for one look. */
const LOOK_LIMIT_MS = 30_000;
/** A change of the leader may refuse a command. */
const CLEANUP = { limitMs: 10_000, intervalMs: 250 };

export type Injection = {
  readonly group?: SiteGroup | undefined;
  /** The fault ends by itself after this time. A fault that `stays` ends when the others have served the groups. */
  readonly lasts?: number | 'stays';
  /** For negative controls: the record does not show the fault. */
  readonly isSecret?: true;
};

export type Outcome = Judgement & { readonly record: RoundRecord; readonly hasRecovered: boolean };

export type RoundOptions = {
  readonly say: (line: string) => void;
  readonly recoveryLimitMs?: number | undefined;
};

type Lasting = {
  readonly node: Machine;
  readonly lasts: Injection['lasts'];
  readonly heal: Heal;
  readonly begun: Promise<unknown>;
};

/** `untilAt` is null while the fault lasts. */
type Injected = { readonly fault: Omit<InjectedFault, 'untilAt'>; untilAt: number | null };

const untilNow = ({ fault, untilAt }: Injected): InjectedFault => ({
  ...fault,
  untilAt: untilAt ?? Date.now(),
});

/** What a schedule or a case can do while its round lasts. */
export class Round {
  readonly site: Site;
  readonly say: (line: string) => void;
  readonly limitMs: number;
  /** What a case has found false. A `timing` finding is a wait that ran out. */
  readonly findings = { safety: [] as string[], timing: [] as string[] };
  readonly #lasting: Lasting[] = [];
  readonly #injected: Injected[] = [];
  readonly #background: { readonly injected: Injected; readonly heal: Heal }[] = [];
  readonly #healing = new Set<Promise<unknown>>();
  /** A fault could not be ended, so a wait for the cluster is of no use. */
  #isBeyondRepair = false;

  constructor(site: Site, { say, recoveryLimitMs }: RoundOptions) {
    this.site = site;
    this.say = say;
    this.limitMs = recoveryLimitMs ?? RECOVERY_LIMIT_MS[site.lab.kind];
  }

  /** The faults so far. One that has not ended lasts until now. */
  get faults(): readonly InjectedFault[] {
    return this.#injected.map(untilNow);
  }

  /** The same for the faults in the background. */
  get background(): readonly InjectedFault[] {
    return this.#background.map(({ injected }) => untilNow(injected));
  }

  /** The first group. Most cases have only one. */
  get group(): SiteGroup {
    return assertDefined(this.site.groups[0], 'a group');
  }

  /** The newest owner of a group, and the other nodes. The standby is the next node, or that of the other leg. */
  roles(group = this.group): { owner: Machine; standby: Machine; other: Machine; epoch: number } {
    const { lab } = this.site;
    const { node, epoch } = this.site.ownerOf(group);
    const after = (steps: number) => lab.guest(1 + ((node - 1 + steps) % lab.nodes.length));
    if (group.isReplicated && node === 2 && lab.nodes.length > 2)
      return { owner: after(0), standby: after(2), other: after(1), epoch };
    return { owner: after(0), standby: after(1), other: after(lab.nodes.length - 1), epoch };
  }

  /** Begins a fault, and returns its heal. The round heals what is left at its end. */
  async inject(
    fault: Fault,
    node: Machine,
    { group = this.group, lasts, isSecret }: Injection = {},
  ): Promise<Heal> {
    const { site } = this;
    const fromAt = Date.now();
    const undo = await fault.inject({ site, node, group });
    const whom = {
      cluster: 'all nodes',
      group: `${group.name} on ${node.name}`,
      node: node.name,
      link: node.name,
    }[fault.reach];
    this.say(`${fault.name} of ${whom}${undo === null ? ' has no effect' : ''}`);
    if (undo === null) return NOTHING_TO_HEAL;
    const injected: Injected = {
      fault: { ...this.#describe(fault), node: node.id, group: group.name, fromAt },
      untilAt: null,
    };
    const end = async () => {
      await undo().catch((error: unknown) => {
        this.#isBeyondRepair = true;
        this.findings.safety.push(`${fault.name} did not end: ${messageOf(error)}`);
      });
      if (!fault.isInstant) this.say(`${fault.name} of ${whom} has ended`);
      injected.untilAt = Date.now();
    };
    let ending: Promise<unknown> | undefined;
    const heal = () => {
      ending ??= this.#track(end());
      return ending;
    };
    if (fault.isBackground) {
      this.#background.push({ injected, heal });
      return heal;
    }
    if (!isSecret) this.#injected.push(injected);
    const begun =
      typeof lasts === 'number' ? pause(lasts).then(() => void heal()) : Promise.resolve();
    this.#lasting.push({ node, lasts, heal, begun });
    return heal;
  }

  /** A case's own assertion. One that fails does not end the case. */
  check(what: string, holds: boolean, detail = ''): void {
    const sentence = detail === '' ? what : `${what} (${detail})`;
    this.say(`${holds ? 'ok  ' : 'FAIL'}  ${sentence}`);
    if (!holds) this.findings.safety.push(`it is false that ${sentence}`);
  }

  /** Waits until `look` finds something. If it does not, the case ends. */
  until<T>(what: string, look: Parameters<typeof until<T>>[0], limitMs = this.limitMs): Promise<T> {
    return until(look, { what, limitMs, intervalMs: this.site.lab.kind === 'kernel' ? 300 : 100 });
  }

  /** The first entry of any log from now on that `holds`, or null after `limitMs`. */
  nextEntry(holds: (entry: LogEntry) => boolean, limitMs: number): Promise<LogEntry | null> {
    const { log } = this.site.recorder;
    const from = log.length;
    return until(() => log.slice(from).find(holds), { limitMs, intervalMs: 2 }).catch(() => null);
  }

  /** Ends all faults, and waits for the cluster after each step. */
  async recover(): Promise<readonly Recovery[]> {
    const recoveries: Recovery[] = [];
    await Promise.all(this.#lasting.map(({ begun }) => begun));
    // A heal may have to wait for the fault that stays, so none is awaited yet.
    for (const { lasts, heal } of this.#lasting) if (lasts !== 'stays') void heal();
    const staying = this.#lasting.filter(({ lasts }) => lasts === 'stays');
    if (staying.length > 0) {
      const sinceAt = Date.now();
      // A round begins with two current legs. Only a second fault may leave the last one on a node that stays away.
      const away = this.#lasting.length > 1 ? staying.map(({ node }) => node.id) : [];
      recoveries.push(
        await this.#waitFor('while one fault stays', () => lackOfService(this.site, sinceAt, away)),
      );
    }
    for (const { heal } of this.#lasting) void heal();
    let healedAt = Date.now();
    const afterHeals = async () => {
      // A heal may end during the look, which then does not show its effect yet.
      const isHealing = this.#healing.size > 0;
      if (isHealing) healedAt = Date.now();
      const found = await troubles(this.site, healedAt);
      return isHealing ? ['a fault has not ended yet', ...found] : found;
    };
    if (this.#background.length > 0) recoveries.push(await this.#recoverBesideUser(afterHeals));
    for (const { heal } of this.#background) await heal();
    return [...recoveries, await this.#waitFor('after all faults have ended', afterHeals)];
  }

  /**
   * A node counts as eligible until its next check has failed, or has hung for too long. So a cluster that seems well
   * is asked again when each node has had the time for another check, and no report can be older than the plants.
   */
  async #recoverBesideUser(look: () => Promise<readonly string[]>): Promise<Recovery> {
    const first = await this.#waitFor('while the hostile user stays', look);
    if (first.troubles.length > 0) return first;
    const timeouts = deriveTimeouts(this.site.all.timeouts);
    const stayedMs = Date.now() - Math.max(...this.background.map(({ fromAt }) => fromAt));
    await pause(Math.max(timeouts.preflightIntervalMs, maxPreflightAgeMs({ timeouts }) - stayedMs));
    return await this.#waitFor(first.when, look);
  }

  async #waitFor(
    when: Recovery['when'],
    look: () => Promise<readonly string[]> | readonly string[],
  ): Promise<Recovery> {
    const beganAt = Date.now();
    const troubles = await lastLook(
      () => {
        this.#resetFencedNodes();
        return look();
      },
      (found) => found.length === 0 || this.#isBeyondRepair,
      { limitMs: this.limitMs, intervalMs: this.site.lab.kind === 'kernel' ? 1_000 : 250 },
    );
    return { when, waitedMs: Date.now() - beganAt, troubles };
  }

  /** A native host cannot reset itself, and a guest hangs after it. So the laboratory cycles their power. */
  #resetFencedNodes(): void {
    const { recorder, lab, power } = this.site;
    for (const { node, at } of recorder.log.filter(({ event }) => SELF_FENCE.test(event))) {
      const wasReset = lab.journal
        .since(at)
        .some((entry) => entry.kind === 'off' && entry.node === node);
      if (!wasReset) void this.#track(power.cut(lab.guest(node)).then((boot) => boot?.()));
    }
  }

  #track(work: Promise<unknown>): Promise<unknown> {
    const tracked = work.finally(() => this.#healing.delete(tracked));
    this.#healing.add(tracked);
    return tracked;
  }

  #describe({ name, reach, followsGroup, bearableMs, isBearableOnlyAlone }: Fault) {
    const { lab, all } = this.site;
    const ofLink = lab.nodes.length > 2 ? 'node' : 'cluster';
    return {
      name,
      reach: reach === 'link' ? ofLink : reach,
      followsGroup: followsGroup ?? false,
      bearableMs: bearableMs?.(deriveTimeouts(all.timeouts)) ?? null,
      isBearableOnlyAlone: isBearableOnlyAlone ?? false,
    } as const;
  }
}

/** Plays one round on a cluster that is well. Unless `hasRecovered` is false, it leaves the cluster so. */
export async function playRound(
  site: Site,
  play: (round: Round) => Promise<unknown>,
  options: RoundOptions,
): Promise<Outcome> {
  const round = new Round(site, options);
  const waiting = await Promise.all(site.groups.map(({ clients }) => clients.waitSilently()));
  const first = await site.recorder.observe(LOOK_LIMIT_MS);
  await play(round).catch((error: unknown) => round.findings.timing.push(messageOf(error)));
  const recoveries = await round.recover();
  const hasRecovered = recoveries.at(-1)?.troubles.length === 0;
  const last = hasRecovered ? await lookAtRest(site) : null;
  const audit = (group: SiteGroup) => group.clients.audit(site.lab.guest(site.ownerOf(group).node));
  const audits = hasRecovered ? await Promise.all(site.groups.map(audit)) : [];
  const restores =
    hasRecovered && (site.hasHadIoErrors || site.checksArchive) ? await restoreAll(round) : [];
  site.checksArchive = false;
  const comparisons = hasRecovered ? await compareAllLegs(site) : [];
  if (hasRecovered) await forgetFailures(round);
  const recording = await takeRecord(site);
  const record = {
    ...recording,
    ...(hasRecovered ? await pastOf(site, recording.fromAt) : NO_PAST),
    faults: round.faults,
    background: round.background,
    rootFiles: await site.rootFiles.take(),
    waits: waiting.flatMap((end) => end()),
    audits,
    restores,
    comparisons,
    recoveries,
    first,
    last,
  };
  const ofCase: readonly Checker[] = [
    { name: 'case', check: () => round.findings.safety },
    {
      name: 'case',
      check: () => round.findings.timing,
      excusedByStallMs: () => round.limitMs / 10,
    },
  ];
  return { ...judge(record, [...CHECKERS, ...ofCase]), record, hasRecovered };
}

/** What has been recorded since the last call. */
export async function takeRecord(site: Site) {
  const recording = await site.recorder.take();
  const writes = site.groups.flatMap(({ clients }) => clients.writes.splice(0));
  return { ...recording, stalls: site.stalls.take(), writes };
}

type Past = Pick<RoundRecord, 'history' | 'outages'>;
const NO_PAST: Past = { history: null, outages: null };

/** Guests have wall clocks of their own. Feature level 2 dates no outage, and level 3 keeps no record of them. */
async function pastOf(site: Site, sinceAt: number): Promise<Past> {
  const { lab, all } = site;
  if (lab.kind === 'kernel') return NO_PAST;
  const snapshots = await Promise.all(
    lab.nodes.map(({ id }) => all.ask<ClusterSnapshot>(id, '/v1/plan/snapshot')),
  );
  const level = Math.min(...snapshots.map((snapshot) => snapshot?.state.level ?? Infinity));
  if (level < MINIMUM_LEVEL) return NO_PAST;
  const histories = await Promise.all(lab.nodes.map(({ id }) => all.history(id)));
  const [history = []] = histories.toSorted(
    (a, b) => (b.at(-1)?.index ?? 0) - (a.at(-1)?.index ?? 0),
  );
  if (level < RECORD_LEVEL) return { history, outages: null };
  const isAnswer = (reports: readonly unknown[]) => reports.length > 0;
  return { history, outages: await lastLook(() => site.outagesSince(sinceAt), isAnswer, CLEANUP) };
}

/** A hole may reach the archive some rounds after the error that has made it. */
async function restoreAll({ site, say }: Round): Promise<readonly Restore[]> {
  const restores: Restore[] = [];
  for (const group of site.groups)
    restores.push(...(await group.clients.auditArchive(site.lab.guest(site.ownerOf(group).node))));
  for (const { group } of restores) say(`the archive of ${group} was checked by a restore`);
  return restores;
}

async function compareAllLegs(site: Site): Promise<readonly LegComparison[]> {
  const comparisons: LegComparison[] = [];
  for (const group of site.groups) {
    const owner = site.lab.guest(site.ownerOf(group).node);
    if (group.legs !== undefined) comparisons.push(await compareLegs(site.lab, group, owner));
    if (group.isReplicated) comparisons.push(await compareDatabases(group, owner));
  }
  return comparisons;
}

/** Looks at the machines until nothing is left over, or until that has had its time. */
function lookAtRest({ recorder }: Site): Promise<Observation> {
  return lastLook(
    () => recorder.observe(LOOK_LIMIT_MS),
    (observation) => leaksIn(observation, recorder).length === 0,
    { limitMs: LEAK_LIMIT_MS, intervalMs: 250 },
  );
}

/** The next round begins without a past, so that its schedule can be repeated alone. */
async function forgetFailures({ site, findings }: Round): Promise<void> {
  const paths = [
    ...site.groups.map(({ name }) => `groups/${name}/cleanup`),
    ...site.lab.nodes.map(({ name }) => `members/${name}/cleanup`),
  ];
  for (const path of paths) {
    const isAccepted = await lastLook(() => site.command(path, {}), Boolean, CLEANUP);
    if (!isAccepted) findings.timing.push(`no node of the recovered cluster accepts ${path}`);
  }
}
