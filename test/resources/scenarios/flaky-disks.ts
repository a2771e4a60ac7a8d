/**
 * A disk that fails under a mounted file system, by the kernel's own dm-flakey: its writes fail, or it does not
 * answer at all. Needs a kernel with device-mapper: the guests of the laboratory have one.
 *
 * Reference: Linux Documentation/admin-guide/device-mapper/dm-flakey.rst; dmsetup(8).
 */
import { equal, match, notEqual, ok, throws } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mountAt } from '../../../src/linux/mounts.ts';
import { until } from '../../tools/until.ts';
import { contextOf, filesystemOn } from '../support/definitions.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import { must, works } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';
import { filesystem } from './labs.ts';

const context = contextOf();
const NAME = 'hf-flaky';
const STOP_MS = 8_000;

/** A disk of ext4 below a table that can be exchanged while it is mounted. */
class FlakyDisk {
  readonly #device: string;
  readonly #sectors: string;

  constructor(device: string) {
    this.#device = device;
    this.#sectors = must('blockdev', '--getsz', device).trim();
    must('dmsetup', 'create', NAME, '--table', this.#table('linear', ''));
    must('dmsetup', 'mknodes');
  }

  get path(): string {
    return `/dev/mapper/${NAME}`;
  }

  /** From now on (of every minute, no second up and sixty down). */
  failWrites(): void {
    this.#load(this.#table('flakey', ' 0 60 1 error_writes'));
  }

  mend(): void {
    this.#load(this.#table('linear', ''));
  }

  /** Whoever asks it waits. */
  hang(): void {
    must('dmsetup', 'suspend', '--nolockfs', '--noflush', NAME);
  }

  answer(): void {
    must('dmsetup', 'resume', NAME);
  }

  /** Whoever has read the journal ahead lets go of it in a turn of this process' own loop. */
  async remove(): Promise<void> {
    await until(() => works('dmsetup', 'remove', NAME), { what: `${NAME} is gone` });
  }

  #load(table: string): void {
    must('dmsetup', 'suspend', '--nolockfs', NAME);
    must('dmsetup', 'load', NAME, '--table', table);
    must('dmsetup', 'resume', NAME);
  }

  #table(target: string, more: string): string {
    return `0 ${this.#sectors} ${target} ${this.#device} 0${more}`;
  }
}

export function flakyScenarios(disks: DiskStage): readonly Scenario[] {
  const directory = disks.directory('flaky-at');
  const on = (device: string, more: Readonly<Record<string, boolean>> = {}) =>
    filesystemOn(
      { device, directory, fstype: 'ext4', ...more },
      { stopTimeoutMs: STOP_MS, monitorTimeoutMs: 2_000 },
    );
  const scenario = (name: string, run: (disk: FlakyDisk) => Promise<void>): Scenario => ({
    name: `${name} (dm-flakey)`,
    run: async () => {
      const disk = new FlakyDisk(disks.disk('flaky', 'ext4'));
      try {
        await run(disk);
      } finally {
        await filesystem.kill(on(disk.path), context);
        await disk.remove();
        disks.destroy();
      }
    },
  });
  const paid = join(directory, 'paid');
  return [
    scenario(
      'a disk that fails its writes is a failure, comes down, and keeps its promises',
      async (disk) => {
        const definition = on(disk.path, { 'write-probe': true });
        equal((await filesystem.start(definition, context)).status, 0);
        writeFileSync(paid, 'paid', { flush: true });
        equal((await filesystem.monitor(definition, context)).status, 0);
        disk.failWrites();
        notEqual((await filesystem.monitor(definition, context)).status, 0);
        await filesystem.stop(definition, context);
        equal(mountAt(directory), null);
        disk.mend();
        equal((await filesystem.start(definition, context)).status, 0);
        equal(readFileSync(paid, 'utf8'), 'paid');
        equal((await filesystem.stop(definition, context)).status, 0);
      },
    ),
    scenario('a write that failed is not forgotten when the disk is well again', async (disk) => {
      const definition = on(disk.path);
      equal((await filesystem.start(definition, context)).status, 0);
      writeFileSync(paid, 'paid', { flush: true });
      disk.failWrites();
      throws(() => writeFileSync(paid, 'lost', { flush: true }), /EIO|EROFS/);
      disk.mend();
      notEqual((await filesystem.start(definition, context)).status, 0, 'started on lost pages');
    }),
    scenario(
      'a disk that does not answer hangs nobody: told in time, down in time, not clean',
      async (disk) => {
        const definition = on(disk.path, { 'write-probe': true });
        equal((await filesystem.start(definition, context)).status, 0);
        writeFileSync(join(directory, 'dirty'), 'nobody was told');
        disk.hang();
        try {
          equal((await filesystem.monitor(definition, context)).code, 'FILESYSTEM_HUNG');
          const beganMs = performance.now();
          const outcome = await filesystem.stop(definition, context);
          ok(performance.now() - beganMs < STOP_MS + 2_000);
          equal(outcome.code, 'UNMOUNT_FAILED');
          match(outcome.detail, /did not take all writes in time.*unmounted by force/);
          equal(mountAt(directory), null);
        } finally {
          disk.answer();
        }
      },
    ),
  ];
}
