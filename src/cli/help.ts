/** The longer help: details and examples below the options of a command, and the end of `holdfast --help`. */
import type { Command } from 'commander';
import { EXIT_TEXTS } from './exit-codes.ts';

export const EXIT_STATUSES = Object.entries(EXIT_TEXTS)
  .map(([code, meaning]) => `  ${code.padEnd(4)}${meaning}`)
  .join('\n');

export const ENVIRONMENT = `  HOLDFAST_SOCKET          the daemon's socket, if --socket is not given
  HOLDFAST_NODE            this node's name, for run, dashboard, cluster recover and config check
  HOLDFAST_DATA_DIRECTORY  overrides data-directory: in the file
  HOLDFAST_LOG_LEVEL       overrides log: level: in the file
  HOLDFAST_LOG_FORMAT      text or json, if --log-format is not given
  NO_COLOR                 disables colours`;

export const LONG_HELP: Readonly<Record<string, string>> = {
  run: `The daemon runs until it gets SIGTERM or SIGINT, and moves its groups to other nodes before it
exits. An option overrides the environment, and the environment overrides the file.

  holdfast run --config /etc/holdfast/holdfast.yaml --node node1

Environment:
${ENVIRONMENT}`,
  demo: `Starts three real daemons on loopback, with an emulated disk and floating IP. While clients write,
the owner crashes, the next owner hangs, and the group is moved. The command charts each takeover,
checks that no acknowledged write is lost, and removes everything. It needs no root, and does not
touch a real cluster on this machine. The exit status is 1 if a check fails.

  holdfast demo
  holdfast demo --keep`,
  init: `Writes the key and the configuration file of the first node. Give it one address on each
interconnect (a network between the nodes). One interconnect is enough. With two, a fault in one
network causes no failover. The default port is 7400. On a terminal, the command asks for missing
values. Add nodes with --invite, or later with \`holdfast invite\`.

  holdfast init --cluster shop --node node1 --start --invite node2 node3 \\
    --address lan-a=10.1.0.1:7400 --address lan-b=10.2.0.1:7400`,
  'config check': `Prints each error with its line, column, cause and remedy. The command reads only the file, so it
needs no daemon. The exit status is 5 if the file has an error, and 0 if it has only warnings.`,
  status: `Without --current, this node answers immediately from its own copy of the cluster state. The output
begins with STALE if the node has no quorum. If a group is not served, run \`holdfast why GROUP\`.
With a group, the command leaves out the other groups and their alerts.

--check is for Nagios, Icinga and Zabbix. It has its own exit statuses: 0 without alerts, 1 for a
warning, 2 for a critical alert, and 3 if the state is unknown, as when no daemon answers.

  holdfast status ledger
  holdfast status --check`,
  why: `Prints the answer first, then what you can do, then the evidence in chronological order. A number
such as #1036 refers to an entry of \`holdfast history\`, and "now" marks what this node observes.

  holdfast why ledger
  holdfast why node2
  holdfast why witness
  holdfast why timeouts`,
  start: `Starts a group that \`holdfast stop\` has stopped, or ends its maintenance. If the group is down
because it has failed, the command clears its failures and tries again.
The command waits until the group is served, and prints the cause if the start fails.

  holdfast start ledger`,
  stop: `Stops all resources of the group: the application, the addresses and the mounts. No node starts the
group again, not even after a reboot, until you run \`holdfast start\`.
The command waits until the group has stopped.

  holdfast stop ledger --because 'fsck'`,
  restart: `Stops the group gracefully and starts it again, on the same node if possible. Clients are
interrupted meanwhile. The command waits until the group is served again.

With a resource, only that resource and those that depend on it restart. The group keeps its node.

The cluster carries the restart out by itself. The group also comes back if you press Ctrl-C, or if
a node fails in the middle. The command refuses if Holdfast knows that the service would not start
again, for example because of a syntax error in its configuration.

  holdfast restart ledger
  holdfast restart ledger exporter`,
  reload: `Makes a running resource read its configuration again, without a restart. This works for postgresql,
nginx, samba, a systemd unit, an OCF agent with the action reload, and an application that has the
key \`reload\`. After a signal, only the program's own log shows whether it accepts the configuration.


  holdfast reload db postgresql`,
  delete: `Stops the group gracefully, and removes its definition from the cluster. The command asks before it
does anything; in a script, pass --yes. It never touches the data on the disks.
\`holdfast apply --rollback GROUP\` brings a recently deleted group back.

  holdfast delete ledger`,
  apply: `The file may have any of these keys. Anything that the file does not mention stays as it is.

  groups: […]                      as \`holdfast show\` prints them
  volumes: […]                     see /usr/share/doc/holdfast/docs/configure/volumes.md
  delete: [web]
  capacity: {node1: {memory: 8}}
  timeouts: {detection: 1s, lease: 6s}
  interconnects: [lan-a, lan-c]    the whole list; a new one needs an address of each member
  addresses: {node2: {lan-a: "10.1.0.22:7400"}}

Several files count as one. A group with a \`revision\`, as \`holdfast show\` prints it, is refused if
it has changed since. A group without one overwrites the present definition.

To change a node's address, add the new address to the machine first, and remove the old one last.
The command waits until the groups in the file are served. An edit of a serving group that fails is
rolled back, except for a changed program, which may have converted the data. A group that was
down keeps its new definition. --rollback restores the previous one.`,
  show: `Timeouts and policy settings with their default values are left out. To edit a group:

  holdfast show db > db.yaml && editor db.yaml && holdfast apply -f db.yaml

The key \`revision\` lets \`apply\` refuse the file after another edit. Remove it for version control.`,
  recipe: `The group has a disk, a file system, a floating IP address and the service. Without a name, the
command lists the recipes. On a terminal, it asks for missing values.

  holdfast recipe redis --disk naa.6001405… --address 192.0.2.10/24 > redis.yaml
  holdfast recipe postgresql --replicated node1,node2 --address 192.0.2.10/24
  holdfast recipe postgresql --mirror node1=/dev/vdb,node2=/dev/vdb --address 192.0.2.10/24
  holdfast recipe postgresql --mirror node1=/dev/vdb,node2=/dev/vdb --routed 10.0.1.50,10.0.2.50`,
  'group import': `Reads cib.xml, or the output of \`pcs cluster cib\` or \`crm configure show\`; - means stdin.
It lists the settings that have no equivalent in Holdfast, and what to use instead.
It never overwrites a file.

  pcs cluster cib > cib.xml
  holdfast group import cib.xml --device eth0`,
  doctor: `Checks quorum, versions, clocks, scheduling, the watchdog, the interconnects, ports and the data
directory. It also checks the disks and journals of each group, and for a volume the kernel modules
and the port of the lock manager. A group that is not served counts as a failure. The checks that
pass share one row; --json has their details. The exit status is 1 if a check fails.

--notify needs an administrator. Each node sends one message to each receiver, regardless of
\`least\`.

To test a virtual MAC, the command sends a few frames from a second MAC address. A switch with port
security may then shut the port down. For a mirror, the command loads the kernel modules, and reads
the label of this node's leg. For a replicated database, it connects to the other node's server.
It changes nothing else.`,
  timeline: `Draws a failover, move or restart from the last moment of service to the next, with a bar for each
resource and each wait. The figures add up to the whole. "0 ms of 40 ms" means that a step took
40 ms, but ran beside a longer one. For a volume, the chart shows the recovery after a node was
expelled.

  holdfast timeline ledger --last 3
  holdfast timeline --svg failover.svg`,
  history: `Every node keeps the same 512 most recent entries. Each command is recorded with the operator's name
and uid, and with the reason from --because. Apart from those, each group keeps its own outages.
--outages covers the last year unless you name a time, and never counts unknown time as served.

A time is a date (2026-12-18, which means its beginning), '2026-12-18 17:05', 'Dec 18 17:05:09',
17:05, today, yesterday, or an age such as 90min, 12h, 30d or 2w. It is local unless it has a zone.

  holdfast history --group ledger --limit 20
  holdfast history --since yesterday
  holdfast history --outages --since 2026-11-01 --until 2026-12-01`,
  watch: `With --after, you can resume on any node. Each entry of the history is printed exactly once.`,
  'cluster plan': `The events for --if:
  "NODE dies"          "NODE returns"       "NODE standby"
  "group GROUP stops"  "group GROUP fails"  "GROUP moves to NODE"
  "the witness dies"   "the witness returns"
  "volume VOLUME stops"                     "NODE loses volume VOLUME"`,
  move: `A planned switchover: the group stops gracefully and starts on the other node, so clients are
interrupted briefly. If you name no node, the cluster chooses one. The move is refused if no node
can take the group. The command waits until the group is served there, and fails if it ends up on
another node. \`holdfast group unmove\` clears the preference for that node early.
If the group is already on that node, the command succeeds, and sets no new preference.
If that node's leg of a mirror is catching up, the command first waits for the copy. It also waits
while the standby of a replicated database has much WAL to replay.

  holdfast move ledger node2 --because 'new firmware on node1'`,
  standby: `A node in standby moves its groups to other nodes, unmounts its volumes, and takes no new groups.
The command waits until the groups are served elsewhere. A group that may run on no other node
stays, and the command names it. \`holdfast online\` ends the standby.
The command also waits for each copy to or from the node's leg of a mirror.
A volume in standby is unmounted everywhere, and its groups stop. To stop one group, use
\`holdfast stop\`.

  holdfast standby node1 --because 'new memory'`,
  online: `Ends a standby or a maintenance, and waits until the groups are served.
Earlier failures still count; \`holdfast cleanup\` clears them.`,
  'data accept': `A service starts only on the data that it has served before. Use this command after a restore,
an upgrade to a new major version, or a change of the files' owner. It deletes nothing.
Name the resource if the group has several services. The service must not be running.
The command also clears the group's failures, and waits until an online group is served.

With --collation, the data must stay the same, and PostgreSQL may be running. If its next start is
on that node, it takes over the node's sorting rules. Rebuild the indexes before clients use them.

  holdfast data accept shop --because 'restored from the backup of Monday'
  holdfast data accept shop redis --empty
  holdfast data accept shop --collation node2`,
  'member inherit': `The storage cannot distinguish two machines with the same initiator name, so neither can fence the
other. Use this command only if the removed machine can never run again, or if the node is that
same machine.`,
  'member confirm-off': `The cluster waits for an unreachable machine in two cases: the machine holds an extended lease
because of a disarm or a restart of its daemon, or a power-fence cannot switch it off. Like
\`pcs stonith confirm\`, this command ends both waits. Other nodes stay disarmed.

Make sure that the machine really is powered off. If it is still running, two nodes may answer on
one IP address (split-brain). A shared disk stays protected by its reservation in either case.

  holdfast member confirm-off node2 --because 'pulled both power cords'`,
  logs: `Only administrators may read the output, because a program may print a password.
To find the cause of a failover, read the output on the previous owner:

  holdfast logs db --node node1`,
  'disk list': `The column USED BY covers only this cluster: a disk with "-" may still hold data, or the operating
system. "?" means unknown, because no daemon is running, you are not an administrator, or a
definition does not name its disk by identity.`,
  'mirror create': `Run this as root on a node with a leg, after \`holdfast apply\`. Both disks must be empty;
otherwise nothing is changed. The smaller one gives the mirror its size. The command labels them,
makes the partitions, LVM, LUKS and file systems of the definition, and starts the group. The first
copy runs in the background, and the group can fail over when that copy has ended.

With --one-leg, the disk of the other node is only measured, and may still hold your data. Copy the
data to the mirror, empty that disk, and add it with \`holdfast mirror replace\`.

If the command is interrupted, the group stays in maintenance; repeat the command. It formats only
an empty mirror, or with --force the mirror of a group that has never been served.

For a \`replicated\` resource, nothing is formatted. The node whose directory holds a database is
the source; without one, the first start creates it. The other data directory must be empty, or
hold a standby of that database. No server may run on either of them.

  holdfast mirror create shop`,
  'mirror replace': `The new disk must be empty, and at least as large as the mirror. It gets a full copy from
the other leg, which must be current. If the group runs on NODE, move it first. Also use this
after \`holdfast join --replace\`, if the new machine has a new disk. To put the leg on another node,
first change \`legs\` with \`holdfast apply\`. For a \`replicated\` resource, mount the new disk at
the same directory, or change \`nodes\`.

  holdfast mirror replace shop node2 --device /dev/disk/by-id/virtio-new`,
  'mirror verify': `Reads both legs completely. The exit status is 1 if they differ and you have not passed --repair.
Holdfast cannot tell which leg is right, so check the data on the owner before a repair. The group
cannot fail over during the copy. The comparison continues if you interrupt this command.

  holdfast mirror verify shop`,
  'mirror trust': `Declares the leg of NODE current. All writes that only the other leg has are lost, because that leg
is overwritten. Use this command if the current leg is lost for good, or if you have restored
snapshots of both legs. After \`holdfast cluster recover\` or \`holdfast cluster restore\`, use it for
the node that ran the group last. The command refuses while the other leg is current
and readable. It asks before it does anything; in a script, pass --yes.

For a \`replicated\` resource, also use it after a restore or a major upgrade on NODE. While the group
is stopped, the other leg may then be current.

  holdfast mirror trust shop node2 --because 'node1 has burnt'`,
  'mirror delete': `Makes the cluster forget the mirror, so that \`holdfast mirror create\` accepts its name again. Use
it if both disks are lost or wiped. The group must be stopped. The disks are not changed, and
\`holdfast mirror trust\` brings their data back. It asks before it does anything; in a script, pass
--yes.

  holdfast mirror delete shop`,
  maintenance: `Holdfast does not monitor, stop or move the groups, even if they fail. A resource that you stop by
hand stays down. \`holdfast online\` ends the maintenance.

If the owner dies, is cut off or stops its daemon, the group still fails over. The failover also
starts the resources that you stopped by hand. To prevent that:
  no failover from an unreachable node:   holdfast cluster disarm
  keep a group down in every case:        holdfast stop ledger

To delete a file or repair a database, bring up only a part of the group. A running group stops
gracefully first. \`holdfast start\` later unmounts the file system and starts the whole group, so
leave the mount point before you run it.

  holdfast maintenance --group ledger --up-to filesystem`,
  'cluster disarm': `Use this before work on the network between the nodes. Each owner gets an extended lease, so its
groups keep running without quorum, and their disks stay reserved. If an owner dies meanwhile,
Holdfast raises an alert but starts no failover; see \`holdfast member confirm-off\`.

  holdfast cluster disarm --for 30min --because 'new switch'`,
  'cluster arm': `An unreachable owner cannot learn of this command, so it keeps its extended lease. If its machine
is powered off, run \`holdfast member confirm-off NODE\`.`,
  reboot: `Nodes reboot one at a time, and only if the others keep quorum. If a node does not come back, the
others wait. The reboot continues if you interrupt this command; use --cancel to cancel it.
A node with a leg of a mirror waits for a running copy, and while it has the only current leg.
It is safe to run this line from cron on all nodes at the same time:

  test ! -e /run/reboot-required || holdfast reboot NODE --no-wait`,
  witness: `A witness is the third vote while the cluster has exactly two voting nodes. It is either a small
blank disk that both nodes see, or a process on a third machine, which can serve many clusters.

  holdfast witness use disk:naa.6001405a1b2c3d4e
  holdfast witness --listen 7401          on the third machine
  holdfast witness use 192.0.2.9:7401     on a node; asks for the secret`,
  'member remove': `The node gives up its groups, then its vote, and is then removed. Its name and number stay
reserved: only \`holdfast invite --replace\` gives them to another machine.`,
  invite: `The token is shown only once. Keep it secret: the first machine that uses it becomes a member.

  holdfast invite --node node4 --expires 15min`,
  join: `Asks for a token from \`holdfast invite\`, or reads it from a pipe. Then it asks the cluster to admit
this machine, and writes the configuration file. On a terminal, it also asks for missing addresses.
Never pass a token as an argument, because every user of the machine can read arguments.

With --replace, the old member is removed first. If this machine was that member, stop its daemon:
the command then sets the old key and log aside, and keeps the settings of the old file. A machine
with a former member's initiator name gets no disk until you run \`holdfast member inherit NODE\`.

  holdfast join --start --address lan-a=10.1.0.4:7400 --address lan-b=10.2.0.4:7400
  ssh node1 holdfast invite --node node4 | holdfast join --start --address …`,
  'cluster backup': `Run this as root on any node, and again after each change. It needs quorum, and replaces an older
backup. The file has mode 0600, because it may contain passwords. It does not contain the nodes'
keys, the data on the shared disks, or the files that a group refers to.

  holdfast cluster backup /root/shop.backup`,
  'cluster restore': `Run this on one new machine that sees the shared disks. --node names the old member that this
machine replaces (default: the node that wrote the backup). The node keeps its old addresses unless
you give --address. With --start, the command also invites the other members. Give each machine its
old name.

Do not release the disks: the restored cluster takes them over from the old nodes.
Without --force, the command changes nothing.

  holdfast cluster restore shop.backup --node node1 --start --force
  holdfast online --cluster      when the other nodes have joined`,
  'cluster recover': `Use this only if most nodes are lost for good. Changes that only the lost nodes knew of are gone.
Never start a lost node again with its old data directory. Attach the shared disks first, because
the command reads their reservation keys to choose higher ones; if a disk was missing, run it
again. Without --force, the command changes nothing.

If the daemon says DATA_NEEDS_CONVERSION, the command converts the node's files instead, and all
members stay. --show then lists the steps.`,
  dashboard: `For your own use. The first browser that opens the link gets your permissions:
  holdfast dashboard --port 8080    # remotely: ssh -L 8080:127.0.0.1:8080 NODE
For a team, on port 7443. The settings are in /etc/holdfast/dashboard.yaml:
  holdfast dashboard account ada --look '*' --move db
  systemctl enable --now holdfast-dashboard`,
  problems: `  holdfast problems NO_QUORUM

Exit status of all commands:
${EXIT_STATUSES}`,
  completion: `  bash: holdfast completion bash > /etc/bash_completion.d/holdfast
  zsh:  source <(holdfast completion zsh)      in ~/.zshrc, after compinit
  fish: holdfast completion fish > ~/.config/fish/completions/holdfast.fish`,
};

const MAIN_HELP = `To edit a group:  holdfast show db > db.yaml; editor db.yaml; holdfast apply -f db.yaml
\`holdfast problems --help\` lists the exit statuses, and \`holdfast run --help\` the environment.`;

export function addLongHelp(program: Command): void {
  program.addHelpText('afterAll', ({ command }) => {
    const text = command === program ? MAIN_HELP : LONG_HELP[wordsOf(command).join(' ')];
    return text === undefined ? '' : `\n${text}`;
  });
}

/** The words that follow `holdfast`, such as `config check`. */
function wordsOf(command: Command): readonly string[] {
  return command.parent === null ? [] : [...wordsOf(command.parent), command.name()];
}

/** The subcommands that the help lists, without `help` itself. */
export function visibleVerbs(command: Command): readonly Command[] {
  const listed = command.createHelp().visibleCommands(command);
  return command.commands.filter((verb) => listed.includes(verb));
}
