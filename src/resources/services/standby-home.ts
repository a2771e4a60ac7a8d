/**
 * The cgroup of a standby and of its copies. It has the name of the `replicated` resource, so a new daemon finds it.
 * The guardian does not know it, because a standby needs no lease.
 */
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Bound } from '../../linux/deadline.ts';
import { killCgroup, moveToCgroup, processesBelow } from '../../linux/process/cgroup.ts';
import { markOf, type ProcessMark } from '../../linux/process/process.ts';
import { ApplicationRun } from '../programs/application-run.ts';
import type { HomeName, ProcessHomes } from '../programs/process-home.ts';

/** A server may fork while its processes are moved. Once it is inside, its children are too. */
const MOST_PASSES = 5;

export class StandbyHome {
  readonly #homes: ProcessHomes;
  readonly #name: HomeName;
  /** Null: no process of it is known. */
  #path: string | null = null;

  constructor(homes: ProcessHomes, name: HomeName) {
    this.#homes = homes;
    this.#name = name;
  }

  /** Also finds what an earlier daemon has started. */
  async isInhabited(): Promise<boolean> {
    const path = await this.#homes.inhabited(this.#name);
    this.#path = path ?? this.#path;
    return path !== null;
  }

  processes(): readonly number[] {
    return this.#path === null ? [] : processesBelow(this.#path);
  }

  /** A run like `model`, in this cgroup. @throws HoldfastError CGROUP_FAILED */
  async newRun(model: ApplicationRun): Promise<ApplicationRun> {
    this.#path = await this.#homes.make(this.#name);
    if (this.#path === null)
      throw new HoldfastError('CGROUP_FAILED', { what: 'Holdfast could not track a standby' });
    return new ApplicationRun({ ...model.surroundings, cgroup: this.#path });
  }

  /** Makes `main` the main process of `run`, and moves it and all the others there. */
  async handOver(main: ProcessMark, run: ApplicationRun): Promise<void> {
    const cgroup = assertDefined(run.surroundings.cgroup, 'the cgroup of a server with a PID file');
    run.adopt(main);
    await moveToCgroup(cgroup, main);
    for (let pass = 0; pass < MOST_PASSES; pass += 1) {
      const marks = this.processes().flatMap((pid) => markOf(pid) ?? []);
      if (marks.length === 0) return;
      await Promise.all(marks.map((mark) => moveToCgroup(cgroup, mark)));
    }
  }

  /** @throws HoldfastError PROCESS_NOT_KILLED */
  async kill(bound: Bound): Promise<void> {
    if ((await this.isInhabited()) && this.#path !== null) await killCgroup(this.#path, bound);
  }
}
