/**
 * A new daemon gives back each group that the log still shows on its node, and that no longer runs there. The log
 * stores that as a failed takeover, but nothing has failed in this daemon. When all nodes shut down together, no
 * majority is left to commit the stop, so even a graceful stop ends like this.
 */
export const GIVE_BACK_DETAILS = {
  reboot: 'the machine has rebooted',
  restart: 'the daemon has restarted',
} as const;

/** The code of such a failure. It says nothing about the node's eligibility. */
export const OWNER_RESTARTED = 'OWNER_RESTARTED';

/** Tells such an entry of the history from a real failure. An adoption that fails has the same code, but kills. */
export function isGiveBack({ event, detail }: Record<'event' | 'detail', string>): boolean {
  const details = Object.values(GIVE_BACK_DETAILS).map((why) => `${OWNER_RESTARTED}: ${why}`);
  return event === 'takeover-failed' && details.includes(detail);
}

/** Ends the evidence of an assignment whose previous owner has stopped the group without being told to. */
export const STOPPED_GRACEFULLY = 'has stopped the group gracefully';
