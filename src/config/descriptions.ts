/** The meaning of each key outside of a resource's parameters, for editors. `parent.key` wins over `key`. */
export const DESCRIPTIONS: Readonly<Record<string, string>> = {
  cluster: 'Name of the cluster. It never changes.',
  node: 'The name of this node, unless --node is given.',
  'data-directory':
    'The directory with the Raft log and the private key of this node. Never share or copy it.',
  socket: 'The Unix socket through which the command line reaches the daemon.',
  timeouts:
    'How long the cluster waits for an unresponsive machine, and for an unresponsive daemon.',
  log: 'Logging settings of the daemon.',
  watchdog:
    'A hardware watchdog, which resets the machine if a group cannot be stopped in time (self-fencing).',
  operators: 'The Unix groups that may use the daemon.',
  metrics:
    'The address on which this node serves /metrics for Prometheus. Default: no port is opened.',
  notifications:
    'Where to send notifications about failovers, and about the alerts of `holdfast status`.',
  interconnects:
    'The names of the heartbeat networks. One is enough; two keep a network fault from causing a failover.',
  members: 'The nodes of the cluster. Use an odd number of nodes, or two with a witness.',
  witness: 'The third voter for two servers: disk:IDENTITY, or HOST:PORT/KEY of a network witness.',
  groups: 'Failover groups. The history keeps their definitions, so write no passwords here.',
  '.volumes':
    'Cluster file systems that several nodes mount and write at the same time (experimental).',
  'volumes.disk': 'The shared disk. The volume uses all of it.',
  'cluster-filesystem': 'The file system on the disk. `holdfast disk format --type gfs2` makes it.',
  'cluster-filesystem.type': 'The file system: only gfs2.',
  'cluster-filesystem.directory': 'The mount point on each node.',
  'cluster-filesystem.options': 'Mount options, such as noatime.',
  interconnect: 'The network for the lock traffic. All volumes must use the same one.',
  'volumes.encrypt':
    'Whether the lock traffic is encrypted. It is in clear text only if all volumes say `false`.',
  'volumes.nodes': 'The nodes that mount the volume. Default: all.',
  'on-expulsion':
    'Whether an expelled node waits for the unmount, or resets itself. Linux 6.11 to 6.17 always need a reset.',
  invited: 'Written by `holdfast join`: the members in this file only say where to connect.',
  delete: 'For `holdfast apply`: the groups and volumes to delete.',
  '.addresses': 'For `holdfast apply`: new addresses of members, by node and interconnect.',
  capacity: 'For `holdfast apply`: the capacity of each node, such as {node1: {memory: 8}}.',
  'per-node': 'One value for each node, by the name of the node.',
  detection:
    'How long a machine may fail to answer pings before it is declared dead. Default: 100ms.',
  lease: 'How long a node keeps serving if it cannot renew its lease. Default: 6s.',
  'log.level': 'The lowest level that the daemon logs.',
  'log.file': 'The daemon logs to this file instead of stderr.',
  'log.trace': 'The directory of the trace for `holdfast debug replay`, or off.',
  'watchdog.device': 'The watchdog device. No other program may use it.',
  'watchdog.timeout': 'The machine is reset if the watchdog is not fed for this long.',
  'admin-group':
    'Members of this Unix group may change everything, which makes them root on every node.',
  'read-only-group':
    'Members of this Unix group may read the status, but not the values of parameters.',
  webhook: 'Each notification is posted to this URL as JSON.',
  'token-file': 'The file with the bearer token of the webhook, mode 0600.',
  'notifications.command': 'This program gets each notification as JSON on standard input.',
  syslog: 'Sends each notification to syslog or the journal.',
  least: 'The lowest severity that is sent to this receiver.',
  name: 'Commands, messages and other keys refer to this name.',
  number: 'Identifies the node in reservation keys. Never reuse it.',
  'peer-id': 'The public key of the node.',
  addresses: 'Where the node listens on each interconnect.',
  revision: 'From `holdfast show`: `apply` refuses the file if this definition has changed since.',
  revisions:
    'From `holdfast show`: what the cluster had. `apply` deletes nothing that was created or changed since.',
  preferred: 'The nodes that should run the group, first choice first.',
  resources: 'The disks, addresses and programs that move together.',
  restarts: 'How often to restart locally before failing over. Default: 2 within 1min of serving.',
  failovers:
    'The group stays stopped after this many failures. Default: it backs off after each node has tried.',
  count: 'The number of failures that is allowed in the time `within`.',
  within: 'The time after which a failure is forgotten.',
  'wait-for-lease':
    'The next owner always waits until the lease of an unreachable owner has expired.',
  failback:
    'When the group returns to a more preferred node, once that has been stable for a minute. Default: never.',
  with: 'Colocation: the group runs only on the node that runs these groups.',
  only: 'The group may run only on these nodes.',
  'disk-timeout':
    'The group moves if its disk hangs on the owner for this long, but works on another node. Default: 30s.',
  never: 'The group does not run on these nodes.',
  apart: 'Anti-colocation: the group never shares a node with these groups.',
  after: 'Ordering: the group starts after these groups, and stops before them.',
  uses: 'How much of the capacity of a node the group needs, such as {memory: 4}.',
  priority:
    'Groups with a higher priority are placed first when capacity is short. Only a read replica stops for them.',
  budgets: 'Time limits for each phase and the total. `holdfast group drill` checks them.',
  'resources.type': 'The kind of resource. It decides which parameters exist.',
  'resources.name': 'Commands, messages and other keys refer to this name. Default: the type.',
  needs: 'The earlier resources that must start first. Default: all on which it can depend.',
  'start-timeout': 'A start fails after this time without progress.',
  'stop-timeout': 'A stop fails after this time.',
  'monitor-interval': 'The time between two health checks.',
  'monitor-timeout': 'A health check fails after this time.',
  critical:
    'With false, a failure is retried and never moves or stops the rest. Such a resource may run twice. Default: true.',
  files:
    'Local files and directories that must be the same on all nodes. With ! before its path, a file may differ.',
  'failure-threshold':
    'How many health checks must fail in a row before the resource counts as failed. Default: 3.',
};
