/**
 * Takes this machine through a reboot that an operator has asked for. Each step is committed before it is taken
 * (`cluster/apply/reboot.ts`). So the reboot goes on without the command that began it, and the next daemon ends it.
 */

import type { CommandOf } from '../../cluster/command.ts';
import { memberOf } from '../../cluster/queries.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { messageOf } from '../../lib/error.ts';
import type { Machine } from '../../linux/host/machine.ts';
import { rebootWaitsFor } from '../api/reboot-wait.ts';
import { clusterStatus } from '../status/status.ts';

const LOOK_EVERY_MS = 1_000;
const COMMIT_LIMIT_MS = 10_000;

export class OwnReboot {
  readonly #runtime: Runtime;
  readonly #machine: Machine;
  readonly #ending = new AbortController();
  #isShuttingDown = false;

  constructor(runtime: Runtime, machine: Machine) {
    this.#runtime = runtime;
    this.#machine = machine;
  }

  start(): void {
    this.#watch().catch((error: unknown) => {
      if (!this.#ending.signal.aborted) this.#runtime.world.crash(error);
    });
  }

  stop(): void {
    this.#ending.abort();
  }

  async #watch(): Promise<void> {
    for (;;) {
      await this.#runtime.world.clock.after(LOOK_EVERY_MS, this.#ending.signal);
      await this.#advance();
    }
  }

  /** A step that is refused or gets no majority is tried again at the next look. */
  async #advance(): Promise<unknown> {
    const { config, replica } = this.#runtime.driver;
    const reboot = memberOf(replica.state, config.node)?.reboot;
    this.#isShuttingDown &&= reboot?.step === 'rebooting';
    if (reboot === undefined || this.#isShuttingDown) return;
    if (reboot.step !== 'queued' && reboot.bootId !== this.#machine.bootId)
      return await this.#commit('done');
    if (this.#machine.reboot === null)
      return await this.#commit('failed', 'because the daemon is not a service that runs as root');
    if (rebootWaitsFor(replica.state, clusterStatus(this.#runtime, ''), config.node) !== null)
      return;
    if (reboot.step === 'queued') return await this.#commit('draining');
    if (!(await this.#commit('rebooting'))) return;
    this.#isShuttingDown = true;
    return await this.#machine.reboot().catch(async (error: unknown) => {
      this.#isShuttingDown = false;
      if (!this.#ending.signal.aborted) await this.#commit('failed', messageOf(error));
    });
  }

  async #commit(step: CommandOf<'reboot'>['step'], detail = ''): Promise<boolean> {
    const { node } = this.#runtime.driver.config;
    const command = { kind: 'reboot', node, step, bootId: this.#machine.bootId, detail } as const;
    return (await this.#runtime.submit(command, COMMIT_LIMIT_MS))?.ok === true;
  }
}
