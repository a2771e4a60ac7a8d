/** The problem codes about the command line. */
import type { ProblemTable } from './table.ts';

export const CLI = {
  FILE_UNWRITABLE: {
    cause: 'the command cannot write its output file',
    remedy: 'choose another path, or correct the permissions',
  },
  OUTPUT_LOST: {
    cause: 'the command cannot write to stdout, so its output is missing or incomplete',
    remedy:
      'free some space, or write elsewhere; a change that the command has made stays in effect',
  },
  USAGE: {
    cause: 'the command line is invalid',
    remedy: 'see `holdfast --help`',
  },
  DAEMON_UNREACHABLE: {
    cause: 'no daemon answers on the operator socket',
    remedy: 'check that the daemon is running on this node, and that --socket points to its socket',
  },
  BAD_ANSWER: {
    cause: 'the response on the socket did not come from a daemon of this version',
    remedy: 'check --socket, and that command and daemon have the same version',
  },
  NOT_SET_UP: {
    cause: 'this machine belongs to no cluster yet',
    remedy: 'run `init` as root on the first machine, and `join` on the others',
  },
  NAME_INVALID: {
    cause: 'this is not a valid name for a cluster, a node or an interconnect',
    remedy: 'choose a name such as shop, node1 or lan-a',
  },
  BACKUP_UNWRITABLE: {
    cause: 'the backup could not be written',
    remedy: 'name a new file or an older backup, in a directory that you may write to',
  },
  REPORT_NOT_WRITTEN: {
    cause: 'the archive cannot be written; the command never overwrites a file',
    remedy: 'name a new file, and make sure that its directory and TMPDIR each have 100 MiB free',
  },
  BACKUP_UNREADABLE: {
    cause: 'the file is missing or damaged, or is not a backup that this release reads',
    remedy:
      'use an unchanged file from `holdfast cluster backup`, and the same release or a newer one',
  },
  RESTORE_NOT_FORCED: {
    cause: 'a restore abandons all old nodes, so it needs confirmation',
    remedy:
      'make sure that no old node can come back, because that would cause split-brain; ' +
      'then repeat the command with `--force`',
  },
  RESTORE_NODE_RUNS: {
    cause: 'something responds at the address of an old node, so the old cluster may still exist',
    remedy:
      'power that node off permanently; or run `holdfast cluster recover` on it instead of the restore, ' +
      'which causes split-brain if other old nodes still run',
  },
  RECOVER_NOT_FORCED: {
    cause: 'recovery discards changes that only the lost members had, so it needs confirmation',
    remedy:
      'check the statements above; repeat the command with `--force` if all are true. ' +
      'A lost member that still runs would cause split-brain',
  },
  CONVERSION_NODE_RUNS: {
    cause: 'something responds at the address of a node that must be stopped for the conversion',
    remedy: 'stop the daemon of that node, and repeat the command',
  },
  CONVERSION_NOT_NEEDED: {
    cause: 'the data directory is converted already, or holds no log that needs a conversion',
    remedy: 'nothing was changed; if it is the right data directory, start the daemon',
  },
  DEMO_FAILED: {
    cause: '`holdfast demo` cannot start its cluster',
    remedy:
      'correct what the message names; the variable TMPDIR chooses another directory for the files of the demo',
  },
  RECOVER_NO_DATA: {
    cause: 'the data directory holds no log of this node, so there is nothing to recover from',
    remedy: 'name the data directory of a member that survived',
  },
} as const satisfies ProblemTable;
