/** The problem codes about replicated databases. They share most codes with mirrors. */
import type { ProblemTable } from './table.ts';

export const REPLICA = {
  REPLICA_WRONG_DIRECTORY: {
    cause:
      'the directory is not the leg that the cluster knows, so it neither serves nor gets a copy',
    remedy:
      'check that its disk is mounted; for a new disk, run `holdfast mirror replace GROUP NODE`',
  },
  REPLICA_DIRECTORY_HAS_DATA: {
    cause: 'a copy would overwrite files that are not from this database, so nothing was changed',
    remedy: 'check the path; if the files are not needed, stop their server and remove them',
  },
  REPLICA_SERVER_RUNS: {
    cause: 'a server that Holdfast has not started runs on the data, so nothing was changed',
    remedy: 'stop it, keep systemd or Patroni from starting it again, and repeat the command',
  },
  REPLICA_STEP_FAILED: {
    cause: 'PostgreSQL has refused a step of the replication, which Holdfast repeats',
    remedy:
      "read `holdfast logs GROUP --node NODE` for both nodes; open the database's port between them",
  },
  REPLICA_UNSUPPORTED: {
    cause: 'the version or the settings of this PostgreSQL allow no standby',
    remedy: 'change what the message names, and restart the database with `holdfast restart`',
  },
  REPLICA_NO_PRIMARY: {
    cause: 'a copy needs a running primary, so the other leg stays behind',
    remedy: 'let the group run on the node with the current leg; the copy then begins by itself',
  },
  REPLICA_LAGS: {
    cause: 'clients would have to wait until the standby has replayed its WAL, so the group stays',
    remedy:
      "check the standby's load, or slow down bulk writes; `holdfast standby` of the owner moves the group anyway",
  },
  PRIMARY_CRASHED: {
    cause: 'the database has crashed, and its standby serves sooner than a crash recovery would',
    remedy: 'find the cause in `holdfast logs GROUP --node NODE`, with the node where it crashed',
  },
} as const satisfies ProblemTable;
