/**
 * Asks systemd through `systemctl`. It asks again while systemd executes itself again, as in an upgrade of its package.
 * So each command must be safe to repeat.
 *
 * Reference: systemctl(1).
 */

import type { Clock } from '../../../lib/clock.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { type Completion, run } from '../../../linux/process/run.ts';
import type { Action } from '../../base-agent.ts';
import type { systemdSchema } from './manifest.ts';
import { ALL_PROPERTIES, parseState, type UnitState, usersOf } from './unit-state.ts';

export type UnitAction = Action<typeof systemdSchema>;

/** systemctl says this while systemd executes itself again. */
const BUS_LOST = /Failed to connect|not connected|Connection (reset|terminated)|disconnected/;
const NO_SYSTEMD = /not been booted/;
const BUS_RETURNS_MS: Millis = 10_000;
const ASK_EVERY_MS: Millis = 50;

export class Systemctl {
  /** The program, with options that always go with it. */
  readonly command: readonly string[];
  readonly #clock: Clock;
  /** By unit. */
  readonly #lastStates = new Map<string, UnitState>();

  constructor(command: readonly string[], clock: Clock) {
    this.command = command;
    this.#clock = clock;
  }

  /** @throws HoldfastError SYSTEMD_SILENT, and the errors of `ask` */
  async state(action: UnitAction, timeoutMs = action.monitorTimeoutMs): Promise<UnitState> {
    const argv = ['show', ALL_PROPERTIES, '--', unitOf(action)];
    const { stdout, stderr, status } = await this.ask(argv, action, timeoutMs);
    if (status !== 0) throw new HoldfastError('SYSTEMD_SILENT', { detail: stderr.trim() });
    const state = parseState(stdout);
    this.#lastStates.set(unitOf(action), state);
    return state;
  }

  /** As the last monitor or preflight check has seen it. @throws the errors of `state` */
  async lastState(action: UnitAction): Promise<UnitState> {
    return this.#lastStates.get(unitOf(action)) ?? (await this.state(action));
  }

  /** The units that pull this one in, directly or through others. @throws the errors of `state` */
  async usersOf(action: UnitAction, state: UnitState): Promise<readonly string[]> {
    const users = new Set(usersOf(state));
    // The loop also reaches the units that it adds.
    for (const unit of users) {
      for (const user of usersOf(await this.state({ ...action, parameters: { unit } })))
        users.add(user);
    }
    return [...users];
  }

  /** @throws HoldfastError COMMAND_TIMED_OUT, COMMAND_NOT_FOUND */
  async ask(
    argv: readonly string[],
    { signal, storageClock }: UnitAction,
    timeoutMs: Millis,
  ): Promise<Completion> {
    const clock = storageClock ?? this.#clock;
    const untilMs = clock.now() + timeoutMs;
    for (let lostMs: Millis | undefined; ;) {
      const leftMs = Math.max(1, untilMs - clock.now());
      const answer = await run([...this.command, ...argv], {
        signal,
        clock: storageClock,
        timeoutMs: leftMs,
      });
      const { status, stderr } = answer;
      if (status === 0 || !BUS_LOST.test(stderr) || NO_SYSTEMD.test(stderr)) return answer;
      lostMs ??= clock.now();
      await clock.after(ASK_EVERY_MS, signal);
      if (clock.now() >= Math.min(untilMs, lostMs + BUS_RETURNS_MS)) return answer;
    }
  }
}

/** The unit's whole name. */
export function unitOf(action: Pick<UnitAction, 'parameters'>): string {
  const { unit } = action.parameters;
  return /\.(service|socket|target|timer|path|(auto)?mount|swap|slice|scope)$/.test(unit)
    ? unit
    : `${unit}.service`;
}
