/** The problem codes about the daemon's own files and faults. */
import type { ProblemTable } from './table.ts';

export const DAEMON = {
  DATA_DIRECTORY_LOCKED: {
    cause: 'another process uses the data directory',
    remedy: 'stop the other daemon; give each node a data directory of its own',
  },
  DATA_DIRECTORY_UNUSABLE: {
    cause: 'the data directory cannot be created, read or written',
    remedy: 'check the path, its permissions and the free space on its disk',
  },
  DATA_DIRECTORY_USED: {
    cause: 'the data directory already contains the log of another node or an earlier installation',
    remedy:
      'use an empty directory, because a joining node starts with a new key and no log; ' +
      'to bring a member back on the same machine, run `holdfast invite --replace NAME` on a member, ' +
      'and `holdfast join --replace NAME` here',
  },
  DATABASE_CORRUPT: {
    cause:
      'the stored Raft log, term or vote is corrupt, so this node cannot safely rejoin the cluster',
    remedy:
      'run `holdfast invite --replace NAME` on a member, and `holdfast join --replace NAME` here',
  },
  DATA_OF_ANOTHER_CLUSTER: {
    cause: 'the data directory belongs to another cluster',
    remedy: 'correct the cluster id or the data directory in the configuration',
  },
  DATA_OF_ANOTHER_NODE: {
    cause: 'the data directory belongs to another node of the cluster',
    remedy: 'correct the node name or the data directory; never copy the data of a member',
  },
  RELEASE_TOO_OLD: {
    cause: 'a member is too old, because this release runs only beside the previous one',
    remedy: 'stop the daemons of all such members, upgrade them, and start them again',
  },
  DATA_FORMAT_UNKNOWN: {
    cause: 'a newer release wrote the data, in a format that this release cannot read',
    remedy: 'start that release or a newer one; a downgrade is not possible',
  },
  DATA_NEEDS_CONVERSION: {
    cause: 'the data have an early format, which needs a conversion; they are unchanged',
    remedy:
      'stop the daemons of all nodes, and follow the steps of `holdfast cluster recover --show`',
  },
  DATA_OUTDATED: {
    cause:
      'the node has lost writes: its disk was rolled back to a snapshot, or a clone of it has run elsewhere',
    remedy:
      'stop its daemon, run `holdfast invite --replace NAME` on a member, ' +
      'and `holdfast join --replace NAME` on the node; only if the majority is lost for good, ' +
      'run `holdfast cluster recover`, which discards the decisions that this node lacks',
  },
  DUPLICATE_NODE: {
    cause:
      "two daemons use the same member's identity key, as after cloning a VM; the second one is rejected",
    remedy: 'stop the clone and delete its data directory; add a new machine with `holdfast join`',
  },
  COMMAND_TOO_LARGE: {
    cause: 'the command exceeds the limit of 1 MiB for a log entry',
    remedy: 'make the definition of the group smaller, and keep long texts in files on the nodes',
  },
  DATA_DISK_FILLING: {
    cause: 'the file system of the data directory is 80 % full; the node still works normally',
    remedy: 'free some space, or give the data directory a file system of its own',
  },
  DATA_DISK_LOW: {
    cause:
      'the file system of the data directory is almost full: 95 % is used, or only the reserve is left',
    remedy:
      'free 10 % of it, and at least 64 MiB; if the disk fills up, this node stops voting and leading',
  },
  DATA_DISK_FULL: {
    cause: 'the data directory is full: this node still serves, but does not vote or lead',
    remedy:
      'free at least 64 MiB, and the node recovers automatically; do not restart its daemon before that',
  },
  LOG_WRITE_FAILED: {
    cause: 'a write to the log failed, so the log accepts no further writes',
    remedy: 'check whether the data disk is read-only or broken, then restart the daemon',
  },
  NODE_FILES_EXPOSED: {
    cause:
      "another user can change the node's configuration, data or socket, and so become root on every node",
    remedy:
      'run `chown root` and `chmod go-w` on the path that the message names, or use another path',
  },
  LOG_UNWRITABLE: {
    cause: 'the file for the log or the trace cannot be written',
    remedy: 'check the path, its permissions and the free space on its disk',
  },
  TRACE_UNREADABLE: {
    cause: 'the trace file cannot be read',
    remedy: 'name the `trace` folder of a data directory, and use the release that wrote it',
  },
  INTERNAL: {
    cause: 'the program reached a state that should be impossible',
    remedy: 'keep the log and report the problem',
  },
} as const satisfies ProblemTable;
