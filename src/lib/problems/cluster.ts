/** The problem codes about Raft and the replicated state. */
import type { ProblemTable } from './table.ts';

export const CLUSTER = {
  NOT_LEADER: {
    cause: 'this node is not the leader, so it cannot accept the command',
    remedy: 'repeat the command; the node forwards it as soon as there is a leader',
  },
  NO_QUORUM: {
    cause: 'this node cannot reach a majority of the voters',
    remedy:
      'bring back members or interconnects; only if most nodes are lost for good, ' +
      'run `holdfast cluster recover` on a survivor. That discards what only they knew, ' +
      'and causes split-brain if they still run',
  },
  TOO_MANY_UNCOMMITTED: {
    cause: 'the leader has too many uncommitted proposals',
    remedy: 'repeat the command in a moment; check the log disks if this continues',
  },
  STALE_EPOCH: {
    cause: 'the command names an old epoch of the group',
    remedy: 'read the status again, and repeat the command if you still want it',
  },
  UNKNOWN_GROUP: {
    cause: 'no failover group of this name is defined',
    remedy: 'list the groups with `holdfast groups`',
  },
  UNKNOWN_NODE: {
    cause: 'the cluster has no member of this name',
    remedy: 'list the members with `holdfast members`',
  },
  EPOCHS_EXHAUSTED: {
    cause: 'the ownership epoch has reached its last value, 2^32-1',
    remedy: 'create a new cluster with a new cluster id, and release the disks',
  },
  ALREADY_OWNER: {
    cause: 'the node already owns the group',
    remedy: 'nothing to do; name another node to move the group',
  },
  NODE_NOT_ALLOWED: {
    cause: 'the definition of the group does not allow this node',
    remedy: 'bring an allowed node back, or change `only:` and `never:` of the group',
  },
  NODE_NOT_ELIGIBLE: {
    cause: 'the node cannot take the group now',
    remedy: 'read the reason in `holdfast why GROUP`, fix it, and repeat the command',
  },
  CLUSTER_EXISTS: {
    cause: 'the cluster already exists',
    remedy: 'nothing to do; a node of another cluster needs its own data directory',
  },
  NO_CLUSTER: {
    cause: 'the cluster has not been created yet',
    remedy: 'wait until a majority of the members is running; the first leader creates the cluster',
  },
  MEMBER_EXISTS: {
    cause: 'another member already has this name, peer id or address',
    remedy:
      'give a new machine its own name and addresses; if it is that member, reinstalled or replaced, ' +
      'run `holdfast invite --replace NAME`, which shuts the old installation out for good',
  },
  NUMBER_USED: {
    cause: 'this member number was used before, and reservation keys contain the number',
    remedy: 'give the member a number that was never used in this cluster',
  },
  NAME_USED: {
    cause: 'a removed member had this name',
    remedy: 'choose another name, or take its place with `holdfast invite --replace NAME`',
  },
  MEMBER_IN_USE: {
    cause: 'the member owns a group, or there is no proof that it has stopped one',
    remedy: 'move its groups away, wait until they are served, and repeat the command',
  },
  MEMBER_NOT_LEAVING: {
    cause: 'the cluster removes only a member that was told to leave',
    remedy:
      'run `holdfast member remove NODE`; the cluster removes the node once it holds no group',
  },
  WOULD_LOSE_QUORUM: {
    cause: 'after this change, the reachable voters would not be a majority',
    remedy: 'bring members back first; with --force the cluster makes the change once it is safe',
  },
  CATCHING_UP: {
    cause: 'the member cannot vote until it has caught up with the replicated log',
    remedy:
      "wait; if this persists, check that member's interconnects and the disk of its data directory",
  },
  NODE_LEAVING: {
    cause: 'the node is leaving the cluster',
    remedy: 'nothing to do; `holdfast member promote NODE` cancels this while the node is a member',
  },
  REMOVED: {
    cause: 'this node was removed from the cluster, and the members reject its messages',
    remedy:
      'to come back, run `holdfast invite --replace NAME` on a member, and `holdfast join --replace NAME` here',
  },
  LAST_VOTER: {
    cause: 'the cluster would have no voter left',
    remedy: 'promote another member first',
  },
  INVITATION_REQUIRED: {
    cause: 'the cluster has formed, so a new member needs an invitation',
    remedy: 'run `holdfast invite` on a member, and join with its token',
  },
  INVITATION_UNKNOWN: {
    cause: 'the invitation was already used, was revoked or never existed',
    remedy:
      'run `holdfast invite` on a member for a new invitation; if that fails too, check the clocks',
  },
  INVITATION_EXISTS: {
    cause: 'an invitation for this key already exists',
    remedy: 'revoke it first, or use another key',
  },
  INVITATION_MISMATCH: {
    cause: 'the invitation is for another node name',
    remedy: 'join under that name, or make a new invitation',
  },
  TOO_MANY_INVITATIONS: {
    cause: 'the cluster has reached its limit of open invitations',
    remedy: 'revoke the invitations that you no longer need',
  },
  INVALID_DEFINITION: {
    cause: 'the definition contradicts itself or contains an invalid name',
    remedy: 'correct the fault in the message; `holdfast config check` finds such faults early',
  },
  REVISION_MISMATCH: {
    cause: 'the definition has changed since you read it',
    remedy:
      'read it again, and repeat your edit; or add the other change to your text, and write the new `revision` there',
  },
  GROUP_OWNED: {
    cause: 'a node owns the group, so its resources cannot be changed or deleted now',
    remedy: 'run `holdfast stop GROUP`, and then repeat the command',
  },
  EPOCH_UNFINISHED: {
    cause: 'there is no proof that a former owner has stopped, and its lease may still be valid',
    remedy: 'bring that node back so that it reports the stop, or set the group online once',
  },
  NOT_OWNER: {
    cause: 'the node does not own the group in this epoch',
    remedy: 'read the status again; the owner has changed',
  },
  WRONG_PHASE: {
    cause: 'the current phase of the group does not allow this command',
    remedy: 'wait until the group is running or stopped, and repeat the command',
  },
  EVIDENCE_REFUSED: {
    cause:
      'the secret does not match the teardown hash of this epoch, so it does not prove that the group stopped',
    remedy: 'look for a guardian of another cluster or of an older daemon; nothing was done',
  },
  IN_MAINTENANCE: {
    cause: 'the cluster, the group or the node is in maintenance, so the group stays on its node',
    remedy: 'set it online when the maintenance is done; failover is then enabled again',
  },
  CORRUPT_ENTRY: {
    cause: 'this version cannot read an entry of the log',
    remedy:
      'run the same version on all nodes; if they already do, run `holdfast invite --replace NAME` on a member, ' +
      'and `holdfast join --replace NAME` here',
  },
  CORRUPT_SNAPSHOT: {
    cause: 'this version cannot read the saved cluster state',
    remedy:
      'run the same version on all nodes; if they already do, run `holdfast invite --replace NAME` on a member, ' +
      'and `holdfast join --replace NAME` here',
  },
  FEATURE_LEVEL_LOW: {
    cause: 'a member may still run an older release that does not support this command or key',
    remedy:
      'upgrade every member; the leader raises the feature level once all of them run the new release',
  },
  UNKNOWN_RESOURCE: {
    cause: 'the group has no resource of this name',
    remedy: 'list the resources with `holdfast status`',
  },
  REBOOT_UNDER_WAY: {
    cause: 'the node is being rebooted, and takes no groups until the reboot has finished',
    remedy: 'wait for the reboot, or run `holdfast reboot NODE --cancel`',
  },
  REBOOT_FAILED: {
    cause: 'the node did not reboot',
    remedy:
      'run `holdfast standby NODE`, reboot the machine yourself, then run `holdfast online NODE`',
  },
} as const satisfies ProblemTable;
