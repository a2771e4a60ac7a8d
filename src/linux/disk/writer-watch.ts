/**
 * Spares a standby the scan for raw writers (`raw-writers.ts`), whose time grows with the open files of the machine.
 *
 * A process becomes a writer by opening the disk. So a scan that has found no writer stays true until another process
 * opens the disk or a partition, and the kernel reports that (`device-opens.ts`). Without that report, each question
 * needs a scan.
 *
 * The result is also renewed in the background, where no takeover waits for it:
 * - once soon, because a scan can miss a descriptor that passes from one process to another meanwhile;
 * - then rarely, for a writer that has its own node of the device, as in a privileged container.
 *
 * P2 is about the processes of an earlier ownership, and they may have used any node. So a watch must not outlive an
 * ownership of its disk: the first question to a new watch always scans.
 */
import type { Millis } from '../../lib/ids.ts';
import type { BlockDevice } from './block-device.ts';
import { DeviceOpens } from './device-opens.ts';
import { type DiskNodes, nodesOf, type WriterScans, writerScans } from './raw-writers.ts';

export const CONFIRM_AFTER_MS: Millis = 1_000;
export const RENEW_AFTER_MS: Millis = 600_000;

export type WriterWatchPorts = {
  readonly scans: WriterScans;
  readonly opens: Pick<DeviceOpens, 'watch' | 'areUnopenedSince'>;
  readonly nodesOf: (disk: BlockDevice) => DiskNodes;
  readonly now: () => Millis;
};

/** A time in which no other process has opened a disk. */
type QuietSpell = {
  readonly moment: string | null;
  readonly sinceMs: Millis;
  /** `idle`: a scan that began within this spell has found no writer. */
  verdict: { readonly kind: 'unknown' } | { readonly kind: 'idle'; readonly renewAtMs: Millis };
};

const LINUX: WriterWatchPorts = {
  scans: writerScans,
  opens: new DeviceOpens(),
  nodesOf,
  now: () => performance.now(),
};

export class WriterWatch {
  readonly #ports: WriterWatchPorts;
  /** By the disk's kernel name. */
  readonly #spells = new Map<string, QuietSpell>();

  constructor(ports: WriterWatchPorts = LINUX) {
    this.#ports = ports;
  }

  /** Processes that have the disk or a partition open for writing: `pid (command)`. */
  async writersOf(disk: BlockDevice): Promise<readonly string[]> {
    const { scans, now } = this.#ports;
    const { paths, numbers } = this.#ports.nodesOf(disk);
    const spell = this.#spellOf(disk, paths);
    if (spell.verdict.kind === 'idle') {
      if (now() >= spell.verdict.renewAtMs) void this.#renew(spell, numbers);
      return [];
    }
    const { writers, beganMs } = await scans.find(numbers);
    if (writers.length === 0 && beganMs >= spell.sinceMs)
      spell.verdict = { kind: 'idle', renewAtMs: now() + CONFIRM_AFTER_MS };
    return writers;
  }

  #spellOf({ name }: BlockDevice, paths: readonly string[]): QuietSpell {
    const { opens, now } = this.#ports;
    const known = this.#spells.get(name);
    if (known !== undefined && opens.areUnopenedSince(known.moment, paths)) return known;
    const moment = opens.watch(paths);
    const spell: QuietSpell = { moment, sinceMs: now(), verdict: { kind: 'unknown' } };
    this.#spells.set(name, spell);
    return spell;
  }

  async #renew(spell: QuietSpell, numbers: readonly number[]): Promise<void> {
    const { scans, now } = this.#ports;
    spell.verdict = { kind: 'idle', renewAtMs: now() + RENEW_AFTER_MS };
    const { writers } = await scans.find(numbers);
    if (writers.length > 0) spell.verdict = { kind: 'unknown' };
  }
}
