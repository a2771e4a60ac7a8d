/**
 * The file of a group's application on a volume. A process that waits for a lock or for the disk cannot be killed. Its
 * write still happens, so the process counts as dead only after that.
 */
import type { Epoch } from '../../../../src/lib/ids.ts';
import { checkHolders } from '../checkers/holders.ts';
import type { LedgerFile } from '../ledger.ts';
import type { OpenFile } from '../mount.ts';
import type { SharedMount } from './shared-mount.ts';

export class GroupFile implements LedgerFile {
  readonly epoch: Epoch;
  /** The volume's own checker watches the content. */
  readonly records = [];
  readonly lostWrites = 0;
  readonly #mount: SharedMount;
  readonly #group: string;
  #isWriting = false;

  constructor(mount: SharedMount, group: string, epoch: Epoch) {
    this.#mount = mount;
    this.#group = group;
    this.epoch = epoch;
  }

  get isWritable(): boolean {
    return this.#mount.state === 'mounted';
  }

  get holdsProcess(): boolean {
    return this.#isWriting && this.isWritable;
  }

  /** P2: no other process of the group can write when its application starts. A frozen one may run again. */
  openFile(): OpenFile {
    const { writers, report } = this.#mount.volume;
    const holders = writers
      .filter((writer) => writer === this.#mount || writer.kernel.holds(this.#group))
      .map(({ machine }) => ({ host: machine.name, mode: 'exclusive' as const }));
    checkHolders(report, 'one owner can write', this.#group, holders);
    return { told: 0 };
  }

  /** `sync` writes the line. */
  append(): void {}

  /** The application has one thread. It drops a request that comes while it waits or is stopped. */
  sync(_file: OpenFile, done: (ok: boolean) => void): void {
    if (this.#isWriting || this.#mount.isSuspended) return;
    this.#isWriting = true;
    void this.#mount.append(this.#group).then((line) => {
      this.#mount.volume.lines.acknowledged(this.#mount.machine.name, this.#group, line);
      this.#isWriting = false;
      done(true);
    });
  }
}
