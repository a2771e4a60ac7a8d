/**
 * The runtime's entrance to the enforcement of the lease. It tells the guardian what to end when the lease does
 * (`guardian-link.ts`), has a hung guardian replaced (`guardian-watch.ts`), and tells the agents whether the lease
 * still counts after a stall.
 */
import type { FromGuardian } from '../../../lease/guardian/messages.ts';
import type { Epoch, GroupId, Millis } from '../../../lib/ids.ts';
import type { GuardianOutput, Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { GuardianLink } from './guardian-link.ts';
import { GuardianWatch } from './guardian-watch.ts';

type EnforcerPorts = Ports & {
  /** See `Executor.unfinishedWork`. */
  readonly unfinishedWork: (group: GroupId) => Promise<unknown> | null;
  /** See `PulseTimer.stallEndedMs`. */
  readonly stallEndedMs: () => Millis | null;
};

export class LeaseEnforcer {
  readonly #ports: EnforcerPorts;
  readonly #watch: GuardianWatch;
  readonly #link: GuardianLink;

  constructor(ports: EnforcerPorts) {
    this.#ports = ports;
    const leaseMs = () => ports.node.config.timeouts.leaseMs;
    this.#watch = new GuardianWatch({ ...ports, leaseMs });
    this.#link = new GuardianLink({ ...ports, heard: () => this.#watch.heard() });
  }

  /** Call it before the driver's first step, because each guardian must get all that the driver has sent. */
  connect(): void {
    this.#ports.guardian.onExit(() => this.#link.restarted());
  }

  start(): void {
    this.#watch.start();
  }

  /** Tells the driver of each group that it can adopt. The guardian tears the other ones down. */
  announceInherited(): void {
    this.#link.announceInherited(this.#ports.node.config.node);
  }

  stop(): void {
    this.#watch.stop();
  }

  /** `admit` names the members, which get the proof of a teardown. */
  perform(output: GuardianOutput | OfKind<Output, 'admit'>): void {
    if (output.kind !== 'admit') this.#link.perform(output);
    else this.#link.publishTo(output.members.flatMap(({ addresses }) => Object.values(addresses)));
  }

  receive(message: FromGuardian): void {
    this.#link.receive(message);
  }

  /** What the agent of the earlier daemon has left with the guardian. */
  noteOf(group: GroupId, resource: string): unknown {
    return this.#link.noteOf(group, resource);
  }

  /** Only a grant that was requested after a stall shows that no node has taken over. None can under an extension. */
  isChecked(epoch: Epoch): boolean {
    const { node, clock } = this.#ports;
    if (!node.lease.covers(epoch, clock.now())) return false;
    const stallEndedMs = this.#ports.stallEndedMs();
    if (stallEndedMs === null || node.lease.isExtended) return true;
    const { oldestRequest } = node.lease;
    return oldestRequest.kind === 'made' && oldestRequest.atMs >= stallEndedMs;
  }
}
