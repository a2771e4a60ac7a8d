/** The problem codes about failure detection and the placement of groups. */
import type { ProblemTable } from './table.ts';

export const PLANNER = {
  APART_FROM_GROUP: {
    cause: 'the node runs a group that must not share a node with this group (anti-affinity)',
    remedy: 'bring another node back, or change `apart:` of the groups',
  },
  BAD_SCENARIO: {
    cause: 'the condition after --if is not recognized',
    remedy: 'use one of the conditions that the message lists',
  },
  DRILL_FAILED: {
    cause:
      'the group has moved, but an optional resource has failed on the new owner, and clients may depend on it',
    remedy: 'read its output with `holdfast logs GROUP`; if it moves a route, move the group back',
  },
  BUDGET_EXCEEDED: {
    cause: 'the group is running, but a phase of its failover took longer than its time budget',
    remedy:
      'find the slow phase with `holdfast timeline GROUP`, then fix the cause or raise the budget',
  },
  CAPACITY_EXCEEDED: {
    cause: 'the node does not have enough free capacity for the group',
    remedy: 'move other groups away, or correct `uses:` of the group or the capacity of the node',
  },
  FAILOVERS_SPENT: {
    cause:
      'the group has reached the failover limit of its policy, so the cluster has stopped retrying for now',
    remedy: 'fix the cause and run `holdfast cleanup GROUP`, or wait until failures expire',
  },
  GIVEN_UP: {
    cause: 'the group failed on the node for a reason that only an operator can fix',
    remedy:
      'correct the definition with `holdfast apply`, or fix the node and run `holdfast cleanup GROUP`',
  },
  NOT_WITH_GROUP: {
    cause: 'the group must be colocated with another group, which is not on this node',
    remedy: 'move the other group; this group then follows it automatically',
  },
  OWNER_STOP_OVERDUE: {
    cause: 'the owner has not reported the stop of the group, and even a forced stop is overdue',
    remedy: 'nothing to do; the leader stops renewing its lease, and the next owner fences it',
  },
  REVISION_UNKNOWN: {
    cause: 'the cluster does not keep this revision of the group; it keeps the last 8',
    remedy: 'list the revisions with `holdfast history`, or apply a file',
  },
  WOULD_CUT_OFF: {
    cause:
      'no other interconnect reaches these members, so they could miss the change and lose the cluster',
    remedy:
      'bring them back, or repair or add another interconnect first; or accept the risk with --cut-off',
  },
  INTERCONNECT_SILENT: {
    cause:
      'the new addresses are committed, but these members are unreachable there; later changes were not made',
    remedy:
      'give the machines these addresses and open the port, or correct the file; then apply it again',
  },
  WOULD_INTERRUPT: {
    cause: 'the change would stop a group that is in use, or unmount a volume',
    remedy: 'read the difference, and repeat the command with --yes if you accept the outage',
  },
  WAITS_FOR_GROUP: {
    cause: 'the group waits for another group to start or to stop',
    remedy: 'read in `holdfast status` what the other group waits for',
  },
  ASSIGN_PENDING: {
    cause: 'the leader is assigning the group to a new owner, so it no longer renews the old lease',
    remedy: 'nothing to do; the new owner will start the group shortly',
  },
  RETRY_BACKS_OFF: {
    cause:
      'the group has just failed on every node that could run it, so the leader backs off before it retries',
    remedy: 'nothing to do; the backoff lasts 2 to 30 s',
  },
  FAILBACK_WAITS: {
    cause:
      'failback is delayed until the preferred node has been up and eligible for a full minute',
    remedy: 'nothing to do; `holdfast move` switches the group over immediately',
  },
  GROUP_RESTS: {
    cause:
      'the group has failed on every eligible node, so the leader backs off and retries at long intervals',
    remedy: 'read `holdfast logs GROUP`, fix the cause, and run `holdfast cleanup GROUP`',
  },
  NODE_BUSY: {
    cause:
      'the node has just been assigned many groups, and receives the remaining ones in batches',
    remedy: 'nothing to do; the next batch follows within a moment',
  },
  BOOT_GRACE: {
    cause:
      'the cluster or the group is new, so the leader waits for more nodes before it chooses an owner',
    remedy: 'nothing to do; this grace period is short and ends automatically',
  },
  DOES_NOT_HEAR_LEADER: {
    cause: "the leader receives the node's heartbeats, but the node does not receive the leader's",
    remedy: 'check cables, switches and firewalls between the two nodes for one-way packet loss',
  },
  PREFLIGHT_UNKNOWN: {
    cause: 'the node has not reported whether it can run the group',
    remedy: 'wait for its next check; read the log of that node if this continues',
  },
  PREFLIGHT_STALE: {
    cause: 'the node has not checked recently that it can run the group',
    remedy: 'check the log of that node; a hung disk delays this preflight check',
  },
  NO_ELIGIBLE_NODE: {
    cause: 'no online node can run the group now',
    remedy:
      'read the reason for each node in `holdfast why GROUP`; the leader retries automatically',
  },
  NODE_DEAD: {
    cause: 'the node is unreachable on every interconnect (heartbeat network)',
    remedy:
      'check the power, the daemon and the interconnects of the node; only if its system is lost, ' +
      'run `holdfast invite --replace NODE`, which shuts the old installation out for good',
  },
  NODE_STANDBY: {
    cause: 'the node is in standby and runs no groups',
    remedy: 'set it online when it may run groups again',
  },
  GROUP_STANDBY: {
    cause:
      'the group is stopped on purpose, by `holdfast stop` or together with its volume or cluster',
    remedy: 'run `holdfast start GROUP`, or `holdfast online --cluster` for the whole cluster',
  },
  OWNER_HEARD_BY_OTHERS: {
    cause:
      "the leader cannot reach the owner, but another node can, so the owner's lease may still be valid",
    remedy: 'nothing to do; the leader reassigns the group once the lease has expired',
  },
  OWNER_NOT_RUNNING: {
    cause: 'the owner is alive, but does not report that it runs the group',
    remedy: 'nothing to do; the leader reassigns the group if this continues',
  },
  OWNER_WITHOUT_LEASE: {
    cause:
      'the owner is up, but cannot renew its lease: its guardian or packet filter fails, or it cannot hear the leader',
    remedy:
      "check the owner's log; if this persists and another node is eligible, the group fails over",
  },
  OWNER_STALLED: {
    cause:
      'the owner is waiting for its storage, gateway, link or network, and no other node is known to do better',
    remedy:
      'check what the owner is waiting for; the group resumes automatically when that is back',
  },
  OWNER_STOPPING: {
    cause: 'the owner was asked to stop the group and has not finished yet',
    remedy: 'wait; check the resources of the group on that node if it takes long',
  },
  OWNER_MAY_RETURN: {
    cause:
      'the cluster has just regained quorum, and the owner may still hold the group with its processes frozen',
    remedy:
      'nothing to do; if the owner does not return within a few seconds, the group fails over',
  },
  OWNER_SUSPECT: {
    cause: 'the owner has missed heartbeats, but not yet for long enough to trigger a failover',
    remedy: 'nothing to do; the leader decides within the detection time',
  },
} as const satisfies ProblemTable;
