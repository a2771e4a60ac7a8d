/** The demonstration on real kernels: machines, SCSI target, cables and clients of the laboratory. */

import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { FailoverLab } from '../lab/failover-lab.ts';
import { KernelLab } from '../lab/kernel/index.ts';
import { observe, violations } from '../lab/recording/observer.ts';
import { holdsNothing } from '../lab/scripted/story.ts';
import { staleWrite } from '../lab/stale-write.ts';
import type { Finding, Stage } from './stage.ts';

/** A guest has no processor of its own, so its kernel answers later than that of a physical machine. */
const TIMEOUTS = { ...DEFAULT_TIMEOUTS, detectionMs: 400 };

/** @param patient the laboratory's long timeouts, for a busy host */
export async function kernelStage(say: (line: string) => void, patient: boolean): Promise<Stage> {
  const lab = new KernelLab();
  try {
    say('booting a SCSI target and three nodes, each with its own kernel (user-mode Linux)');
    await lab.up({ nodes: 3, luns: 1, say });
    const all = await FailoverLab.start({ lab, say, timeouts: patient ? undefined : TIMEOUTS });
    return new KernelStage(lab, all);
  } catch (error) {
    await lab.down();
    throw error;
  }
}

class KernelStage implements Stage {
  readonly mode = 'kernel';
  readonly aboutTimes = 'Each phase is slow here, because four kernels share this machine.';
  readonly #lab: KernelLab;
  readonly #all: FailoverLab;

  constructor(lab: KernelLab, all: FailoverLab) {
    this.#lab = lab;
    this.#all = all;
  }

  get load(): Stage['load'] {
    return this.#all.load;
  }

  served(options: Parameters<Stage['served']>[0] = {}): ReturnType<Stage['served']> {
    const { not, after } = options;
    return this.#all.served({
      ...(not === undefined ? {} : { not: idOf(not) }),
      ...(after === undefined ? {} : { after }),
    });
  }

  answered(): Promise<void> {
    return this.#all.answered();
  }

  async timelines(): ReturnType<Stage['timelines']> {
    const owner = await this.served();
    return await this.#all.timelines(idOf(owner.node));
  }

  powerOff(node: string): Promise<void> {
    return this.#lab.guest(idOf(node)).powerOff();
  }

  async powerOn(node: string): Promise<void> {
    await this.#all.cluster.bootAgain(idOf(node));
    await this.#all.whole();
  }

  async freeze(node: string): Promise<void> {
    this.#lab.guest(idOf(node)).freeze();
  }

  async thaw(node: string): Promise<void> {
    this.#lab.guest(idOf(node)).thaw();
  }

  async writeOfOldOwner(node: string): Promise<Finding> {
    const { verdict, output } = await staleWrite(this.#lab.guest(idOf(node)));
    const ok = verdict === 'reservation-conflict';
    const cause = ok ? 'reservation conflict' : output;
    return { ok, words: `the disk refuses a write of ${node}: ${cause}` };
  }

  async letGo(node: string): Promise<Finding> {
    const held = await holdsNothing(this.#all, idOf(node));
    return { ok: held === '', words: `address and mount are gone from ${node}` };
  }

  async oneOwner(): Promise<Finding> {
    const found = violations(await observe(this.#lab, 1));
    return {
      ok: found.length === 0,
      words:
        found.length === 0
          ? 'one machine can write the disk, one machine has the address'
          : found.join('; '),
    };
  }

  down(): Promise<void> {
    return this.#lab.down();
  }
}

function idOf(node: string): number {
  return Number(node.replace('node', ''));
}
