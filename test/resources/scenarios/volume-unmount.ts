/** The order of a volume's unmount does not depend on GFS2, so these scenarios use ext4. */
import { equal, match, notEqual, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, rmdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { isFree } from '../../../src/linux/disk/block-device.ts';
import type { MountedFilesystem } from '../../../src/linux/disk/filesystem-holders.ts';
import { mountAt } from '../../../src/linux/mounts.ts';
import { startLongLived } from '../../../src/linux/process/long-lived.ts';
import { Anchor } from '../../../src/volume/gfs2/anchor.ts';
import { unmountVolume } from '../../../src/volume/gfs2/unmount.ts';
import { destroy } from '../../lease/guardian/support/guardian-process.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { until } from '../../tools/until.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import { must, works } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';

/** A busy volume uses up its time, so those scenarios get less than usual. */
const BUSY_TIMEOUT_MS = 5_000;

/** It lies in a shared mount, as under systemd. */
class Volume {
  readonly top: string;
  readonly directory: string;
  readonly #subject: MountedFilesystem;
  readonly #anchor: string;
  readonly #programs: Awaited<ReturnType<typeof startLongLived>>[] = [];

  constructor(disks: DiskStage) {
    this.top = disks.directory('volumes');
    this.directory = join(this.top, 'volume');
    this.#anchor = join(this.top, 'anchor');
    const source = disks.disk('volume', 'ext4');
    must('mount', '--make-shared', '-t', 'tmpfs', 'top', this.top);
    must('mount', '--mkdir', source, this.directory);
    const number = assertDefined(mountAt(this.directory), 'the mount').device;
    this.#subject = { source, number, directory: this.directory };
  }

  bind(): string {
    const copy = join(this.top, 'copy');
    must('mount', '--mkdir', '--bind', this.directory, copy);
    return copy;
  }

  /** Returns the pid of a process that has run `script`, and idles. */
  async idler(script: string, ...launcher: readonly string[]): Promise<number> {
    const ready = join(this.top, `ready-${this.#programs.length}`);
    const argv = [...launcher, 'sh', '-ec', `${script}; : >${ready}; exec sleep 600`];
    const program = await startLongLived({
      argv,
      directory: '/',
      output: { kind: 'file', path: '/dev/null' },
    });
    this.#programs.push(program);
    await until(() => existsSync(ready), { what: 'the script has run' });
    return program.mark.pid;
  }

  /** Makes a mount namespace in which `script` has run, and no process is left. */
  keepNamespace(script: string): void {
    const kept = join(this.top, 'kept');
    const file = join(kept, 'namespace');
    must('mount', '--mkdir', '--make-private', '-t', 'tmpfs', 'kept', kept);
    writeFileSync(file, '');
    // The kernel binds only a namespace with a higher ID than ours. Linux 6.18 counts the IDs for each CPU.
    const isKept = cpus().some((_, cpu) =>
      works('taskset', '--cpu-list', String(cpu), 'unshare', `--mount=${file}`, 'true'),
    );
    ok(isKept, 'one of the CPUs makes a namespace that can be kept');
    must('nsenter', `--mount=${file}`, 'sh', '-ec', script);
  }

  /** As a daemon leaves it that ends in the middle of an unmount. */
  async unmountHalfway(): Promise<void> {
    await new Anchor(this.#subject.number, this.#anchor).place(this.directory);
    must('umount', this.directory);
  }

  async #unmount(directory: string, options: { timeoutMs?: number; clock?: Clock } = {}) {
    const busy = await unmountVolume({
      subject: { ...this.#subject, directory },
      anchor: this.#anchor,
      clock: monotonicClock,
      signal: new AbortController().signal,
      ...options,
    });
    equal(existsSync(this.#anchor), false);
    return busy;
  }

  async whyBusy(configured = this.directory): Promise<string> {
    const busy = await this.#unmount(configured, { timeoutMs: BUSY_TIMEOUT_MS });
    return busy?.warning.detail ?? '';
  }

  async isReleased(clock: Clock = monotonicClock): Promise<boolean> {
    return (
      (await this.#unmount(this.directory, { clock })) === null &&
      (await isFree(this.#subject.source)) === true
    );
  }

  async destroy(): Promise<void> {
    await Promise.all(this.#programs.map(destroy));
    works('umount', '--lazy', this.top);
  }
}

/** No scan finds a socket. */
async function listenIn(directory: string): Promise<AsyncDisposable> {
  const server = createServer().listen(join(directory, 's'));
  await once(server, 'listening');
  return server;
}

const HELD_BY_COPY = /is held by the mount \S+\/copy$/;

const CASES: Readonly<Record<string, (volume: Volume) => Promise<void>>> = {
  async 'a bind mount and a foreign mount inside it go, and the user of that stays'(volume) {
    volume.bind();
    const cache = join(volume.directory, 'cache');
    must('mount', '--mkdir', '-t', 'tmpfs', 'cache', cache);
    const stranger = await volume.idler(`cd ${cache}`);
    ok(await volume.isReleased());
    ok(isAlive(stranger));
  },
  async "a container's copy goes, with a foreign mount inside it"(volume) {
    const script = `mount --mkdir -t tmpfs tmp ${volume.directory}/tmp`;
    const stranger = await volume.idler(script, 'unshare', '--mount');
    ok(await volume.isReleased());
    ok(isAlive(stranger));
  },
  async 'a locked copy of a service with its own users follows the unmount'(volume) {
    await volume.idler(':', 'unshare', '--map-root-user', '--mount', '--propagation', 'slave');
    ok(await volume.isReleased());
  },
  async 'the copy of a sandbox with its own /proc follows the unmount'(volume) {
    await volume.idler(
      ':',
      'unshare',
      '--pid',
      '--kill-child',
      '--mount-proc',
      '--propagation',
      'slave',
    );
    ok(await volume.isReleased());
  },
  async 'a locked copy that does not follow brings the own mount back'(volume) {
    await volume.idler(':', 'unshare', '--map-root-user', '--mount');
    match(await volume.whyBusy(), /is held by the mount \S+ in \/proc/);
    notEqual(mountAt(volume.directory), null);
  },
  async 'a mount beneath a bind mount stays, also beside a peer'(volume) {
    const copy = join(volume.top, 'copy');
    must('mount', '--mkdir', '-t', 'tmpfs', 'local', copy);
    volume.bind();
    await volume.idler(':', 'unshare', '--mount', '--propagation', 'unchanged');
    ok(await volume.isReleased());
    equal(mountAt(copy)?.source, 'local');
  },
  async 'a working directory in a detached bind mount is found'(volume) {
    const copy = volume.bind();
    const user = await volume.idler(`cd ${copy}`);
    must('umount', '--lazy', copy);
    ok(await volume.isReleased());
    equal(isAlive(user), false);
  },
  async "the unmount of a chroot's /dev spares the original"(volume) {
    const [dev, pts] = [join(volume.top, 'dev'), join(volume.top, 'dev/pts')];
    for (const directory of [dev, pts]) must('mount', '--mkdir', '-t', 'tmpfs', 'none', directory);
    must('mount', '--mkdir', '--rbind', dev, join(volume.directory, 'dev'));
    ok(await volume.isReleased());
    notEqual(mountAt(pts), null);
  },
  async 'a socket in a bind mount brings the own mount back, until it is closed'(volume) {
    {
      await using _socket = await listenIn(volume.bind());
      match(await volume.whyBusy(), HELD_BY_COPY);
      notEqual(mountAt(volume.directory), null);
    }
    ok(await volume.isReleased());
  },
  async 'the next daemon brings the own mount back, and takes no copy for it'(volume) {
    const link = join(volume.top, 'link');
    symlinkSync(volume.directory, link);
    await using _socket = await listenIn(volume.bind());
    await volume.unmountHalfway();
    match(await volume.whyBusy(link), HELD_BY_COPY);
    notEqual(mountAt(volume.directory), null);
  },
  async 'a namespace that is made meanwhile does not take the anchor with it'(volume) {
    await volume.idler(':', 'unshare', '--map-root-user', '--mount');
    await volume.unmountHalfway();
    await volume.idler(':', 'unshare', '--mount', '--propagation', 'unchanged');
    match(await volume.whyBusy(), /is held by the mount \S+ in \/proc/);
    notEqual(mountAt(volume.directory), null);
  },
  async 'the own mount returns even if its directory was removed'(volume) {
    await using _socket = await listenIn(volume.bind());
    await volume.unmountHalfway();
    rmdirSync(volume.directory);
    match(await volume.whyBusy(), HELD_BY_COPY);
    notEqual(mountAt(volume.directory), null);
  },
  async 'a namespace without a process loses its copy, with a foreign mount inside it'(volume) {
    volume.keepNamespace(`mount --mkdir -t tmpfs tmp ${volume.directory}/tmp`);
    ok(await volume.isReleased());
  },
  async "a container's copy of a loop mount does not keep the own mount"(volume) {
    const [image, inner] = [join(volume.directory, 'image'), join(volume.top, 'inner')];
    must('mkfs.ext4', '-q', image, '4M');
    must('mount', '--mkdir', '-o', 'loop', image, inner);
    await volume.idler(':', 'unshare', '--mount');
    ok(await volume.isReleased());
  },
  async "a sandbox's copy of the anchor goes with the anchor"(volume) {
    await volume.unmountHalfway();
    await volume.idler(':', 'unshare', '--map-root-user', '--mount', '--propagation', 'slave');
    ok(await volume.isReleased());
  },
  async 'a container may close its files first, and end later'(volume) {
    const script = `exec 3>${volume.directory}/file; trap 'exec 3>&-; sleep 2; exit' TERM`;
    const idle = `: >${volume.top}/ready-0; while :; do sleep 0.1 3>&-; done`;
    await volume.idler(`${script}; ${idle}`, 'unshare', '--pid', '--kill-child', '--mount-proc');
    ok(await volume.isReleased());
  },
  async 'a covered copy in a namespace without a process is named'(volume) {
    volume.keepNamespace(`mount -t tmpfs cover ${volume.top}`);
    match(await volume.whyBusy(), /is held by the mount \S+ in \S+\/kept\/namespace$/);
    notEqual(mountAt(volume.directory), null);
  },
  async 'it goes on after 20 s, if each scan finds fewer holders'(volume) {
    const user = await volume.idler(`cd ${volume.directory}`);
    const now = () => monotonicClock.now() + (isAlive(user) ? 0 : 20_000);
    ok(await volume.isReleased({ now, after: (...wait) => monotonicClock.after(...wait) }));
  },
  async 'a namespace without /proc and without a copy is no holder'(volume) {
    volume.keepNamespace(`umount ${volume.directory}; umount --lazy /proc`);
    ok(await volume.isReleased());
  },
};

export function volumeUnmountScenarios(disks: DiskStage): readonly Scenario[] {
  return Object.entries(CASES).map(([name, play]) => ({
    name: `a volume's unmount: ${name}`,
    run: async () => {
      const volume = new Volume(disks);
      try {
        await play(volume);
      } finally {
        await volume.destroy();
        disks.destroy();
      }
    },
  }));
}
