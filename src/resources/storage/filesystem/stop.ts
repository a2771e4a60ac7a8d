/**
 * The graceful stop of a file system. It ends when the device is free, not when umount(2) returns.
 *
 * A bind mount, a container or another mount namespace keeps an unmounted file system alive, with dirty pages in
 * memory. These pages are lost when the next owner fences this node.
 *
 * So the stop syncs, unmounts, and asks the kernel whether the device is free. If not, it unmounts the copies and
 * signals their users: SIGTERM first, then SIGKILL. It fails if the device is still held at the deadline.
 */
import type { Millis } from '../../../lib/ids.ts';
import { isFree } from '../../../linux/disk/block-device.ts';
import type { Holders } from '../../../linux/disk/filesystem-holders.ts';
import {
  firstOf,
  HolderRemoval,
  holdersAsText,
  LAST_RESORT,
  type RemovalOptions,
} from '../../../linux/disk/holder-removal.ts';
import { unmountDirectly } from '../../../linux/disk/mount-call.ts';
import type { MountWrites } from '../../../linux/disk/mount-writes.ts';
import { stepsFor } from '../../../linux/disk/unmounter/client.ts';
import { isFuseOfUser, mounts, visibleMount } from '../../../linux/mounts.ts';
import { unmountLazily } from '../../../linux/undo.ts';
import { OK, type Outcome } from '../../agent.ts';
import { failed } from '../../outcome.ts';
import { isIdle, mountOn } from './checks.ts';

export type StopOptions = RemovalOptions & {
  /** Closed by the stop; null when nothing was opened at the start. */
  readonly writes: MountWrites | null;
};

const AGAIN_MS: Millis = 25;
/** Processes may exit by themselves until this share of the timeout. */
const SIGTERM_FROM = 0.25;
/**
 * Clients wait, so no process may hold a stop up for longer than these times, however long the timeout is. They hold
 * for root too, because a set-uid program lets any user have a process with uid 0.
 */
const LONGEST_WAIT_MS = { forExit: 1_000, afterSigterm: 2_000 } as const;
/** The kernel detaches a mount first and finishes writing afterwards. It has until this share. */
const ALL = 0.95;

export class FilesystemStop {
  readonly #options: StopOptions;
  readonly #removal: HolderRemoval;
  #found: Holders | null = null;
  /** When the first scan ended. */
  #firstScanMs: Millis | null = null;
  /** Syncs and unmounts that have not returned. Each may itself hold the device. */
  #runningCalls = 0;
  /** The users of an earlier scan have got SIGKILL. */
  #hasKilled = false;

  constructor(options: StopOptions) {
    this.#options = options;
    this.#removal = new HolderRemoval({ ...options, graceMs: LONGEST_WAIT_MS.afterSigterm });
  }

  async run(): Promise<Outcome> {
    const { subject, clock, signal } = this.#options;
    const { directory, source: device } = subject;
    const removal = this.#removal;
    const arrived = await this.#writeBack();
    if (arrived !== null && mountOn(directory, subject) !== null)
      await this.#unmountHere(directory);
    let refusals: readonly string[] =
      arrived === null ? [`${device} did not take all writes in time`] : [];
    for (;;) {
      const isMounted = mountOn(directory, subject) !== null;
      if (!isMounted && (await removal.within(ALL, isFree(device))) === true) break;
      if (removal.isOver(isMounted ? LAST_RESORT : ALL) || (removal.isInVain && isIdle(device))) {
        return await this.#failed(refusals, isMounted);
      }
      // After the last scan, the stop only waits for the kernel, which may still write.
      const now = await removal.look();
      if (now !== null) {
        this.#found = now;
        refusals = await this.#end(now);
      }
      await clock.after(AGAIN_MS, signal);
    }
    const scenario = firstOf(removal.killed).join('; ');
    if (arrived !== false) {
      return {
        ...OK,
        detail: scenario,
        ...(removal.byForce && { byForce: true }),
        ...(scenario !== '' && { hasKilled: true }),
      };
    }
    return failed('WRITES_LOST', [`${device} lacks writes of ${directory}`, scenario].join('; '));
  }

  /** Whether all writes since the start have arrived; null: there was no answer in time. */
  async #writeBack(): Promise<boolean | null> {
    const { writes } = this.#options;
    if (writes === null) return true;
    try {
      return await this.#within(LAST_RESORT, writes.allArrived());
    } finally {
      await writes.close(); // what is open holds the mount
    }
  }

  /** Ends the holders, and returns the errors. */
  async #end(holders: Holders): Promise<readonly string[]> {
    const { loops, users } = holders;
    const removal = this.#removal;
    const nowMs = this.#options.clock.now();
    this.#firstScanMs ??= nowMs;
    const hasWaited = nowMs - this.#firstScanMs >= LONGEST_WAIT_MS.forExit;
    const kills = removal.mustKill();
    if (hasWaited || removal.isOver(SIGTERM_FROM)) removal.signal(users);
    await removal.endResidents(holders);
    if (this.#runningCalls === 0) removal.endSuspects(holders);
    const refusals = [...(await this.#unmount(holders))];
    this.#hasKilled = kills;
    for (const loop of loops)
      refusals.push(...(await removal.command('losetup', '--detach', loop)));
    return refusals;
  }

  /** Returns the errors. */
  async #unmount({ copies, others }: Holders): Promise<readonly string[]> {
    const here = copies.find(({ namespace }) => namespace === null);
    let isAnyGone = false;
    for (const { id, directory } of here?.obstacles.length === 0 ? here.mounts : []) {
      const isListed = mounts().some((mount) => mount.id === id);
      if (isListed && (await this.#unmountHere(directory))) isAnyGone = true;
    }
    // The unmount may have propagated, so the other namespaces wait for the next scan.
    if (isAnyGone) return [];
    // A mount that is busy after SIGKILL has users that hide or come back. A detached one gets no new users.
    const mustDetach = this.#hasKilled && others.length === 0;
    const jobs = copies.map(({ namespace, mounts: ours, foreign, obstacles }) => {
      const steps = stepsFor('detach', obstacles);
      if (mustDetach && foreign.every(isFuseOfUser)) steps.push(...stepsFor('detach', ours));
      else if (namespace !== null || steps.length > 0) steps.push(...stepsFor('unmount', ours));
      return { namespace, steps };
    });
    return await this.#removal.unmount(jobs);
  }

  /** In the namespace of this process. False if the mount is still there. */
  async #unmountHere(directory: string): Promise<boolean> {
    // The way to a hidden mount may lead into a FUSE mount that never answers.
    if (visibleMount(directory, mounts())?.directory !== directory) return false;
    return (await this.#within(this.#removal.stepShare, unmountDirectly(directory))) === true;
  }

  /** Null if that share of the timeout passes first. */
  #within(share: number, call: Promise<boolean>): Promise<boolean | null> {
    this.#runningCalls += 1;
    const counted = call.finally(() => {
      this.#runningCalls -= 1;
    });
    return this.#removal.within(share, counted);
  }

  /** Takes the mount off by force. */
  async #failed(refusals: readonly string[], isMounted: boolean): Promise<Outcome> {
    const { subject, clock, timeoutMs, signal } = this.#options;
    const { directory, source: device } = subject;
    const scenario = [...firstOf(refusals), ...firstOf(this.#removal.killed)];
    scenario.push(
      this.#found === null
        ? `no search for the holders of ${device} has ended in time`
        : `${device} is held by ${holdersAsText(this.#found)}`,
    );
    if (isMounted) {
      await unmountLazily(directory, { clock, signal, timeoutMs });
      scenario.push('unmounted by force');
    }
    return failed('UNMOUNT_FAILED', scenario.join('; '));
  }
}
