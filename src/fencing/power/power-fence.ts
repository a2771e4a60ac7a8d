/**
 * Switches a node off through its power devices.
 *
 * Levels are tried in order. Every device of a level must succeed, since a machine may have two power supplies.
 * The state that is read back counts, not the answer to `off`. A BMC can report success and do nothing,
 * or lose its connection after it has acted.
 *
 * Reference: FenceAgentAPI.md of fence-agents; Pacemaker Explained, "Fencing Topologies".
 */
import type { Clock } from '../../lib/clock.ts';
import { type AgentAction, type AgentAnswer, askAgent, type PowerDevice } from './fence-agent.ts';

export type PowerGoal = {
  /** `reboot` switches the node on again after it is known to be off. */
  readonly action: 'off' | 'reboot';
  /** The devices of one node. */
  readonly devices: readonly PowerDevice[];
};

export type PowerOutcome = {
  /** The node was off. It stays true if a reboot fails to switch the node on again. */
  readonly down: boolean;
  readonly level: number | null;
  /** One line for each thing that went wrong. */
  readonly reasons: readonly string[];
};

type PowerOptions = {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Default: runs the device's program. */
  readonly ask?: typeof askAgent;
  /** Asked right before each `off`. After `false`, the node is spared and counts as down. Default: always true. */
  readonly isStillDue?: () => Promise<boolean>;
};
type Attempt = Required<PowerOptions> & {
  readonly reasons: string[];
  /** The devices that got the order `off`. Only they get `on`: an operator may have switched a spared node off. */
  readonly ordered: Set<PowerDevice>;
};

/** Exit statuses. The action `status` ends with 0 if the machine is on, and with 2 if it is off. */
const DONE = 0;
const IS_OFF = 2;
const TOO_LATE = 'the deadline has passed';

export async function powerFence(goal: PowerGoal, options: PowerOptions): Promise<PowerOutcome> {
  const reasons: string[] = [];
  const attempt: Attempt = {
    ask: askAgent,
    isStillDue: async () => true,
    ...options,
    reasons,
    ordered: new Set(),
  };
  const levels = [...new Set(goal.devices.map(({ level }) => level))].toSorted((a, b) => a - b);
  for (const level of levels) {
    const devices = goal.devices.filter((device) => device.level === level);
    if (!(await switchAllOff(devices, attempt))) continue;
    if (goal.action === 'reboot') await switchAllOn(devices, attempt);
    return { down: true, level, reasons };
  }
  if (options.signal.aborted) reasons.push(TOO_LATE);
  return { down: false, level: null, reasons };
}

async function switchAllOff(devices: readonly PowerDevice[], attempt: Attempt): Promise<boolean> {
  for (const device of devices) if (!(await switchOff(device, attempt))) return false;
  return true;
}

async function switchOff(device: PowerDevice, attempt: Attempt): Promise<boolean> {
  const { clock, signal, ask, isStillDue, reasons } = attempt;
  for (let retry = 0; retry <= device.retries; retry += 1) {
    const pauseMs = retry === 0 ? device.delayMs : device.retryDelayMs;
    if (pauseMs > 0) await clock.after(pauseMs, signal).catch(() => {}); // The abort is seen below.
    const isDue = await isStillDue();
    if (signal.aborted) return false;
    if (!isDue) return true;
    attempt.ordered.add(device);
    const order = await ask(device, 'off', signal);
    if (device.verify && signal.aborted) return false;
    const state = device.verify ? await ask(device, 'status', signal) : null;
    if (order.status !== DONE) reasons.push(describe(device, 'off', order));
    if (state === null ? order.status === DONE : provesOff(state, order)) return true;
    if (state !== null) reasons.push(describe(device, 'status', state));
  }
  return false;
}

/**
 * Status 2 is also EC_BAD_ARGS of fence-agents, and the status of sh and Python for a script that cannot run. So the
 * agent must say "off" in words too. The API does not demand those words, so an agent that has just succeeded with
 * `off` may leave them out, unless it has a new complaint.
 */
function provesOff(state: AgentAnswer, order: AgentAnswer): boolean {
  if (state.status !== IS_OFF) return false;
  if (state.power !== undefined) return state.power === 'off';
  return order.status === DONE && (state.message === '' || state.message === order.message);
}

async function switchAllOn(devices: readonly PowerDevice[], attempt: Attempt): Promise<void> {
  const { signal, ask, reasons, ordered } = attempt;
  for (const device of devices.filter((powerDevice) => ordered.has(powerDevice))) {
    if (signal.aborted) {
      reasons.push(TOO_LATE);
      return;
    }
    const answer = await ask(device, 'on', signal);
    if (answer.status !== DONE) reasons.push(describe(device, 'on', answer));
  }
}

function describe(
  device: PowerDevice,
  action: AgentAction,
  { status, message }: AgentAnswer,
): string {
  const detail = message === '' ? '' : ` (${message})`;
  return `level ${device.level}, ${device.program} ${action}: ${meaningOf(action, status)}${detail}`;
}

function meaningOf(action: AgentAction, status: number | null): string {
  if (status === null) return 'no answer in time';
  if (status === DONE) return 'the machine is still on';
  const isMistakable = action === 'status' && status === IS_OFF;
  return `status ${status}${isMistakable ? ' without the line "Status: OFF", so the agent has failed' : ''}`;
}
