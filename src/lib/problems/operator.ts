/** The problem codes about the operator socket and notifications. */
import type { ProblemTable } from './table.ts';

export const OPERATOR = {
  NOT_PERMITTED: {
    cause: 'your user has read-only access, or is in no group that `operators:` names',
    remedy: 'ask an admin, or join the admin group and log in again; admins are root on every node',
  },
  OPERATOR_GROUP_UNKNOWN: {
    cause: '`operators:` names a user group that does not exist on this machine',
    remedy: 'create it with `groupadd --system NAME`, or correct the name',
  },
  PEER_UNKNOWN: {
    cause: 'the kernel did not identify the user of this connection',
    remedy: 'repeat the command; before Linux 4.13 (SO_PEERGROUPS) only root may make changes',
  },
  NOTIFICATION_FAILED: {
    cause: 'the daemon could not deliver a notification',
    remedy:
      'repair the receiver, or correct `notifications:` and restart the daemon; then run `holdfast doctor --notify`',
  },
  NOTIFICATION_REFUSED: {
    cause: 'the receiver rejected a notification permanently',
    remedy: 'correct the address or the token in `notifications:`',
  },
  NOTIFICATION_GIVEN_UP: {
    cause:
      'notifications were dropped, because too many are queued for a receiver that does not respond',
    remedy: 'bring the receiver back; `holdfast history` shows the events that it missed',
  },
  SECRET_FILE_EXPOSED: {
    cause: 'another user owns or can read a file that holds a secret',
    remedy: 'chown it to root or to the user of the daemon, and `chmod 0600` it',
  },
  SECRET_FILE_UNREADABLE: {
    cause: 'a file that should hold a secret is missing, unreadable or malformed',
    remedy: 'write it again on this node with mode 0600; `detail` says what is wrong',
  },
  NO_TIMELINE: {
    cause: 'no failover of this group is recorded',
    remedy: 'see `holdfast history --outages`',
  },
  UNKNOWN_SUBJECT: {
    cause: 'no group, volume or member has this name',
    remedy: 'list the names with `holdfast status`',
  },
  BAD_REQUEST: {
    cause: 'the request is invalid',
    remedy: 'compare the request with the API description at /v1/openapi.json; nothing was done',
  },
  UNKNOWN_ROUTE: {
    cause: 'the API has no such path',
    remedy: 'see /v1/openapi.json for the list of paths',
  },
  METHOD_NOT_ALLOWED: {
    cause: 'this path does not accept this method',
    remedy: 'use the method that /v1/openapi.json names; nothing was done',
  },
  BODY_TOO_LARGE: {
    cause: 'the request, or one group in it, is too large',
    remedy: 'apply fewer groups at once, or split the group that is too large; nothing was done',
  },
  UNSUPPORTED_MEDIA_TYPE: {
    cause: 'the body of the request is not marked as JSON',
    remedy: 'send it with `content-type: application/json`; nothing was done',
  },
  REQUEST_TIMED_OUT: {
    cause: 'the daemon did not answer in time',
    remedy: 'check `holdfast status`: the command may still take effect',
  },
  WAIT_TIMED_OUT: {
    cause: 'the cluster has accepted the command, but has not finished it yet',
    remedy: 'follow it with `holdfast watch --status`; next time, give a longer --timeout',
  },
  COMMAND_OVERTAKEN: {
    cause: 'the cluster accepted the command, but a later command has undone it',
    remedy: '`holdfast history` shows who gave the later command; repeat yours if it still applies',
  },
  NOT_CONFIRMED: {
    cause: 'the command needs your confirmation, so it has changed nothing',
    remedy: 'answer `yes` on a terminal, or repeat the command with --yes',
  },
  NODE_STILL_RUNNING: {
    cause: 'the cluster can still reach this node, so its machine is not powered off',
    remedy: 'check the name; a node that is running needs no confirmation',
  },
  RESULT_NOT_REACHED: {
    cause:
      'the cluster has accepted the command, but a group or volume did not reach the requested state',
    remedy:
      'read `holdfast why NAME` and `holdfast logs GROUP`, and fix the cause; the command stays in force, ' +
      'unless the detail says that it is rolled back',
  },
  JOURNAL_UNREADABLE: {
    cause: "the daemon cannot read the output of a unit from systemd's journal",
    remedy: 'run `journalctl -u UNIT` on that node',
  },
  NODE_UNANSWERED: {
    cause: 'the node that has this information is down, unreachable or busy',
    remedy: 'check `holdfast status`, or run the command on that node',
  },
  TOO_MANY_CONNECTIONS: {
    cause: 'the daemon runs, but too many clients are connected to its socket',
    remedy: 'repeat the command in a moment; `ss -xp` names the programs that hold connections',
  },
  TOO_MANY_WATCHERS: {
    cause: 'too many clients are watching the events',
    remedy: 'close one of them and repeat the command',
  },
  SOCKET_IN_USE: {
    cause: 'another daemon answers on the operator socket',
    remedy: 'stop that daemon, or give this one a `socket:` of its own',
  },
  NOT_A_SOCKET: {
    cause: 'the path of the operator socket exists and is not a socket',
    remedy: 'check that file; move it away, or configure another `socket:`',
  },
  SOCKET_UNUSABLE: {
    cause: 'the operator socket cannot be created',
    remedy: 'check that its directory exists and is writable, and that the path is short enough',
  },
} as const satisfies ProblemTable;
