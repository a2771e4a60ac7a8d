/** The problem codes about the lease, the guardian and the watchdog. */
import type { ProblemTable } from './table.ts';

export const LEASE = {
  LEASE_EXTENDED: {
    cause:
      "the owner's lease was extended for a restart or a disarm, so no other node may take over the group",
    remedy:
      'wait until the lease expires; if the machine really is powered off, run `holdfast member confirm-off NODE`. ' +
      'If it still runs, two nodes may then answer on one address',
  },
  DISARM_UNCONFIRMED: {
    cause:
      'these groups still need a majority: an owner has no long lease yet, or mirrors to two legs',
    remedy: 'cut no cable; wait until they are served, check the clocks, and repeat the command',
  },
  OWNER_RESTARTING: {
    cause:
      "the owner's daemon has crashed; the group keeps running, and a restarted daemon can adopt it",
    remedy:
      'nothing to do; if the daemon is not back before the lease expires, the group fails over',
  },
  OWNER_RESTARTED: {
    cause: 'the machine or the daemon of the owner restarted, and no longer runs the group',
    remedy: 'nothing to do; the leader assigns the group again in a new epoch',
  },
  WATCHDOG_BUSY: {
    cause: 'another process is already using the watchdog device of this machine',
    remedy: 'stop it (systemd, the watchdog daemon, sbd), or name another device in `watchdog:`',
  },
  WATCHDOG_FAILED: {
    cause: 'the watchdog device is missing or rejects a command',
    remedy:
      'load its driver (without hardware: `modprobe softdog nowayout=0`), or remove `watchdog:`',
  },
  GUARDIAN_NOT_STARTED: {
    cause:
      'the guardian (the process that enforces leases) did not start, and the node cannot serve without it',
    remedy: 'read its output in the log; check memory and process limits, and the watchdog device',
  },
  GUARDIAN_SILENT: {
    cause:
      'the guardian (the process that enforces leases) hangs or does not start, so the node cannot renew a lease',
    remedy:
      'the daemon replaces a hung guardian automatically; if this persists, check the log of that node',
  },
} as const satisfies ProblemTable;
