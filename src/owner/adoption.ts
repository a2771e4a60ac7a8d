/**
 * An inherited group runs through an ordinary start, in which each resource is adopted instead of started. Until that
 * is complete, the agents cannot freeze or stop all that runs. So any trouble fails the adoption, and the guardian
 * tears the group down. A graceful stop waits.
 *
 * An application that has only ended is no such trouble, because its agent knows its cgroup. It is restarted
 * in place once the adoption is complete.
 *
 * A lapse is no such trouble if the guardian can freeze the group. The adoption then waits for a grant. After that,
 * it starts the addresses again, and resumes each application that it has adopted.
 */
import { assert } from '../lib/assert.ts';
import type { Millis } from '../lib/ids.ts';
import type { Slot } from './run-slots.ts';
import type { ActionEnd, RunEvent } from './run-types.ts';

const SHORTEST_TIMEOUT_MS: Millis = 30_000;
const EXITS: readonly string[] = ['APPLICATION_EXITED', 'APPLICATION_STOPPED'];

/** What the guardian does to the inherited group at a lapse. `frozen`: it has done so at least once. */
type Freeze = 'impossible' | 'possible' | 'frozen';

/** none -> running -> none | failed */
type State =
  | { readonly kind: 'none' | 'failed' }
  | { readonly kind: 'running'; readonly pending: Set<string>; freeze: Freeze };

/** `exited` and `down-in-maintenance` count as adopted. The monitor reports them afterwards. */
export type Found = 'running' | 'exited' | 'down-in-maintenance' | 'failed';

type Broken = Extract<RunEvent, { kind: 'broken' }>;

export class Adoption {
  private state: State = { kind: 'none' };
  private exits: Broken[] = [];
  private isStopWanted = false;

  get isRunning(): boolean {
    return this.state.kind === 'running';
  }

  get hasFailed(): boolean {
    return this.state.kind === 'failed';
  }

  /** A graceful stop waits for its end. */
  get delaysStop(): boolean {
    return this.isRunning && this.isStopWanted;
  }

  /** The guardian has frozen the applications, and has removed the addresses. */
  get isFrozen(): boolean {
    return this.state.kind === 'running' && this.state.freeze === 'frozen';
  }

  get isComplete(): boolean {
    return this.state.kind === 'running' && this.state.pending.size === 0;
  }

  awaits(resource: string): boolean {
    return this.state.kind === 'running' && this.state.pending.has(resource);
  }

  begin(resources: readonly string[], { canFreeze }: { readonly canFreeze: boolean }): void {
    assert(this.state.kind === 'none', 'a run has one adoption');
    const freeze = canFreeze ? 'possible' : 'impossible';
    this.state = { kind: 'running', pending: new Set(resources), freeze };
  }

  /** The agent has taken this resource over, or has ended it. */
  tickOff(resource: string): void {
    if (this.state.kind === 'running') this.state.pending.delete(resource);
  }

  /** The lease has lapsed. False: the guardian cannot keep the group. */
  freeze(): boolean {
    const { state } = this;
    assert(state.kind === 'running', 'only an inherited group is frozen by the guardian');
    if (state.freeze !== 'impossible') state.freeze = 'frozen';
    return state.freeze === 'frozen';
  }

  /** True: the run gets this event again when the adoption is complete. */
  postpones(event: RunEvent): boolean {
    if (!this.isRunning) return false;
    const isExit = event.kind === 'broken' && EXITS.includes(event.code);
    if (isExit) this.exits.push(event);
    this.isStopWanted ||= event.kind === 'stop';
    return isExit || event.kind === 'stop';
  }

  /** Returns each event once. */
  takePostponed(): readonly RunEvent[] {
    if (this.state.kind !== 'none') return [];
    const stops = this.isStopWanted ? [{ kind: 'stop' } as const] : [];
    this.isStopWanted = false;
    return [...this.exits.splice(0), ...stops];
  }

  end(result: 'complete' | 'failed'): void {
    assert(this.isRunning, 'no adoption is running');
    this.state = { kind: result === 'complete' ? 'none' : 'failed' };
  }
}

export function whatWasFound(slot: Slot, { ok, code }: ActionEnd): Found {
  if (ok) return 'running';
  if (code === 'APPLICATION_EXITED') return 'exited';
  return slot.unmanaged && slot.class === 'application' ? 'down-in-maintenance' : 'failed';
}

/**
 * A new daemon has cold caches, and shares the CPU with the groups that it adopts. Its slowness says nothing against a
 * resource that runs, so a short `start-timeout` must not end the adoption.
 */
export function adoptionTimeoutMs(startTimeoutMs: Millis): Millis {
  return Math.max(startTimeoutMs, SHORTEST_TIMEOUT_MS);
}
