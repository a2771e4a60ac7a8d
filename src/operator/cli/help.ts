/** The longer help: details and examples below the options of a command, and the end of `holdfast --help`. */
import type { Command } from 'commander';
import { EXIT_WORDS } from './exit-codes.ts';

export const LONG_HELP: Readonly<Record<string, string>> = {
  run: `The daemon runs until SIGTERM or SIGINT. It hands its groups over before it exits.
A flag overrides the environment (see \`holdfast --help\`), and the environment overrides the file.

  holdfast run --config /etc/holdfast/holdfast.yaml --node node1`,
  init: `Writes the key and the configuration of the first node. It needs at least two addresses.
An IP address without a port gets port 7400.
On a terminal it asks for missing values. Add nodes with --invite, or later with \`holdfast invite\`.

  holdfast init --cluster shop --node node1 --start --invite node2 node3 \\
    --address lan-a=10.1.0.1:7400 --address lan-b=10.2.0.1:7400`,
  'config check': `Prints each fault with line, column, cause and remedy. It reads only the file, so it runs anywhere.
The exit status is 5 if the file has an error, and 0 if it has only warnings.`,
  status: `Without --current, this node answers at once from its own state. The answer begins with STALE if
the node cannot reach a majority. If a group is not served, run \`holdfast why GROUP\`.`,
  why: `The answer comes first, then what to do, then the evidence in the order of time. A number such as
#1036 names the history entry that proves a sentence. "now" marks an observation of this node.

  holdfast why ledger
  holdfast why node2
  holdfast why witness
  holdfast why timeouts`,
  apply: `The file may have any of these keys. Anything that it does not name stays as it is.

  groups: […]                      as \`holdfast show\` prints them
  volumes: […]                     see /usr/share/doc/holdfast/docs/volumes.md
  delete: [web]
  capacity: {node1: {memory: 8}}
  timeouts: {detection: 1s, lease: 6s}
  interconnects: [lan-a, lan-c]    the whole list; a new one needs an address of each member
  addresses: {node2: {lan-a: "10.1.0.22:7400"}}

Give a machine its new address first, and take the old one away afterwards.
The command waits until the groups of the file are served. If one fails, its definition stays.`,
  show: `Leaves out timeouts and policy that have their default values. To change a group:

  holdfast show db > db.yaml && editor db.yaml && holdfast apply -f db.yaml`,
  recipe: `The file has a disk, a file system, a floating address and the service.
On a terminal the command asks for missing values.

  holdfast recipe redis --disk naa.6001405… --address 192.0.2.10/24 > redis.yaml`,
  import: `Reads cib.xml, or the output of \`pcs cluster cib\` or \`crm configure show\`; - means stdin.
It lists what has no equal, and what to use instead. It never overwrites a file.

  pcs cluster cib > cib.xml
  holdfast import cib.xml --device eth0
  crm_simulate --simulate -x cib.xml --node-fail node1 | holdfast import cib.xml --compare -`,
  doctor: `Checks quorum, versions, clocks, scheduling, watchdog, interconnects, ports and the data
directory. It asks the daemon for the groups, and checks their disks and journals.
A group that is not served is a failure. One row names the good checks; --json has their details.
For a volume, it also checks the kernel modules and the port of the locks.
To try a virtual MAC, it sends a few frames from a second MAC address. A switch with port security
may then shut the port down. It changes nothing else. The exit status is 1 if a check fails.`,
  timeline: `The chart never compares the clocks of two nodes. The first phase on another node begins where the
previous phase ended. For a volume, it shows the recovery after an expulsion.

  holdfast timeline ledger --last 3
  holdfast timeline --svg failover.svg`,
  history: `Every node keeps the same newest 512 entries. An order is recorded with the operator's name, the uid
and the reason from --because.

  holdfast history --group ledger --limit 20`,
  watch: `With --after you can resume on any node. Each entry of the history comes exactly once.`,
  plan: `The events for --if:
  "NODE dies"          "NODE returns"       "NODE standby"
  "group GROUP stops"  "group GROUP fails"  "GROUP moves to NODE"
  "the witness dies"   "the witness returns"
  "volume VOLUME stops"                     "NODE loses volume VOLUME"`,
  move: `Clients are interrupted during the move. If you name no node, the cluster chooses one.
The cluster refuses the move if no node can take the group.
The command waits until the group is served there, and fails if it ends up elsewhere.

  holdfast move ledger node2 --because 'new firmware on node1'`,
  standby: `A node in standby hands its groups over and takes no new ones. A group in standby is stopped.
The command waits until other nodes serve its groups. \`holdfast online\` brings it back.
A group that may run on no other node stays, and the command names it.
The node also unmounts its volumes. A volume in standby stops its groups, and is unmounted.

  holdfast standby node1 --because 'new memory'
  holdfast standby --group ledger`,
  online: `Ends a standby or a maintenance, and waits until the groups are served.
Earlier failures still count: \`holdfast cleanup\` forgets them.`,
  'data accept': `A service starts only on the data that it has served before. Use this command after a restore,
an upgrade to a new major version, or a change of the files' owner. It deletes nothing.
Name the resource if the group has several services. The service must not be running.
The command also forgets the group's failures, and waits until an online group is served.

  holdfast data accept shop --because 'restored from the backup of Monday'
  holdfast data accept shop redis --empty`,
  inherit: `The storage cannot tell two machines with one initiator name apart, so neither can fence the other.
Use this only if the removed machine can never run again, or if it is this same machine.`,
  logs: `Only admins may read the output, because a program may print a password.
After a failover, the cause is on the former owner:

  holdfast logs db --node node1`,
  'disk list': `USED BY knows only this cluster: a disk with "-" may still hold data, or the system.
"?" means unknown: no daemon runs, you are no admin, or a definition names no identity.`,
  maintenance: `Holdfast does not monitor, stop or move the groups, even if they fail. A resource that you stop by
hand stays down. \`holdfast online\` ends this.

If the owner dies, is cut off or stops its daemon, the group fails over as usual. That also starts
the resources that you stopped by hand. So:
  to rule out a failover from a silent node:  holdfast disarm
  to keep a group down in any case:           holdfast standby --group ledger

To delete a file or repair a database, bring up only a part of the group. A running group stops in
order first. \`holdfast online\` unmounts and starts the whole group, so leave the mount before.

  holdfast maintenance --group ledger --up-to filesystem`,
  disarm: `Use it before work on the interconnects. The command returns when each owner has a long lease.
The disk stays reserved. If an owner dies meanwhile, Holdfast reports that, but starts no failover.

  holdfast disarm --for 30min --because 'new switch'`,
  arm: `A silent owner keeps its long lease. Use --force only if its machine is off: otherwise two nodes may
answer one address. The disk is safe in both cases. With --force you also vouch for the machines
that a power-fence could not switch off. With --group you vouch only for that group's machine,
and the other nodes stay disarmed.`,
  reboot: `One node reboots at a time, and only if the others keep a majority. If a node does not come back,
the others wait. The reboot goes on when you end this command; --cancel ends it.
All nodes may run this line in the same minute of the night:

  test ! -e /run/reboot-required || holdfast reboot NODE --no-wait`,
  witness: `A witness votes while exactly two servers vote. It is a small blank disk that both servers see,
or a process on a third machine. One process serves many clusters.

  holdfast witness use disk:naa.6001405a1b2c3d4e
  holdfast witness --listen 7401          on the third machine
  holdfast witness use 192.0.2.9:7401     on a server; asks for the secret`,
  leave: `The member gives up its groups, then its vote, and is then removed.
Only \`holdfast invite --replace\` gives its name and number to another machine.`,
  invite: `The token is shown only once. Keep it secret: the first machine that uses it becomes a member.

  holdfast invite --node node4 --expires 15min`,
  join: `Asks for the token, or reads it from a pipe. Then it asks the members to admit this machine, and
writes the configuration. Never pass a token as an argument: all users of a machine can read those.
On a terminal it also asks for missing addresses.

With --replace, the old member leaves first. If this machine was that member, stop its daemon:
the command then sets the old key and log aside, and keeps the settings of the old file.
A machine with a former member's initiator name gets no disk before \`holdfast inherit NODE\`.

  holdfast join --start --address lan-a=10.1.0.4:7400 --address lan-b=10.2.0.4:7400
  ssh node1 holdfast invite --node node4 | holdfast join --start --address …`,
  backup: `Run it as root on any node, and again after each change. It replaces an older
backup, and needs a majority. The file has mode 0600, and may hold passwords.
It holds no key of a node, no data of the disks, and no file that a group names.

  holdfast backup /root/shop.backup`,
  restore: `Run it on one new machine that sees the shared disks. --node names the old member
that this machine replaces (default: the node that wrote the backup). The node
keeps its old addresses, unless you give --address. With --start, the command
invites the other members. Give each machine its old name.

Do not release the disks. The restored cluster takes them from the old nodes.
Without --force, the command changes nothing.

  holdfast restore shop.backup --node node1 --start --force
  holdfast online --cluster      when the other nodes have joined`,
  recover: `Use this only if the majority is lost for good. Log entries that only the lost nodes had are gone.
Never start a lost node again with its old data. Attach the shared disks first: the epochs go on
beyond their keys. If a disk was missing, run it again. Without --force, it changes nothing.`,
  dashboard: `For yourself, now. The first browser that opens the link gets your rights:
  holdfast dashboard --port 8080    # from afar: ssh -L 8080:127.0.0.1:8080 NODE
For a team, on port 7443. The settings are in /etc/holdfast/dashboard.yaml:
  holdfast dashboard account ada --look '*' --move db
  systemctl enable --now holdfast-dashboard`,
  problems: `  holdfast problems NO_QUORUM`,
  completion: `  bash: holdfast completion bash > /etc/bash_completion.d/holdfast
  zsh:  source <(holdfast completion zsh)      in ~/.zshrc, after compinit
  fish: holdfast completion fish > ~/.config/fish/completions/holdfast.fish`,
};

const ENVIRONMENT = `Environment:
  HOLDFAST_SOCKET          the daemon's socket, if --socket is not given
  HOLDFAST_NODE            which member this is, for run, recover and config check
  HOLDFAST_DATA_DIRECTORY  overrides data-directory: in the file
  HOLDFAST_LOG_LEVEL       overrides log: level: in the file
  HOLDFAST_LOG_FORMAT      text or json, if --log-format is not given
  NO_COLOR                 print no colours`;

export function addLongHelp(program: Command): void {
  const statuses = Object.entries(EXIT_WORDS).map(([code, words]) => `  ${code.padEnd(4)}${words}`);
  program.addHelpText('after', `\nExit status:\n${statuses.join('\n')}\n\n${ENVIRONMENT}`);
  for (const command of program.commands) addText(command, command.name());
}

function addText(command: Command, name: string): void {
  const text = LONG_HELP[name];
  if (text !== undefined) command.addHelpText('after', `\n${text}`);
  for (const one of command.commands) addText(one, `${name} ${one.name()}`);
}
