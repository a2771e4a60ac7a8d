/**
 * Keeps the promise of the lease when the daemon cannot. The daemon tells it, before each thing it
 * does for a group, how that is undone and by when; the guardian acknowledges. When a deadline passes,
 * or the pipe closes because the daemon died, it undoes everything, and then publishes the group's
 * secret: the proof on which the cluster starts the group elsewhere without waiting for the lease.
 *
 * The fear behind every line: to acknowledge what will not be done, or to publish what is not true.
 * So the packet filter is renewed *before* the acknowledgement, an epoch that was torn down is never
 * armed again, and the secret goes out only when every address and process is known to be down.
 *
 * It does not decide how long a lease is, never extends one by itself, and unmounts last: a mount that
 * hangs meets the disk's fence, so the proof does not wait for it.
 *
 * Reference: DESIGN §7 (lease, guardian).
 */
import { type Clock, WITHDRAWN } from '../lib/clock.ts';
import type { Epoch, GroupId, Millis } from '../lib/ids.ts';
import type { PacketFilter } from '../system/network/packet-filter.ts';
import type { Teardown } from '../system/teardown.ts';
import type { LeftOverGroup } from './left-over.ts';
import type { FromGuardian, GuardianEvidence, ToGuardian } from './messages.ts';
import { inOneGo } from './one-go.ts';
import { endSilence } from './silence.ts';

type Arm = Extract<ToGuardian, { kind: 'arm' }>;
type Renew = Extract<ToGuardian, { kind: 'renew' }>;
/** What one group would be armed with; null: it is not armed in this epoch. */
type Wish = { readonly group: GroupId; readonly epoch: Epoch; readonly arm: Arm | null };
type Refusal = { readonly group: GroupId; readonly reason: string };

export type GuardianOptions = {
  readonly clusterId: string;
  readonly clock: Clock;
  readonly filter: Pick<PacketFilter, 'open' | 'block' | 'forget'>;
  /** Whether this machine has the address, on any device. */
  readonly hasAddress: (address: string) => Promise<boolean>;
  /** Rejects when the step failed; bounded by the implementation. */
  readonly undo: (item: Teardown) => Promise<void>;
  readonly publish: (evidence: GuardianEvidence, to: readonly string[]) => Promise<void>;
  readonly tell: (message: FromGuardian) => void;
  readonly log: (line: string) => void;
  /** Resolves when what was sent until now had its chance to be heard; without: at once. */
  readonly caughtUp?: () => Promise<void>;
  /** Told before anything of a new list may be done: what would be left if this process died. */
  readonly remember?: (groups: readonly LeftOverGroup[]) => void;
};

/** Something that resists (a process in the kernel) may give way later; until then no proof. */
const ATTEMPTS = 50;
const RETRY_AFTER_MS: Millis = 200;

/**
 * Only these count for the proof. A fenced disk needs no unmount for the cluster to be safe. A device
 * without its address and with nobody left who would use it says nothing; and to remove it makes the
 * kernel wait for all processors, which took 200 ms on a busy machine. A drop-in of a unit that has stopped
 * does nothing.
 */
const isEssential = ({ kind }: Teardown) =>
  kind !== 'unmount-lazily' && kind !== 'delete-link' && kind !== 'remove-drop-in';
/** Silence first, of every address: all the rest can wait for a few milliseconds more. */
const rankOf = ({ kind }: Teardown) => (kind === 'block-address' ? 0 : 1);

export class Guardian {
  readonly #options: GuardianOptions;
  readonly #armed = new Map<GroupId, Arm>();
  /** Renewals that are here and wait for their turn, the newest of each group. */
  readonly #heard = new Map<GroupId, CapturedOutput>();
  /** The newest epoch of each group that was torn down or disarmed, never armed again; and what is still silent. */
  readonly #ended = new Map<GroupId, Pick<Arm, 'epoch' | 'addresses'>>();
  readonly #tearing = new Map<GroupId, Promise<void>>();
  /**
   * What this process must not end before, and no group waits for: proofs, which are repeated for a second, and
   * the end of the silence of addresses that are gone.
   */
  readonly #underWay = new Set<Promise<void>>();
  /** By group and epoch: what had to be down by when, and is not known to be. */
  readonly #overdue = new Map<string, Overdue>();
  /** Armed, or not yet undone. */
  readonly #standing = new Map<GroupId, LeftOverGroup>();
  /** The same as text, by which a renewal is told from a change. */
  readonly #texts = new Map<GroupId, string>();
  /** Why the last renewal was refused: said once, and not thirty times a second. */
  readonly #refused = new Map<GroupId, string>();
  #abort = new AbortController();
  /** When the watch looks again. */
  #looksAtMs: Millis = 0;

  constructor(options: GuardianOptions) {
    this.#options = options;
  }

  /** Watches the deadlines until `signal` aborts. */
  async watch(signal: AbortSignal): Promise<void> {
    const end = (): void => this.#abort.abort(WITHDRAWN);
    signal.addEventListener('abort', end, { once: true });
    while (!signal.aborted) {
      if (this.#ranOut().length > 0) await this.#options.caughtUp?.();
      this.#tearDownOverdue();
      const nextMs = Math.min(
        ...[...this.#armed.values()].map((arm) => this.#dueMs(arm)),
        Infinity,
      );
      const delayMs = Math.max(0, Math.min(nextMs - this.#options.clock.now(), 60_000));
      this.#abort = new AbortController();
      this.#looksAtMs = this.#options.clock.now() + delayMs;
      // An earlier deadline or the end of the watch ends the wait early; that is no failure.
      await this.#options.clock.after(delayMs, this.#abort.signal).catch(() => {});
    }
  }

  /**
   * What has arrived, before it is received one by one. A guardian that was kept waiting finds the past and
   * its renewals at the same time: what was renewed in time, until a moment that is still to come, stays up.
   */
  hear(messages: readonly ToGuardian[]): void {
    for (const message of messages) {
      if (message.kind === 'disarm') continue;
      const { downByMs } = message;
      for (const [group, epoch] of subjectsOf(message)) {
        this.#heard.set(group, { epoch, downByMs, message });
      }
    }
  }

  /**
   * unarmed | armed -> armed | ended. As many messages as arrived together, in their order; the next ones
   * after this resolved.
   */
  async receive(...messages: readonly ToGuardian[]): Promise<void> {
    for (const together of inOneGo(messages)) {
      // What is overdue, and was not renewed in time, goes down before anything is renewed.
      this.#tearDownOverdue();
      if (together.kind === 'disarm') this.#disarm(together);
      else await this.#take(together.kind === 'renew' ? [together] : [...together.arms.values()]);
    }
  }

  async #take(messages: readonly [Renew] | readonly Arm[]): Promise<void> {
    const refusals = new Map<GroupId, string>();
    const wishes = messages.flatMap((one) =>
      one.kind === 'arm' ? [{ ...one, arm: one }] : this.#renewed(one),
    );
    for (const { group, reason } of await this.#arm(wishes)) refusals.set(group, reason);
    for (const message of messages) {
      this.#answer(message, refusals);
      for (const [group] of subjectsOf(message)) {
        if (this.#heard.get(group)?.message !== message) continue;
        this.#heard.delete(group);
        // It may have been refused: then the earlier deadline is in force again.
        const armed = this.#armed.get(group);
        if (armed !== undefined) this.#hasten(armed);
      }
    }
  }

  #answer(message: Arm | Renew, refusals: ReadonlyMap<GroupId, string>): void {
    const { kind, requestId } = message;
    const refused = subjectsOf(message).flatMap(([group]) => (refusals.has(group) ? [group] : []));
    for (const group of refused) {
      const reason = refusals.get(group) ?? '';
      if (this.#refused.get(group) === reason) continue;
      this.#refused.set(group, reason);
      this.#options.log(`${kind} of ${group} refused: ${reason}`);
    }
    const [first] = refused;
    if (kind === 'renew') this.#options.tell({ kind: 'renewed', requestId, refused });
    else if (first === undefined) this.#options.tell({ kind: 'armed', requestId });
    else this.#options.tell({ kind: 'refused', requestId, reason: refusals.get(first) ?? '' });
  }

  #renewed({ subjects, serveUntilMs, downByMs }: Renew): readonly Wish[] {
    return subjects.map(([group, epoch]) => {
      const armed = this.#armed.get(group);
      const arm = armed?.epoch === epoch ? { ...armed, serveUntilMs, downByMs } : null;
      return { group, epoch, arm };
    });
  }

  /** All of one message, and so until the same moment. */
  async #arm(wishes: readonly Wish[]): Promise<readonly Refusal[]> {
    const refusals: Refusal[] = [];
    const arms: Arm[] = [];
    for (const { group, epoch, arm } of wishes) {
      const reason = this.#whyStale(group, epoch, arm);
      if (reason !== null) refusals.push({ group, reason });
      else if (arm !== null) arms.push(arm);
    }
    for (const arm of arms) {
      // From here on the list is known: whatever fails below, it is undone when its time comes.
      const before = this.#armed.get(arm.group);
      this.#armed.set(arm.group, before === undefined ? arm : cautious(before, arm));
      this.#hasten(arm);
      this.#stand(arm);
    }
    const closed = await this.#open(arms);
    for (const arm of arms) {
      const { group } = arm;
      const reason =
        closed.get(group) ??
        (this.#armed.get(group)?.epoch === arm.epoch ? null : 'torn down meanwhile');
      if (reason !== null) refusals.push({ group, reason });
      else {
        this.#armed.set(group, arm);
        this.#refused.delete(group);
        this.#hasten(arm);
      }
    }
    return refusals;
  }

  /** Why addresses stay closed, by group. All in one transaction; where that fails, it is one group's fault. */
  async #open(arms: readonly Arm[]): Promise<ReadonlyMap<GroupId, string>> {
    const [first] = arms;
    if (first === undefined) return new Map();
    try {
      const addresses = arms.flatMap((arm) => arm.addresses);
      await this.#options.filter.open(addresses, first.serveUntilMs);
      return new Map();
    } catch (error) {
      if (arms.length === 1) return new Map([[first.group, `packet filter: ${String(error)}`]]);
      const each: (readonly [GroupId, string])[] = [];
      for (const arm of arms) each.push(...(await this.#open([arm])));
      return new Map(each);
    }
  }

  /** Renewals come all the time, with later deadlines: the wait that is under way is early enough. */
  #hasten({ downByMs }: Arm): void {
    if (downByMs < this.#looksAtMs) this.#abort.abort(WITHDRAWN);
  }

  /** The daemon is gone: everything goes down, all groups at once. Resolves when all is done. */
  async tearDownAll(): Promise<void> {
    for (const arm of [...this.#armed.values()]) this.#tearDown(arm);
    await Promise.all(this.#tearing.values());
    this.#endSilence([...this.#ended.values()].flatMap(({ addresses }) => addresses));
    await Promise.all(this.#underWay);
  }

  /**
   * In words: what serves although it must not, `graceMs` after its time; null when nothing does.
   * What is left of a mount does not count: the disk is fenced.
   */
  trouble(graceMs: Millis): string | null {
    const now = this.#options.clock.now();
    const late = [...this.#overdue.values(), ...this.#armed.values()].find(
      ({ downByMs }) => downByMs + graceMs < now,
    );
    if (late === undefined) return null;
    const left = 'left' in late ? late.left : [];
    const what = left.length === 0 ? 'it is not down yet' : left.join(', ');
    return `group ${late.group} epoch ${late.epoch} had to be down: ${what}`;
  }

  #whyStale(group: GroupId, epoch: Epoch, arm: Arm | null): string | null {
    const current = this.#armed.get(group);
    if (epoch <= (this.#ended.get(group)?.epoch ?? 0)) return 'this epoch has ended here';
    if (current !== undefined && epoch < current.epoch) return `armed for epoch ${current.epoch}`;
    if (this.#tearing.has(group)) return 'an older epoch is still being torn down';
    if (arm === null) return 'it is not armed in this epoch';
    return arm.downByMs <= this.#options.clock.now() ? 'its deadline has passed' : null;
  }

  #disarm({ requestId, group, epoch }: Extract<ToGuardian, { kind: 'disarm' }>): void {
    const armed = this.#armed.get(group);
    if (armed?.epoch === epoch) {
      this.#end(armed);
      this.#fall(group);
    }
    const ended = this.#ended.get(group);
    if (ended?.epoch === epoch) {
      this.#ended.set(group, { epoch, addresses: [] });
      this.#endSilence(ended.addresses);
    }
    this.#options.tell({ kind: 'disarmed', requestId });
  }

  #tearDownOverdue(): void {
    for (const arm of this.#ranOut()) this.#tearDown(arm);
  }

  #ranOut(): readonly Arm[] {
    const now = this.#options.clock.now();
    return [...this.#armed.values()].filter((arm) => this.#dueMs(arm) <= now);
  }

  #dueMs({ group, epoch, downByMs }: Arm): Millis {
    const next = this.#heard.get(group);
    return next?.epoch === epoch ? Math.max(downByMs, next.downByMs) : downByMs;
  }

  #tearDown(arm: Arm): void {
    this.#end(arm);
    const { group, epoch, downByMs } = arm;
    this.#overdue.set(`${group}/${epoch}`, { group, epoch, downByMs, left: [] });
    const done = this.#undoAll(arm)
      .catch((error: unknown) => this.#options.log(`tear-down of ${arm.group}: ${String(error)}`))
      .finally(() => this.#tearing.delete(arm.group));
    this.#tearing.set(arm.group, done);
  }

  #end({ group, epoch, addresses }: Arm): void {
    this.#armed.delete(group);
    this.#ended.set(group, { epoch, addresses });
  }

  /** Renewals come all the time and change nothing here. */
  #stand({ group, epoch, teardown }: Arm): void {
    const standing = this.#standing.get(group);
    if (standing?.epoch === epoch && standing.teardown === teardown) return;
    const next = { group, epoch, teardown };
    const text = JSON.stringify(next);
    if (this.#texts.get(group) === text) return;
    this.#texts.set(group, text);
    this.#standing.set(group, next);
    this.#options.remember?.([...this.#standing.values()]);
  }

  #fall(group: GroupId): void {
    this.#standing.delete(group);
    this.#texts.delete(group);
    this.#options.remember?.([...this.#standing.values()]);
  }

  async #undoAll(arm: Arm): Promise<void> {
    const { group, epoch } = arm;
    this.#options.log(`tearing down ${group} epoch ${epoch}`);
    const essential = arm.teardown.filter(isEssential).toSorted((a, b) => rankOf(a) - rankOf(b));
    const failures = await this.#undoUntilDone(essential);
    const name = `${group}/${epoch}`;
    if (failures.length === 0) this.#overdue.delete(name);
    else this.#overdue.set(name, { ...arm, left: failures.map(({ item }) => item.kind) });
    if (failures.length === 0) this.#publish(arm);
    const rest = await this.#undoOnce(arm.teardown.filter((item) => !isEssential(item)));
    const all = [...failures, ...rest].map(({ item, reason }) => `${item.kind}: ${reason}`);
    for (const failure of all) this.#options.log(`${group}: ${failure}`);
    if (all.length === 0) this.#fall(group);
    this.#options.tell({ kind: 'torn-down', group, epoch, failures: all });
  }

  /**
   * For a group that the daemon has disarmed, or a daemon that is dead. After a mere tear-down the daemon may thaw in
   * the middle of a start, and add the address once more: it must be silent then.
   */
  #endSilence(addresses: readonly string[]): void {
    const { log } = this.#options;
    const armed = () => [...this.#armed.values()].flatMap((arm) => arm.addresses);
    const ended = endSilence(addresses, { ...this.#options, armed });
    this.#finish(ended.catch((error: unknown) => log(`end of a silence: ${String(error)}`)));
  }

  #finish(work: Promise<void>): void {
    const done = work.finally(() => this.#underWay.delete(done));
    this.#underWay.add(done);
  }

  async #undoUntilDone(items: readonly Teardown[]): Promise<readonly Failure[]> {
    let failures = await this.#undoOnce(items);
    for (let attempt = 1; attempt < ATTEMPTS && failures.length > 0; attempt += 1) {
      await this.#options.clock.after(RETRY_AFTER_MS);
      failures = await this.#undoOnce(failures.map(({ item }) => item));
    }
    return failures;
  }

  /** In the written order, every step even when an earlier one failed. */
  async #undoOnce(items: readonly Teardown[]): Promise<readonly Failure[]> {
    const failures: Failure[] = [];
    for (const item of items) {
      await this.#options.undo(item).catch((error: unknown) => {
        failures.push({ item, reason: String(error) });
      });
    }
    return failures;
  }

  #publish({ group, epoch, secret, publishTo }: Arm): void {
    const { clusterId, publish, log } = this.#options;
    const proof = { kind: 'torn-down', clusterId, group, epoch, secret } as const;
    const published = publish(proof, publishTo);
    this.#finish(published.catch((error: unknown) => log(`proof of ${group}: ${String(error)}`)));
  }
}

function subjectsOf(message: Arm | Renew): Renew['subjects'] {
  return message.kind === 'arm' ? [[message.group, message.epoch]] : message.subjects;
}

type CapturedOutput = Pick<Arm, 'epoch' | 'downByMs'> & { readonly message: ToGuardian };
type Overdue = Pick<Arm, 'group' | 'epoch' | 'downByMs'> & { readonly left: readonly string[] };
type Failure = { readonly item: Teardown; readonly reason: string };

/** Until the new message holds: its list, since that is the newer truth, and the earlier deadline. */
function cautious(before: Arm, next: Arm): Arm {
  return { ...next, downByMs: Math.min(before.downByMs, next.downByMs) };
}
