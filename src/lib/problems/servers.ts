/** The problem codes about the servers that Holdfast sets up itself. */
import type { ProblemTable } from './table.ts';

export const SERVERS = {
  SERVICE_DATA_MISSING: {
    cause: "the service's data is missing, and Holdfast initializes a data directory only once",
    remedy:
      'bring the data back and run `holdfast cleanup GROUP`; for a backup, ' +
      'see docs/configure/service-data.md. `holdfast data accept GROUP --empty` starts over, ' +
      'and clients then find none of their data',
    lasts: true,
  },
  SERVICE_DATA_DIFFERENT: {
    cause: 'the directory contains a different data set from the one that the service last ran on',
    remedy:
      'check the disk and `directory`; only after a restore or an upgrade, run `holdfast data accept GROUP`. ' +
      'Clients then miss every write that these data lack',
    lasts: true,
  },
  SERVICE_DATA_UNSUITABLE: {
    cause: 'the service cannot safely use the data in its directory',
    remedy: 'convert the data as the message describes, and run `holdfast cleanup GROUP`',
    lasts: true,
  },
  SERVICE_DATA_LOCAL: {
    cause: "some of the service's data is on a local disk and would not move with the group",
    remedy:
      'move the data to a file system of the group, correct the setting or link, and run `holdfast cleanup GROUP`',
    lasts: true,
  },
  SERVICE_REPLACES_DATA: {
    cause: 'a setting makes the service discard its latest writes at a start, so no node starts it',
    remedy:
      'remove the setting, and run `holdfast cleanup GROUP` if the group is down; see docs/configure/service-data.md',
    lasts: true,
  },
  SERVICE_WITHOUT_LOGIN: {
    cause:
      'the service admits clients without a login, and only Holdfast makes it listen on the floating address',
    remedy:
      "require a login, or name that address in the service's own settings; see docs/configure/service-data.md",
    lasts: true,
  },
  SERVICE_LOCKED_OUT: {
    cause: 'the service runs, but its settings admit no client from another machine',
    remedy: 'change the setting that the message names; see docs/configure/service-data.md',
  },
  SERVICE_NEEDS_SYNC: {
    cause: "the service's settings accept uploads, which a power loss could undo on this mount",
    remedy:
      'add `sync` to the `options` of the file system, and apply that, which restarts the group; ' +
      'or move a running group',
    lasts: true,
  },
  SERVICE_PORT_DIFFERS: {
    cause: "the service's own settings name another port than its resource",
    remedy:
      'give the resource the `port` that the clients use, and change or remove the other setting',
    lasts: true,
  },
  SERVICE_RESTART_PENDING: {
    cause: "the service's settings have changed, and the running server still uses the old ones",
    remedy:
      'run `holdfast reload GROUP RESOURCE` or `holdfast restart GROUP RESOURCE`; a failover applies them too',
  },
  RESTART_UNSAFE: {
    cause:
      'the group still runs, but would stay down or lose data after a stop, so it does not move',
    remedy:
      'correct your edit if the detail names a mistake in it, or fix what `holdfast why GROUP` names; ' +
      '`holdfast stop GROUP` stops the group anyway, and it may then stay down or lose data',
  },
  SERVICE_RUNNING: {
    cause: 'the service is running, and its data can be replaced only while it is stopped',
    remedy:
      'check its `directory`; to replace the data, first run ' +
      '`holdfast maintenance --group GROUP --up-to FILESYSTEM`, or `holdfast stop GROUP` if they are replicated',
  },
  SERVICE_SETUP_FAILED: {
    cause: 'a step that sets up or checks the service has failed',
    remedy: 'read the message, and check the settings of the service and the owners of its files',
  },
  SERVICE_VERSION_UNFIT: {
    cause: "this node lacks the program or the version that the service's data requires",
    remedy:
      'install that version; to upgrade the data, take a backup, ' +
      'and follow docs/configure/postgresql.md, mysql.md or redis.md',
  },
  SERVICE_COLLATION_DIFFERS: {
    cause:
      "this node sorts text by other rules than the database's indexes, so queries would miss rows",
    remedy:
      'use a node with the same glibc and ICU; or stop the clients, ' +
      'run `holdfast data accept GROUP --collation NODE`, move the group there and REINDEX. Until then, ' +
      'queries miss rows; see docs/configure/postgresql.md',
    lasts: true,
  },
  SERVICE_NEED_MISSING: {
    cause: 'this node lacks a locale, a library, a file or a directory that the service uses',
    remedy:
      'install or create it on this node as on the owner; until then, only a failover brings the group here',
  },
  SERVICE_NEED_MISSING_TOO: {
    cause:
      "like the owner, this node lacks a locale or a library that a part of the service's data uses",
    remedy: 'install it on every node',
  },
  SERVICE_REPLICA_BEHIND: {
    cause:
      'a read replica answers with outdated data, because its stream is broken or its replay lags',
    remedy:
      'fix the cause that the message names, and the replica catches up by itself; see docs/configure/postgresql.md',
  },
  SERVICE_REPLICA_PROMOTED: {
    cause:
      'a server with `role: read-replica` has left its recovery, and no longer follows its primary',
    remedy:
      'if that was meant, remove `role`; otherwise save its new rows and copy it again; ' +
      'see docs/configure/postgresql.md',
  },
  SERVICE_SHADOWED: {
    cause:
      "another server answers the clients on the owner that use the service's usual socket or localhost",
    remedy:
      "stop and disable the other server, or change the service's socket and addresses; see docs/configure/recipes.md",
  },
  SERVICE_ACCOUNT_UNFIT: {
    cause:
      'an account that owns files of the service is missing on this node, or has a different uid or gid',
    remedy:
      'give the account the same uid and gid on all nodes (`usermod -u`, `groupmod -g`); ' +
      'see docs/configure/service-data.md',
  },
  RECOVERY_FAILED: {
    cause: 'the recovery command of an application failed, so the application does not start',
    remedy:
      'read its output with `holdfast logs GROUP`; to reach its files, ' +
      'run `holdfast maintenance --group GROUP --up-to FILESYSTEM`',
  },
} as const satisfies ProblemTable;
