/** The problem codes about applications, units, containers and agents. */
import type { ProblemTable } from './table.ts';

export const PROGRAMS = {
  APPLICATION_DEGRADED: {
    cause: 'an application responds, but is degraded or rejects its health probe',
    remedy: "check the probe's output in the message; the group keeps running",
  },
  ENVIRONMENT_FILE_INVALID: {
    cause: "a line of this node's `environment-file` cannot be read",
    remedy:
      'correct that line on the node; write NAME=VALUE, with single quotes around an unusual value; ' +
      '`iconv -f LATIN1 -t UTF-8 FILE` converts Latin-1',
  },
  FILES_DIFFER: {
    cause: "a local file of the group is not the same as on the group's owner",
    remedy:
      "copy the right file to the other node; if it is meant to differ, add '!/PATH' to the resource's `files`",
  },
  FILES_NEWER: {
    cause: "a package on this node has a newer unit, agent or other file than the group's owner",
    remedy:
      'upgrade the other nodes too; a planned move comes here once no standby has the older file',
  },
  FILES_TOO_MANY: {
    cause: "the group's `files` have more than 1000 entries or 16 levels, so some are not compared",
    remedy: "name only the settings, or leave a directory out with '!/PATH'",
  },
  PROBE_UNPROVEN: {
    cause: 'a new probe has never succeeded; it restarts nothing, and a start uses the old probe',
    remedy: 'correct `readiness` or `monitor`, or run `holdfast apply --rollback GROUP`',
  },
  PROBE_CANNOT_RUN: {
    cause:
      'the probe of an application cannot run, so a hang of the application would go unnoticed',
    remedy: "check the probe's program and user, and the node's limits; the group keeps running",
  },
  APPLICATION_EXITED: {
    cause: "the application's process exited unexpectedly",
    remedy: 'read the log file of the application; the message names it',
  },
  APPLICATION_STOPPED: {
    cause: 'a service was shut down or restarted with its own tools, such as `pg_ctl`',
    remedy: 'Holdfast starts it again on the same node; to keep it down, stop its group',
  },
  APPLICATION_STARTING: {
    cause: "the application's probe reports that it is still starting or busy (exit status 75)",
    remedy: 'wait; Holdfast does not restart the application as long as it makes progress',
  },
  START_TIMED_OUT: {
    cause: 'an application was not ready and showed no progress within its `start-timeout`',
    remedy:
      'read its output; if it is only slow, raise `start-timeout` or set `progress`; later attempts get more time',
  },
  START_TIMEOUT_SHORT: {
    cause: 'the application started only because Holdfast gave it more than its `start-timeout`',
    remedy:
      'raise `start-timeout` to the value that `holdfast status` suggests, or the next failover will be slow again',
  },
  APPLICATION_NOT_ANSWERING: {
    cause: "the application's process is running, but its readiness probe fails",
    remedy:
      'find out what the application is waiting for; if it is healthy but slow, raise its timeout',
  },
  EXPORT_REFUSED: {
    cause: 'the NFS server of this node refused to export or unexport a directory',
    remedy: 'read the output of exportfs in the message',
  },
  NFS_SERVER_DOWN: {
    cause: 'the NFS server is not running on this node, so nothing can be exported here',
    remedy: 'add an `nfs-server` resource to the group, or enable nfs-server.service on every node',
  },
  NFS_SERVER_FAILED: {
    cause: 'the NFS server of a group cannot start or stop on this node',
    remedy: 'install nfs-kernel-server, start rpcbind, and read the reason in the message',
  },
  NFS_SERVER_IN_USE: {
    cause:
      'a service, an NFSv3 mount or another group uses the NFS server or lock manager of this node',
    remedy:
      'run `systemctl mask --now nfs-server nfs-mountd nfsdcld rpc-statd`; ' +
      'on nodes, mount with NFSv4 or `nolock`; keep NFS groups `apart`',
  },
  OCF_FAILED: {
    cause: 'an OCF agent reported a failure (status 1, 9 or a non-standard status)',
    remedy: "see the agent's error message and the log file of the resource",
  },
  OCF_ARGUMENTS: {
    cause: 'an OCF agent cannot use its parameters on this node (status 2)',
    remedy: "see the agent's error message; the same parameters may be valid on another node",
  },
  OCF_UNIMPLEMENTED: {
    cause: 'an OCF agent does not implement a required action (status 3)',
    remedy: 'see its meta-data; another agent, or a newer version of it, may offer the action',
    lasts: true,
  },
  OCF_PERMISSION: {
    cause: 'an OCF agent lacks permissions on this node (status 4)',
    remedy: 'run the daemon as root, or correct the permissions that the message names',
  },
  OCF_NOT_INSTALLED: {
    cause: 'an OCF agent needs a program or a file that this node lacks (status 5)',
    remedy: 'install what the message names on every node that may own the group',
  },
  OCF_NOT_CONFIGURED: {
    cause: 'an OCF agent cannot be used with its parameters on any node (status 6)',
    remedy: "correct the definition; the agent's error message says what is wrong",
  },
  OCF_DEGRADED: {
    cause: 'an OCF agent reports that its resource is running, but degraded (status 190 or 191)',
    remedy: "see the agent's error message; the group keeps running",
  },
  OCF_AGENT_MISSING: {
    cause: 'this node has no executable OCF agent of this name',
    remedy: 'install the resource-agents package, or put the agent into /etc/holdfast/agents',
  },
  OCF_META_DATA_GARBLED: {
    cause: 'the meta-data of an OCF agent does not follow the standard',
    remedy: 'run the agent with the argument meta-data, and compare with the OCF standard',
  },
  AGENT_NOT_TRUSTED: {
    cause: 'the agent would run as root, but other users can write to it or to its directory',
    remedy:
      'make root the owner of the agent and of its directory, and remove write access for other users',
    lasts: true,
  },
  PID_FILE_INVALID: {
    cause: "the application's PID file does not contain the PID of one of its processes",
    remedy:
      'correct `pid-file`, or remove that key so that Holdfast tracks the application by its cgroup',
  },
  STEP_FAILED: {
    cause: 'the start or stop command of a `steps` resource failed',
    remedy: 'read its output in the log file of the resource',
  },
  CONTAINER_ENGINE_DOWN: {
    cause: 'the container engine on this node is not responding',
    remedy:
      'start the engine; test it with `podman info`, `docker info` or `ctr version` as root on that node',
  },
  CONTAINER_DETACHED: {
    cause:
      "the container is running, but the engine's client has exited, for example in an engine restart",
    remedy:
      'wait: Holdfast gracefully restarts the container so that it can capture its output again',
  },
  CONTAINER_ESCAPED: {
    cause:
      'the engine ran a container outside its cgroup, so Holdfast could not stop it when the lease expires',
    remedy: 'use an engine that runs as root on this machine and uses cgroup v2',
  },
  CONTAINER_VOLUME_UNMAPPED: {
    cause: 'a container writes to a volume that does not move with its group',
    remedy:
      'map the path in `volumes`, or list it in `disposable`; if the container has run, copy its data first',
    lasts: true,
  },
  IMAGE_DIFFERS: {
    cause:
      'this node lacks the image that has had the data, and its own image of that name may be older',
    remedy:
      "wait for the pull, or copy the owner's image to this node; to use another image, change `image`",
  },
  IMAGE_TAG_MOVED: {
    cause: 'the container runs the image that has had the data, but its tag names another one here',
    remedy:
      'to use that image, put its digest or a new tag into `image`; otherwise, tag the running image again',
  },
  IMAGE_PULLING: {
    cause: 'the owner is still pulling the new image, and the old container runs on meanwhile',
    remedy: 'repeat the request; `holdfast apply` does so by itself',
  },
  IMAGE_MISSING: {
    cause: 'this node does not have the image of a container yet',
    remedy: "wait for the pull, or load the image by hand; the node's log says why a pull failed",
  },
  SYSTEMD_SILENT: {
    cause: 'systemd does not respond to a query about a unit',
    remedy:
      'run `systemctl status`; Holdfast does not restart a unit that is running and passes its probe',
  },
  UNIT_ENABLED: {
    cause: 'systemd would start the unit at boot, even on a node that does not own the group',
    remedy: 'disable the unit on every node (`systemctl disable`); the cluster starts it',
    lasts: true,
  },
  UNIT_FAILED: {
    cause: 'systemd reports that a unit failed',
    remedy: 'read the message, and `journalctl -u` with the name of the unit',
  },
  UNIT_NOT_FOUND: {
    cause: 'systemd does not know the unit, or cannot read its file',
    remedy: 'install the unit on every node that may own the group, or correct its name',
  },
  UNIT_STRAY: {
    cause: 'a unit of the group was started on a node that does not own the group',
    remedy:
      'wait until Holdfast has stopped the unit; during maintenance, run `systemctl stop` on that node',
  },
} as const satisfies ProblemTable;
