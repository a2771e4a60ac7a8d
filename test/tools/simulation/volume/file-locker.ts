/** A process that takes an fcntl lock on the common file, holds it for a while, and gives it back. */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Call } from '../../../volume/lock-kernel.ts';
import { checkHolders } from '../checkers/holders.ts';
import type { Mode } from './lockspace.ts';
import type { SharedMount } from './shared-mount.ts';

const LONGEST_HOLD_MS: Millis = 150;

export class FileLocker {
  held: Mode | null = null;
  /** No signal ends a call, except one that waits for a lock. Until the answer comes, the process holds the mount. */
  isUnkillable = false;
  readonly #mount: SharedMount;
  readonly #lockspaceId: number;
  /** Processes on different machines often have the same one. */
  readonly #pid: number;
  #isKilled = false;

  constructor(mount: SharedMount, lockspaceId: number) {
    this.#mount = mount;
    this.#lockspaceId = lockspaceId;
    this.#pid = ++mount.kernel.lastPid;
  }

  async round(): Promise<void> {
    const { volume, kernel } = this.#mount;
    const { random } = volume;
    const isExclusive = random.below(4) > 0;
    let verb: Call['verb'] = random.below(4) > 0 ? 'wait' : 'try';
    while (!(await this.#fcntl({ verb, isExclusive }))) verb = 'wait';
    this.held = isExclusive ? 'exclusive' : 'shared';
    this.#check();
    await kernel.clock.after(random.below(LONGEST_HOLD_MS));
    await this.#mount.until(() => this.#runs);
    this.#check();
    this.held = null;
    await this.#fcntl({ verb: 'unlock' });
  }

  /** Whether the call succeeds. */
  call(call: Call): Promise<boolean> {
    const { kernel, volume, machine } = this.#mount;
    return new Promise((done) => {
      const own = { ...call, owner: this.#pid };
      this.isUnkillable = call.verb !== 'wait';
      const sequence = kernel.fileLocks.call(this.#lockspaceId, own, ({ request, result }) => {
        if (request.sequence !== sequence && !this.#isKilled)
          volume.report(
            'fcntl gets its own answer',
            machine.name,
            `${sequence} gets ${request.sequence}`,
          );
        this.isUnkillable = false;
        done(result === 'ok');
      });
    });
  }

  /** The kernel closes the files of a killed process. */
  kill(): void {
    if (this.#isKilled) return;
    this.#isKilled = true;
    this.#mount.kernel.fileLocks.call(this.#lockspaceId, { verb: 'close', owner: this.#pid });
  }

  get #runs(): boolean {
    const { isSuspended, state, machine } = this.#mount;
    return !this.#isKilled && !isSuspended && state === 'mounted' && !machine.isFrozen;
  }

  async #fcntl(call: Call): Promise<boolean> {
    await this.#mount.kernel.clock.after(1);
    await this.#mount.until(() => this.#runs);
    return await this.call(call);
  }

  /** A holder counts while it can read, or while the disk accepts its writes. */
  #check(): void {
    const { mounts, report } = this.#mount.volume;
    const holders = mounts.flatMap(({ locker, machine, disk }) => {
      const counts = (locker.#runs && !machine.mayRead) || (disk.canWrite && !locker.#isKilled);
      return counts && locker.held !== null ? { host: machine.name, mode: locker.held } : [];
    });
    checkHolders(report, 'no fcntl lock is granted twice', 'the lock', holders);
  }
}
