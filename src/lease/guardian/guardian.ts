/**
 * Stops a group at the end of its lease, even if the daemon is dead or hangs. Before the daemon starts a resource, it
 * tells the guardian how to undo it, and by when. When that deadline passes, the guardian undoes everything and
 * publishes the group's secret. The secret proves to the cluster that the group is down.
 *
 * A group with a `freeze` is only silenced and frozen at that deadline, and undone at the end of its grace.
 *
 * Five rules keep acknowledgements and proofs true:
 * - The guardian renews the packet filter before it acknowledges.
 * - A renewal moves only the deadline of the epochs that it names.
 * - It never registers an epoch that has ended.
 * - It renews no group that it has frozen, until the daemon has suspended that group too.
 * - It publishes the secret only when every address and every critical process is down.
 *
 * Reference: src/lease/README.md, "Ownership and lease".
 */
import { isDeepStrictEqual } from 'node:util';
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import type { Epoch, GroupId, LeaseSubject, Millis } from '../../lib/ids.ts';
import type { PacketFilter } from '../../linux/network/packet-filter.ts';
import type { Teardown } from '../../linux/teardown.ts';
import type { LeftOverGroup } from './left-over.ts';
import {
  type Freeze,
  type FromGuardian,
  type GuardianEvidence,
  LONGEST_STAY_MS,
  type RegisteredGroup as Registration,
  type ToGuardian,
} from './messages.ts';
import { isVital, silences, timeOf, undoEssential, undoOptional, undoRest } from './undo-steps.ts';

type Renew = Extract<ToGuardian, { kind: 'renew' }>;
type Frozen = Extract<ToGuardian, { kind: 'frozen' }>;
type Unregister = Extract<ToGuardian, { kind: 'unregister' }>;
/** Why the guardian refuses, by group. */
type Reasons = Map<GroupId, string>;
/** `left`: the vital steps that have not succeeded, each with the time that it may still take. */
type Overdue = Pick<Registration, 'group' | 'epoch' | 'downByMs'> & {
  readonly left: Map<Teardown, Millis>;
};

export type GuardianOptions = {
  readonly clusterId: string;
  readonly clock: Clock;
  readonly filter: Pick<PacketFilter, 'open' | 'block' | 'suspend' | 'forget'>;
  /** Whether this machine has the address, on any device. */
  readonly hasAddress: (address: string) => Promise<boolean>;
  /** Rejects when the step failed; bounded by the implementation. */
  readonly undo: (item: Teardown) => Promise<void>;
  readonly publish: (evidence: GuardianEvidence, to: readonly string[]) => Promise<void>;
  readonly tell: (message: FromGuardian) => void;
  readonly log: (line: string) => void;
  /** Resolves when the pipe has been read. */
  readonly caughtUp?: () => Promise<void>;
  /** Stores the teardown lists before they are acknowledged, in case this process dies (`left-over.ts`). */
  readonly remember?: (groups: readonly LeftOverGroup[]) => void;
};

/** This many renewals in a row may fail in the packet filter before the guardian refuses. A lease outlasts four. */
const FORGIVEN_FAILURES = 2;

export class Guardian {
  readonly #options: GuardianOptions;
  /** Each has the deadlines of the newest renewal that covered it, or those of its grace. */
  readonly #registered = new Map<GroupId, Registration>();
  /** The newest deadline of each group that has arrived and is not handled yet. */
  readonly #heard = new Map<GroupId, { epoch: Epoch; message: Renew | Frozen }>();
  /** The newest epoch of each group that was torn down or unregistered, and its addresses that are still blocked. */
  readonly #ended = new Map<GroupId, Pick<Registration, 'epoch' | 'addresses'>>();
  /** The groups whose freeze is under way. Their deadline has passed, and their grace has not begun. */
  readonly #freezing = new Set<GroupId>();
  /** The groups that this guardian has frozen, until the daemon says `frozen`. Only then would it thaw them. */
  readonly #frozenAlone = new Set<GroupId>();
  readonly #tearing = new Map<GroupId, Promise<void>>();
  /** Work that no group waits for, but that must finish before this process ends. */
  readonly #background = new Set<Promise<void>>();
  /** By group and epoch: teardowns that have begun and have not succeeded. */
  readonly #overdue = new Map<string, Overdue>();
  /** Registered, or not yet undone. */
  readonly #remembered = new Map<GroupId, LeftOverGroup>();
  /** Why the last renewal was refused. Each reason is logged once. */
  #refused: Reasons = new Map();
  /** The renewals in a row that have failed in the packet filter. */
  #filterFailures = 0;
  #abort = new AbortController();
  /** When `watch` checks the deadlines next. */
  #wakesAtMs: Millis = 0;

  constructor(options: GuardianOptions) {
    this.#options = options;
  }

  /** Watches the deadlines until `signal` aborts. */
  async watch(signal: AbortSignal): Promise<void> {
    const end = (): void => this.#abort.abort(WITHDRAWN);
    signal.addEventListener('abort', end, { once: true });
    while (!signal.aborted) {
      if (this.#nextDueMs() <= this.#options.clock.now()) await this.#options.caughtUp?.();
      this.#expireOverdue();
      const delayMs = Math.max(0, Math.min(this.#nextDueMs() - this.#options.clock.now(), 60_000));
      this.#abort = new AbortController();
      this.#wakesAtMs = this.#options.clock.now() + delayMs;
      // An earlier deadline or the end of the watch ends the wait early; that is no failure.
      await this.#options.clock.after(delayMs, this.#abort.signal).catch(() => {});
    }
  }

  /**
   * Notes the deadlines of messages that `receive` gets next. A guardian that was delayed finds an expired deadline and
   * its renewals at the same time. The group stays up if the newest deadline is still in the future.
   */
  hear(messages: readonly ToGuardian[]): void {
    for (const message of messages) {
      if (message.kind !== 'renew' && message.kind !== 'frozen') continue;
      for (const [group, epoch] of subjectsOf(message)) {
        const before = this.#heard.get(group);
        if (before?.epoch === epoch && outlasts(before.message, message)) continue;
        this.#heard.set(group, { epoch, message });
      }
    }
  }

  /** unregistered | registered -> registered | ended. The caller awaits each call before it makes the next. */
  async receive(...messages: readonly ToGuardian[]): Promise<void> {
    for (const message of messages) {
      // A late renewal must not save a group that is overdue.
      this.#expireOverdue();
      if (message.kind === 'register') this.#register(message);
      else if (message.kind === 'tear-down') this.tearDown(message);
      else if (message.kind === 'freeze')
        this.#freezeOrTearDown(this.#held(message.group, message.epoch));
      else if (message.kind === 'unregister') this.#unregister(message);
      else if (message.kind === 'thawed') this.#endGrace(message);
      else if (message.kind === 'silence') await this.#silence();
      else if (message.kind === 'ping') this.#options.tell({ kind: 'pong' });
      else {
        if (message.kind === 'renew') await this.#renew(message);
        else this.#beginGrace(message);
        for (const [group] of subjectsOf(message))
          if (this.#heard.get(group)?.message === message) this.#heard.delete(group);
        this.#wakeWatchBy(this.#nextDueMs());
      }
    }
  }

  /** A list that is not taken shows in the answer to the next renewal. */
  #register(message: Registration): void {
    const { group, epoch } = message;
    if (this.#objection(group, epoch) !== null) return;
    const held = this.#held(group, epoch);
    if (held === undefined) this.#frozenAlone.delete(group);
    const { serveUntilMs, downByMs, graceEndMs } = held ?? message;
    const grace = graceEndMs !== undefined && { graceEndMs };
    this.#registered.set(group, { ...message, serveUntilMs, downByMs, ...grace });
    this.#remember(message);
    this.#wakeWatchBy(this.#nextDueMs());
    // An edit has stopped and removed them.
    const dropped = held?.addresses.filter((address) => !message.addresses.includes(address)) ?? [];
    if (dropped.length > 0) this.#endSilence(dropped);
  }

  /** Wakes `watch` only if it would sleep past this deadline. */
  #wakeWatchBy(dueMs: Millis): void {
    if (dueMs < this.#wakesAtMs) this.#abort.abort(WITHDRAWN);
  }

  async #renew({ requestId, subjects, serveUntilMs, downByMs }: Renew): Promise<void> {
    const { clock, filter, log, tell } = this.#options;
    // A new guardian may read a renewal before the lists. It must not close the addresses of those groups.
    const isKnown = ([group]: LeaseSubject) =>
      this.#registered.has(group) || this.#ended.has(group);
    if (downByMs <= clock.now() || !subjects.every(isKnown)) return;
    const frozen = subjects.map(([group]) => group).filter((group) => this.#isFrozenAlone(group));
    const addresses = subjects
      .filter(([group]) => !frozen.includes(group))
      .flatMap((subject) => this.#held(...subject)?.addresses ?? []);
    const failure = await filter.open(addresses, serveUntilMs).then(
      () => null,
      (error: unknown) => `packet filter: ${String(error)}`,
    );
    this.#filterFailures = failure === null ? 0 : this.#filterFailures + 1;
    if (failure !== null && this.#mayAwaitNextRenewal(subjects)) {
      log(`a renewal has failed, and the earlier lease goes on: ${failure}`);
      return;
    }
    const reasons: Reasons = new Map();
    for (const [group, epoch] of subjects) {
      const registration = this.#held(group, epoch);
      if (registration === undefined)
        reasons.set(group, this.#objection(group, epoch) ?? 'it is not registered');
      else if (frozen.includes(group) || this.#isFrozenAlone(group))
        reasons.set(group, 'the guardian has frozen it');
      else if (failure !== null && registration.addresses.length > 0) reasons.set(group, failure);
      else this.#registered.set(group, { ...registration, serveUntilMs, downByMs });
    }
    for (const [group, reason] of reasons)
      if (this.#refused.get(group) !== reason) log(`renewal of ${group} refused: ${reason}`);
    this.#refused = reasons;
    tell({ kind: 'renewed', requestId, refused: [...reasons.keys()] });
  }

  /**
   * A refusal would suspend every group with an address at once, although the kernel still enforces its earlier
   * deadline. Without an answer, the daemon keeps that deadline too and asks again, as after a lost grant.
   */
  #mayAwaitNextRenewal(subjects: readonly LeaseSubject[]): boolean {
    const now = this.#options.clock.now();
    const servesAnAddress = subjects
      .flatMap((subject) => this.#held(...subject) ?? [])
      .some(({ addresses, serveUntilMs }) => addresses.length > 0 && now < serveUntilMs);
    return servesAnAddress && this.#filterFailures <= FORGIVEN_FAILURES;
  }

  async #silence(): Promise<void> {
    const { filter, log } = this.#options;
    for (const registration of this.groups)
      this.#registered.set(registration.group, { ...registration, serveUntilMs: 0 });
    const addresses = this.groups.flatMap((registration) => registration.addresses);
    await filter.block(addresses).catch((error: unknown) => log(`silence: ${String(error)}`));
  }

  #beginGrace({ group, epoch, downByMs, awaitsThaw }: Frozen): void {
    const registration = this.#held(group, epoch);
    if (registration === undefined) return;
    this.#frozenAlone.delete(group);
    const { graceEndMs: _, ...withoutGrace } = registration;
    const short = { ...withoutGrace, serveUntilMs: 0, downByMs };
    this.#registered.set(group, awaitsThaw ? withGrace(registration, downByMs) : short);
    // A renewal that was in the pipe may have opened the addresses after the daemon had blocked them.
    this.#inBackground(`silence of ${group}`, () =>
      this.#options.filter.block(registration.addresses),
    );
  }

  #endGrace({ group, epoch }: Pick<Registration, 'group' | 'epoch'>): void {
    const registration = this.#held(group, epoch);
    if (registration === undefined) return;
    // This guardian has acknowledged no renewal since its freeze, which may still hit what the daemon resumes.
    if (this.#isFrozenAlone(group)) {
      this.#tearDown(registration);
      return;
    }
    const { graceEndMs: _, ...withoutGrace } = registration;
    this.#registered.set(group, withoutGrace);
    this.#wakeWatchBy(withoutGrace.downByMs);
  }

  #isFrozenAlone(group: GroupId): boolean {
    return this.#freezing.has(group) || this.#frozenAlone.has(group);
  }

  #freezeOrTearDown(registration: Registration | undefined): void {
    if (registration === undefined || this.#freezing.has(registration.group)) return;
    const { group, freeze } = registration;
    if (freeze === undefined) {
      this.#tearDown(registration);
      return;
    }
    this.#freezing.add(group);
    this.#frozenAlone.add(group);
    this.#inBackground(`freeze of ${group}`, () => this.#freeze(registration, freeze));
  }

  /** The grace begins only when each step has succeeded. Until then, the old deadline counts for the watchdog. */
  async #freeze({ group, epoch, teardown, addresses }: Registration, { steps, forMs }: Freeze) {
    const { clock, filter, log, undo } = this.#options;
    log(`freezing ${group} epoch ${epoch}`);
    const undone = [...teardown.filter(silences), ...steps].map(undo);
    this.#endOptional({ group, teardown });
    const isFrozen = await Promise.all([...undone, filter.suspend(addresses)]).then(
      () => true,
      (error: unknown) => void log(`${group} cannot be frozen: ${String(error)}`),
    );
    this.#freezing.delete(group);
    const registration = this.#held(group, epoch);
    if (registration !== undefined && isFrozen) {
      const { staysUntilMs: _, ...frozen } = withGrace(registration, clock.now() + forMs);
      this.#registered.set(group, frozen);
    } else this.tearDown({ group, epoch });
    this.#wakeWatchBy(this.#nextDueMs());
  }

  #held(group: GroupId, epoch: Epoch): Registration | undefined {
    const registered = this.#registered.get(group);
    return registered?.epoch === epoch ? registered : undefined;
  }

  /** Why this epoch cannot be registered, or null. */
  #objection(group: GroupId, epoch: Epoch): string | null {
    const registered = this.#registered.get(group);
    if (epoch <= (this.#ended.get(group)?.epoch ?? 0)) return 'this epoch has ended here';
    if (registered && epoch < registered.epoch) return `registered for epoch ${registered.epoch}`;
    return this.#tearing.has(group) ? 'an older epoch is still being torn down' : null;
  }

  /** The registered groups. */
  get groups(): readonly Registration[] {
    return [...this.#registered.values()];
  }

  tearDown({ group, epoch }: Pick<Registration, 'group' | 'epoch'>): void {
    const registered = this.#held(group, epoch);
    if (registered !== undefined) this.#tearDown(registered);
  }

  /**
   * After the end of the daemon. A group with a handover stays while it may serve or is frozen. The others are torn
   * down. False: no group has a handover, and nothing was done.
   */
  keepForNextDaemon(): boolean {
    if (this.groups.every(({ handover }) => handover === undefined)) return false;
    const latestMs = this.#options.clock.now() + LONGEST_STAY_MS;
    for (const registration of this.groups) {
      if (registration.handover === undefined) this.#tearDown(registration);
      else
        this.inherit({
          staysUntilMs: Math.min(registration.serveUntilMs, latestMs),
          ...registration,
        });
    }
    return true;
  }

  /** Guards a group with the deadlines that it has. The packet filter already knows them. */
  inherit(registration: Registration): void {
    this.#registered.set(registration.group, registration);
    this.#remember(registration);
    this.#abort.abort(WITHDRAWN);
  }

  /** The next guardian guards the groups now. Returns those that this one has not begun to tear down. */
  release(): readonly GroupId[] {
    const groups = [...this.#registered.keys()];
    this.#registered.clear();
    return groups;
  }

  /** Tears all groups down in parallel, after the death of the daemon. */
  async tearDownAll(): Promise<void> {
    for (const registration of [...this.#registered.values()]) this.#tearDown(registration);
    await Promise.all(this.#tearing.values());
    this.#endSilence([...this.#ended.values()].flatMap(({ addresses }) => addresses));
    await Promise.all(this.#background);
  }

  /** Describes a group that still does harm `graceMs` after its deadline and its time to stop. Null: none. */
  trouble(graceMs: Millis): string | null {
    const now = this.#options.clock.now();
    const isLate = (deadlineMs: Millis) => deadlineMs + graceMs < now;
    const describe = ({ group, epoch }: Registration | Overdue, what: string) =>
      `group ${group} epoch ${epoch} had to be down: ${what}`;
    for (const overdue of this.#overdue.values()) {
      const late = [...overdue.left].filter(([, ms]) => isLate(overdue.downByMs + ms));
      if (late.length > 0) return describe(overdue, late.map(([{ kind }]) => kind).join(', '));
    }
    const late = this.groups.find((registration) => isLate(deadlineOf(registration)));
    return late === undefined ? null : describe(late, 'it is not down yet');
  }

  #unregister({ group, epoch, keepsBlocked }: Unregister): void {
    const registered = this.#held(group, epoch);
    if (registered !== undefined) {
      this.#end(registered);
      this.#forget(group);
    }
    const ended = this.#ended.get(group);
    if (ended?.epoch === epoch && !keepsBlocked) {
      this.#ended.set(group, { epoch, addresses: [] });
      this.#endSilence(ended.addresses);
    }
  }

  #expireOverdue(): void {
    const now = this.#options.clock.now();
    for (const registration of this.groups) {
      if (this.#dueMs(registration) > now) continue;
      // While a long lease lasts, only the proof of a teardown lets another node take the group.
      const { serveUntilMs, graceEndMs = Infinity } = registration;
      if (serveUntilMs <= now && now < graceEndMs) this.#freezeOrTearDown(registration);
      else this.#tearDown(registration);
    }
  }

  #nextDueMs(): Millis {
    return Math.min(...this.groups.map((registration) => this.#dueMs(registration)));
  }

  #dueMs(registration: Registration): Millis {
    const { group, epoch, staysUntilMs } = registration;
    if (this.#freezing.has(group)) return Infinity;
    const downByMs = deadlineOf(registration);
    if (staysUntilMs !== undefined) return Math.min(staysUntilMs, downByMs);
    const next = this.#heard.get(group);
    return next?.epoch === epoch ? Math.max(downByMs, next.message.downByMs) : downByMs;
  }

  #tearDown(registration: Registration): void {
    this.#end(registration);
    const { group, epoch } = registration;
    const downByMs = deadlineOf(registration);
    const left = new Map(registration.teardown.filter(isVital).map((item) => [item, timeOf(item)]));
    this.#overdue.set(`${group}/${epoch}`, { group, epoch, downByMs, left });
    const done = this.#undoAll(registration, left)
      .catch((error: unknown) =>
        this.#options.log(`tear-down of ${registration.group}: ${String(error)}`),
      )
      .finally(() => this.#tearing.delete(registration.group));
    this.#tearing.set(registration.group, done);
  }

  #end({ group, epoch, addresses }: Registration): void {
    this.#registered.delete(group);
    this.#ended.set(group, { epoch, addresses });
  }

  /** Writes only changes, so a renewal costs no write. */
  #remember({ group, epoch, teardown }: Registration): void {
    const next = { group, epoch, teardown };
    if (isDeepStrictEqual(this.#remembered.get(group), next)) return;
    this.#remembered.set(group, next);
    this.#options.remember?.([...this.#remembered.values()]);
  }

  #forget(group: GroupId): void {
    this.#remembered.delete(group);
    this.#options.remember?.([...this.#remembered.values()]);
  }

  async #undoAll(registration: Registration, left: Overdue['left']): Promise<void> {
    const { group, epoch } = registration;
    this.#options.log(`tearing down ${group} epoch ${epoch}`);
    const undo = (item: Teardown) => this.#options.undo(item).then(() => void left.delete(item));
    const essential = undoEssential(registration.teardown, { clock: this.#options.clock, undo });
    this.#endOptional(registration);
    const failures = await essential;
    for (const item of left.keys()) left.set(item, 0);
    if (left.size === 0) this.#overdue.delete(`${group}/${epoch}`);
    if (failures.length === 0) this.#publish(registration);
    const rest = await undoRest(registration.teardown, this.#options);
    const all = [...failures, ...rest].map(({ item, reason }) => `${item.kind}: ${reason}`);
    for (const failure of all) this.#options.log(`${group}: ${failure}`);
    if (all.length === 0) this.#forget(group);
    this.#options.tell({ kind: 'torn-down', group, epoch, failures: all });
  }

  #endOptional({ group, teardown }: Pick<Registration, 'group' | 'teardown'>): void {
    this.#inBackground(`optional resources of ${group}`, async () => {
      for (const { item, reason } of await undoOptional(teardown, this.#options))
        this.#options.log(`${group}: ${item.kind} of an optional resource: ${reason}`);
    });
  }

  /**
   * Unblocks addresses that have left this machine, so that other programs can use them. Call it only after
   * their stop or the death of the daemon: a daemon that was frozen during a start may add the address again.
   */
  #endSilence(addresses: readonly string[]): void {
    const { filter, hasAddress } = this.#options;
    this.#inBackground('end of a silence', async () => {
      const areThere = await Promise.all(addresses.map((address) => hasAddress(address)));
      const gone = addresses.filter((_, at) => !areThere[at]);
      // No `await` before the transaction: a group that is registered meanwhile would lose its guard.
      const guarded = new Set(this.groups.flatMap((registration) => registration.addresses));
      await filter.forget(gone.filter((address) => !guarded.has(address)));
    });
  }

  #inBackground(what: string, work: () => Promise<void>): void {
    const done = work()
      .catch((error: unknown) => this.#options.log(`${what}: ${String(error)}`))
      .finally(() => this.#background.delete(done));
    this.#background.add(done);
  }

  #publish({ group, epoch, secret, publishTo }: Registration): void {
    const { clusterId, publish } = this.#options;
    const proof = { kind: 'torn-down', clusterId, group, epoch, secret } as const;
    this.#inBackground(`proof of ${group}`, () => publish(proof, publishTo));
  }
}

function deadlineOf({ graceEndMs, downByMs }: Registration): Millis {
  return graceEndMs ?? downByMs;
}

/** A grace never grows, so daemons that crash again and again do not prolong it. */
function withGrace(registration: Registration, endMs: Millis): Registration {
  const graceEndMs = Math.min(registration.graceEndMs ?? Infinity, endMs);
  return { ...registration, serveUntilMs: 0, graceEndMs };
}

/** Whether the deadline of the earlier message still counts after the later one. */
function outlasts(earlier: Renew | Frozen, later: Renew | Frozen): boolean {
  return earlier.kind === 'frozen' && earlier.awaitsThaw === true && later.kind === 'renew';
}

function subjectsOf(message: Renew | Frozen): readonly LeaseSubject[] {
  return message.kind === 'renew' ? message.subjects : [[message.group, message.epoch]];
}
