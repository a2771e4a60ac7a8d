/**
 * The agent's part of an *early start*, which begins while the group's addresses still wait for the old owner
 * (`../../owner/README.md`). The server binds to an address that this node does not have yet, so no client reaches it
 * there.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import type { ActionContext } from '../agent.ts';

const LOOK_EVERY_MS: Millis = 5;

type Launch = {
  readonly clock: Clock;
  readonly action: Pick<ActionContext, 'awaitsAddresses' | 'signal'>;
  /** As in `linux/network/nonlocal-bind.ts`. */
  readonly allowNonlocalBind: () => Disposable | null;
  readonly launch: () => Promise<void>;
  readonly isAlive: () => boolean;
};

/**
 * Launches the program, and resolves when its addresses are up or it has ended. No probe may run before that, because
 * it could reach the old owner.
 */
export async function launchBeforeAddresses(options: Launch): Promise<void> {
  const { clock, action, allowNonlocalBind, launch, isAlive } = options;
  const untilAddressesAreUp = async (isWorthIt: () => boolean) => {
    while (action.awaitsAddresses?.() && isWorthIt())
      await clock.after(LOOK_EVERY_MS, action.signal);
  };
  using permission = action.awaitsAddresses?.() ? allowNonlocalBind() : null;
  if (permission === null) await untilAddressesAreUp(() => true);
  await launch();
  await untilAddressesAreUp(isAlive);
}
