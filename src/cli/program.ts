/**
 * All commands of `holdfast` with their options. `help.ts` adds the longer help texts.
 *
 * `act(file, 'name')` calls that function with the context, the arguments and the options. The file is loaded only
 * then, so that `holdfast status` starts quickly and the daemon stays small.
 */

import { type Command, Option } from 'commander';
import { WITNESS_OPTIONS } from '../daemon/witness/io/network/options.ts';
import { type CommandContext, contextOf } from './command.ts';
import type { ExitCode } from './exit-codes.ts';
import { addGroupGuesses, addGuesses } from './guesses.ts';
import { addLongHelp, visibleVerbs } from './help.ts';
import type { LoadDaemon } from './local.ts';
import { collect, count, duration, durationOption, integer, waiting } from './option-values.ts';
import { Parser } from './parser.ts';
import { pointInTime } from './point-in-time.ts';
import { SERVICE_FILE, USUAL_DIRECTORY } from './setup/systemd-unit.ts';

type Action = (context: CommandContext, ...args: never[]) => Promise<ExitCode>;
/** `first` are passed before the arguments from the command line. */
type Act = <Name extends string>(
  load: () => Promise<Record<NoInfer<Name>, Action>>,
  name: Name,
  ...first: unknown[]
) => (...args: unknown[]) => Promise<void>;
type AddCommands = (parent: Command, act: Act) => void;

const verbs = () => import('./groups/group-verbs.ts');
const local = () => import('./local.ts');

const CONFIG = ['--config <file>', 'the configuration file'] as const;
const NODE = [
  '--node <name>',
  "this node's name, if all nodes share one configuration file",
] as const;
const DATA = ['--data-directory <path>', "the directory for this node's key and log"] as const;
const PUBLIC = [
  '--public <device>',
  'test whether a virtual MAC works on this network interface',
] as const;
const DEVICE = ['<device>', '/dev/…, an identity (naa.6001405…), or emulated:SOCKET#LUN'] as const;

/** With all commands declared, as a manual needs them. */
export function createProgram(...args: Parameters<typeof createParser>): Command {
  return createParser(...args).declareUpTo();
}

/** `ended` receives the exit status of the command. `daemon` loads the code that `run` starts. */
export function createParser(
  version: string,
  ended: (code: ExitCode) => void,
  daemon: LoadDaemon,
): Parser {
  const program = new Parser('holdfast')
    .description('An active/passive failover cluster for disks, IP addresses and applications')
    .version(version)
    .option('--socket <path>', 'default: /run/holdfast/holdfast.sock')
    .option('--json', 'print one line of JSON')
    .option('--because <reason>', 'record this reason in the history, with your name')
    .option('--no-color', 'disable colours')
    .configureHelp({ subcommandTerm: usageWithoutOptions })
    .showHelpAfterError('(see `holdfast --help`)')
    .exitOverride();
  const act: Act = (load, name, ...first) => {
    return async (...args) => {
      const action = (await load())[name];
      ended(await action(contextOf(program.opts()), ...([...first, ...args] as never[])));
    };
  };
  const section = (heading: string, ...adders: readonly AddCommands[]): void => {
    for (const add of adders) program.addSection(() => add(program.commandsGroup(heading), act));
  };
  section('Inspect the cluster:', addOverviews, addExplanations, addTools);
  section('Manage failover groups:', addGroupVerbs, addDefinitions, addRecipe);
  section('Maintain nodes:', addModes);
  section('Set up a cluster:', addDemo, () => addSetUp(program, act, daemon));
  section('More commands (see `holdfast NOUN --help`):', ...nouns());
  section('Get help:', addHelp, addGuesses);
  addLongHelp(program);
  return program;
}

function command(parent: Command, usage: string, description: string): Command {
  return parent.command(usage).description(description);
}

/** Nearly every command has options. Leaving the word out makes each row of the help fit on one line. */
function usageWithoutOptions(subcommand: Command): string {
  const operands = subcommand.registeredArguments.map((argument) => {
    const name = argument.name() + (argument.variadic ? '...' : '');
    return argument.required ? `<${name}>` : `[${name}]`;
  });
  return [subcommand.name(), ...operands].join(' ');
}

/** Rare commands stand below a noun. The main help lists only their names. */
function nouns(): readonly AddCommands[] {
  const rows = [
    ['group', 'Rare tasks for failover groups', addGroupTasks],
    ['member', 'Change the role of a node, or remove it', addMember],
    ['cluster', 'Tasks for the whole cluster, and disaster recovery', addCluster],
    ['disk', 'List, test and prepare the shared disks', addDisk],
    ['mirror', 'Create and repair a mirror or a replicated database', addMirror],
    ['data', 'Accept restored, upgraded or new data for a service', addData],
    ['witness', 'Run or choose the tie-breaker of a two-node cluster', addWitness],
    ['config', 'Check a configuration file', addConfig],
    ['debug', 'Collect and replay the evidence of an incident', addDebug],
  ] as const;
  return rows.map(([name, description, addVerbs]) => (program, act) => {
    const noun = command(program, name, description);
    addVerbs(noun, act);
    noun.summary(
      visibleVerbs(noun)
        .map((verb) => verb.name())
        .join(', '),
    );
  });
}

function addOverviews(program: Command, act: Act): void {
  const current = [
    '--current',
    'ask a majority first; exit with status 4 if none answers',
  ] as const;
  command(program, 'status [group]', 'show the health of the cluster, and its alerts')
    .option(...current)
    .option('--check', 'print one line, and exit like a monitoring plugin')
    .option('--timeout <duration>', 'how long to wait (default: 20s, or 5s with --check)', duration)
    // `status` itself refuses this option, and names the right command.
    .addOption(new Option('--watch').hideHelp())
    .action(act(() => import('./inspect/status.ts'), 'status'));
  const overviews = [
    ['members', 'list the nodes, their versions and network links'],
    ['groups', 'list the failover groups, and where they run'],
    ['volumes', 'list the shared volumes (experimental)'],
  ] as const;
  for (const [name, description] of overviews) {
    command(program, name, description)
      .option(...current)
      .action(act(() => import('./inspect/overviews.ts'), name));
  }
}

function addExplanations(program: Command, act: Act): void {
  command(program, 'why <subject>', 'explain the state of a group, volume or node').action(
    act(() => import('./inspect/why.ts'), 'why'),
  );
  command(program, 'logs <group>', "show the output of a group's programs")
    .option('-f, --follow', 'keep printing, also after the group has moved')
    .option('-n, --lines <count>', 'the newest lines of each resource, within 16 KiB', count, 50)
    .option('--node <node>', 'read from this node (default: the one that ran the group last)')
    .option('--resource <resource>', 'only this resource')
    .action(act(() => import('./inspect/logs.ts'), 'logs'));
  command(program, 'timeline [group-or-volume]', 'chart where the time of the last outage went')
    .option('--last <count>', 'the number of outages', count, 1)
    .option('--svg <file>', 'write the newest chart to an SVG file; - means stdout')
    .action(act(() => import('./inspect/timeline.ts'), 'timeline'));
  command(program, 'history', 'show recent events, or the outages of a year')
    .option('--outages', 'list the outages instead, with the availability of each group')
    .option('--since <time>', 'only from this time on', pointInTime)
    .option('--until <time>', 'only before this time', pointInTime)
    .option('--limit <count>', 'the number of entries (default: 50; with --since, all)', count)
    .option('--group <group>', 'only entries about this group')
    .option('--volume <volume>', 'only entries about this volume')
    .option('--node <node>', 'only entries about this node')
    .action(act(() => import('./inspect/history.ts'), 'history'));
  command(program, 'watch', 'print events as they happen')
    .option('--after <index>', 'begin with the history entries after this log index', count)
    .option('--status', 'redraw the whole status instead')
    .action(act(() => import('./inspect/watch.ts'), 'watch'));
}

function addTools(program: Command, act: Act): void {
  addDashboard(command(program, 'dashboard', 'show the cluster in a web browser'), act);
  command(program, 'doctor', 'check that this machine is ready for a failover')
    .option('--config <file>', `this node's file (default: ${SERVICE_FILE})`)
    .option(...NODE)
    .option(...PUBLIC)
    .option('--notify', 'also have every node send a trial alert to each of its receivers')
    .action(act(() => import('./doctor/doctor.ts'), 'doctor'));
}

function addDashboard(dashboard: Command, act: Act): void {
  const add = (name: 'local' | 'serve' | 'info' | 'account', description: string) =>
    dashboard
      .command(name, { isDefault: name === 'local' })
      .description(description)
      .option(...CONFIG, SERVICE_FILE)
      .option(...DATA)
      .action(act(() => import('./dashboard.ts'), name));
  const port = ['--port <port>', 'the port; 0 means any free port'] as const;
  add('local', 'print a link to a page on 127.0.0.1 (the default)').option(
    ...port,
    integer(0, 65_535),
    0,
  );
  add('serve', 'serve the page on the network, with TLS and accounts').option(...NODE);
  add('info', 'show the address, the fingerprint and the accounts').option(...NODE);
  add('account', 'create, change or remove an account; new roles replace the old ones')
    .argument('<name>')
    .option(...NODE)
    .option('--look <group...>', "may see these groups; '*' means all")
    .option(
      '--move <group...>',
      "may also move, stop and start them; with '*' also put nodes in standby",
    )
    .option('--define <group...>', 'may also edit them, and so run commands as root on every node')
    .option('--new-password', 'replace the password with a random one')
    .option('--password-stdin', 'read your own password from stdin')
    .option('--remove', 'remove the account, and end its sessions');
}

function addGroupVerbs(program: Command, act: Act): void {
  waiting(program.command('start <group>'))
    .description('start a stopped or failed group')
    .action(act(verbs, 'start'));
  waiting(program.command('stop <group>'))
    .description('stop a group gracefully, and keep it stopped')
    .action(act(verbs, 'stop'));
  waiting(program.command('restart <group> [resource]'))
    .description('restart a group gracefully, or one of its resources')
    .action(act(verbs, 'restart'));
  waiting(program.command('reload <group> <resource>'))
    .description('make a resource read its configuration again')
    .action(act(() => import('./groups/resource-verbs.ts'), 'reload'));
  waiting(program.command('move <group> [node]'))
    .description('switch a group over to another node')
    .addOption(
      durationOption('--for', 'how long the group prefers that node; 0s: not at all', '8h'),
    )
    .action(act(() => import('./groups/move.ts'), 'move'));
  waiting(program.command('cleanup [group]'))
    .description("clear a group's failures, so that it is retried")
    .option('--node <node>', "instead, clear this node's count of crashes, and end its quarantine")
    .addOption(
      new Option(
        '--accept-late-writes',
        'confirm that no write of an earlier owner can still reach the disk',
      ).conflicts('node'),
    )
    .action(act(() => import('./groups/cleanup.ts'), 'cleanup'));
}

function addDefinitions(program: Command, act: Act): void {
  command(program, 'show [group-or-volume]', 'print definitions as YAML, for editing').action(
    act(() => import('./inspect/show.ts'), 'show'),
  );
  waiting(program.command('apply'))
    .description('create or edit groups and settings from a file')
    .option(
      '-f, --file <file>',
      'a YAML file with the keys below; - is stdin; can be repeated',
      collect,
    )
    .option(
      '--prune',
      'delete the groups that no file names; volumes too, if a file has `volumes:`',
    )
    .option('--rollback <group>', "instead of a file: restore the group's previous definition")
    .option('--revision <number>', 'with --rollback: restore this revision', Number)
    .option('--dry-run', 'only show the changes')
    .option('-y, --yes', 'allow changes that interrupt a running service')
    .option('--cut-off', "allow a change of a member's last working interconnect")
    // `apply` itself refuses a file without -f, and says what to type.
    .allowExcessArguments()
    .action(act(() => import('./groups/apply.ts'), 'apply'));
  command(program, 'delete <group>', 'stop and delete a group; its data are kept')
    .option('-y, --yes', 'do not ask for confirmation')
    .addOption(durationOption('--timeout', 'how long to wait for the stop', '5min'))
    .action(act(verbs, 'deleteGroup'));
}

function addGroupTasks(group: Command, act: Act): void {
  command(group, 'unmove <group>', 'clear the location preference that a move has set').action(
    act(() => import('./groups/move.ts'), 'unmove'),
  );
  command(group, 'drill <group> [node]', 'test a switchover against the time budgets of a group')
    .option('--within <duration>', "the total budget, instead of the group's own", duration)
    .option('--back', 'move the group back afterwards')
    .addOption(durationOption('--timeout', 'how long to wait', '5min'))
    .action(act(() => import('./groups/drill.ts'), 'drill'));
  command(group, 'import <file>', "translate a Pacemaker cluster's configuration into groups")
    .option('-o, --output <file>', 'the file to write', 'groups.yaml')
    .option('--device <name>', 'the network interface for addresses that name none')
    .action(act(() => import('./groups/import.ts'), 'importCluster'));
  addGroupGuesses(group);
}

function addData(data: Command, act: Act): void {
  waiting(data.command('accept <group> [resource]'))
    .description('let a service adopt the data that it finds at its next start')
    .option('--empty', 'if the service finds no data, let it create an empty data directory')
    .option('--collation <node>', 'accept only that this node sorts text differently')
    .action(act(() => import('./groups/accept-data.ts'), 'acceptData'));
}

function addRecipe(program: Command, act: Act): void {
  const engines = ['podman', 'docker', 'containerd'];
  command(program, 'recipe [name]', 'print a ready-made group for a common service')
    .option('--disk <identity>', 'the shared disk, such as naa.6001405…')
    .addOption(
      new Option('--mirror <legs>', 'two local disks instead: node1=/dev/…,node2=/dev/…').conflicts(
        'disk',
      ),
    )
    .addOption(
      new Option('--replicated <nodes>', 'postgresql: a standby instead: node1,node2').conflicts([
        'disk',
        'mirror',
      ]),
    )
    .option('--address <ip/prefix>', "a free address in the clients' network")
    .addOption(
      new Option(
        '--routed <ips>',
        'behind a load balancer instead: a second address of each node, with commas',
      ).conflicts(['address', 'virtualMac']),
    )
    .option('--device <device>', 'the network interface (default: the one in that network)')
    .option('--virtual-mac', 'move a MAC address too (default: if a test on --device succeeds)')
    .option('--no-virtual-mac', 'put the address on the interface itself, and skip that test')
    .option('--group <name>', "the name of the group (default: the recipe's name)")
    .option('--directory <path>', 'the mount point (default: /srv/GROUP)')
    .option('--image <image>', 'container: its image')
    .addOption(
      new Option('--engine <engine>', 'container: its engine').choices(engines).default('podman'),
    )
    .option('--port <port>', 'container: the TCP port on which it answers', integer(1, 65_535), 80)
    .option(
      '--volume <path>',
      'container: a directory in which it keeps data; repeat it for more',
      collect,
    )
    .option(
      '--clients <hosts>',
      'nfs: the hosts or networks that may read and write, with commas',
      collect,
    )
    .action(act(() => import('./groups/recipe.ts'), 'recipe'));
}

function addModes(program: Command, act: Act): void {
  const mode = (name: string, description: string): Command =>
    waiting(program.command(`${name} [node]`))
      .description(description)
      .option('--cluster', 'the whole cluster instead of a node')
      .action(act(() => import('./groups/modes.ts'), 'setMode', name));
  const group = ['--group <group>', 'a group in maintenance, instead of a node'] as const;
  const resource = ['--resource <resource>', 'only this resource of the group'] as const;
  const volume = ['--volume <volume>', 'a volume instead of a node'] as const;
  mode('standby', "move a node's groups away, and give it no new ones").option(...volume);
  mode('maintenance', 'keep groups running, without monitoring or moves')
    .option('--group <group>', 'a group instead of a node')
    .option(...resource)
    .option('--up-to <resource>', 'run only this resource of the group, and what it depends on');
  mode('online', 'end a standby or a maintenance')
    .option(...group)
    .option(...volume)
    .option(...resource);
  command(program, 'reboot <node>', "move a node's groups away, and reboot it")
    .option('--cancel', 'cancel the reboot, and return the node to its previous mode')
    .option('--no-wait', 'only queue the reboot')
    .addOption(durationOption('--timeout', 'how long to wait', '30min'))
    .action(act(() => import('./groups/reboot.ts'), 'reboot'));
}

function addDemo(program: Command, act: Act): void {
  command(program, 'demo', 'watch three nodes fail over on this machine')
    .option('--keep', 'then leave the cluster running, with its dashboard, until Ctrl-C')
    .option('--patient', 'use long timeouts, for a very busy machine')
    .action(act(() => import('./demo.ts'), 'demo'));
}

function addSetUp(program: Command, act: Act, daemon: LoadDaemon): void {
  withNewNodeOptions(program.command('init'))
    .description('create a cluster, with this machine as first node')
    .option('--cluster <name>', 'the name of the cluster')
    .option(
      '--detection <duration>',
      'how long a machine may be unreachable before it counts as dead (default: 100ms, or 1s on a virtual machine)',
      duration,
    )
    .option(
      '--lease <duration>',
      'how long a node keeps serving if it cannot renew its lease (default: 6s)',
      duration,
    )
    .option(
      '--witness <address>',
      'the tie-breaker of a two-node cluster: disk:IDENTITY or HOST:PORT',
    )
    .option('--invite <node...>', 'with --start: print a join command and a token for each node')
    .option(...PUBLIC)
    .action(act(() => import('./setup/init.ts'), 'init'));
  command(program, 'invite', 'create a token that lets one new node join')
    .option('--node <name>', 'the name that the new node must have')
    .addOption(
      new Option('--replace <node>', 'the new machine takes the place of this member').conflicts(
        'node',
      ),
    )
    .option('--learner', 'the new node receives the log and may own groups, but does not vote')
    .option('--expires <duration>', 'how long the token is valid (default: 1h, at most 168h)')
    .option('--list', 'list the invitations instead')
    .option('--revoke <invitation>', 'revoke an invitation, by the id that --list shows')
    .action(act(() => import('./setup/invite.ts'), 'invite'));
  withNewNodeOptions(program.command('join'))
    .description('add this machine to a cluster, with such a token')
    .addOption(
      new Option('--replace <node>', 'take the name, number and place of this member').conflicts(
        'node',
      ),
    )
    // `join` itself refuses a token in the arguments, and says how to revoke it.
    .allowExcessArguments()
    .action(act(() => import('./setup/join.ts'), 'join'));
  command(program, 'run', "run this node's daemon in the foreground")
    .requiredOption(...CONFIG)
    .option(...NODE)
    .option(...DATA)
    .option('--log-file <path>', 'write the log to this file instead of stderr')
    .addOption(
      new Option('--log-format <format>', 'default: text on stderr, json in a file')
        .choices(['text', 'json'])
        .env('HOLDFAST_LOG_FORMAT'),
    )
    .option('--trace <directory>', 'keep the trace there, and not in the data directory; or: off')
    .action(async (options) => (await local()).run(contextOf(program.opts()), options, daemon));
}

function addMember(member: Command, act: Act): void {
  const load = () => import('./setup/member-verbs.ts');
  const roles = [
    ['promote', 'voter', 'make a node a voter, once it has caught up with the log'],
    ['demote', 'learner', 'make a node a learner, which does not vote'],
    ['remove', 'leaving', "move a node's groups away, then remove the node from the cluster"],
  ] as const;
  for (const [name, role, description] of roles) {
    command(member, `${name} <node>`, description)
      .option('--force', 'go ahead even if the remaining voters would have no quorum')
      .action(act(load, 'setRole', role));
  }
  command(
    member,
    'confirm-off <node...>',
    'confirm that a machine is powered off, so that its groups may fail over',
  ).action(act(load, 'confirmOff'));
  command(
    member,
    'inherit <node>',
    'let a node use the initiator name of a removed machine that is off for good',
  ).action(act(load, 'inherit'));
  command(member, 'identity', "print this node's peer id; create its key if there is none")
    .requiredOption(...DATA)
    .action(act(local, 'identity'));
}

function addWitness(witness: Command, act: Act): void {
  const load = () => import('./setup/witness.ts');
  const serve = witness
    .command('serve', { isDefault: true })
    .description('run a network witness (the default)')
    .action(act(load, 'serve'));
  for (const [name, [value, meaning, usual]] of Object.entries(WITNESS_OPTIONS)) {
    serve.option(`--${name} ${value}`, meaning, usual);
  }
  command(
    witness,
    'use <address>',
    "make disk:IDENTITY or HOST:PORT this cluster's witness",
  ).action(act(load, 'use'));
  command(witness, 'remove', "remove this cluster's witness").action(act(load, 'remove'));
}

function addCluster(cluster: Command, act: Act): void {
  command(cluster, 'plan', 'show what the cluster would do, without doing it')
    .option('--if <event>', 'assume this event, such as "node2 dies"; can be repeated', collect)
    .option('--save <file>', "save the cluster's state for --from")
    .option('--from <file>', 'plan from a saved state, without a daemon')
    .action(act(() => import('./inspect/plan.ts'), 'plan'));
  command(cluster, 'disarm', 'suspend failover, and keep groups running without quorum')
    .addOption(durationOption('--for', 'how long, from 10s to 12h', '30min'))
    .action(act(() => import('./groups/disarm.ts'), 'disarm'));
  command(cluster, 'arm', 'end a disarm early, so that groups fail over again').action(
    act(() => import('./groups/disarm.ts'), 'arm'),
  );
  command(cluster, 'backup <file>', 'save members, groups and settings in one file')
    .option(...CONFIG, SERVICE_FILE)
    .action(act(() => import('./setup/backup.ts'), 'backup'));
  withNewNodeOptions(cluster.command('restore <file>'))
    .description('rebuild the cluster from a backup, after all nodes are lost')
    .option('--force', 'really restore; first make sure that no old node can come back')
    .action(act(() => import('./setup/restore.ts'), 'restore'));
  command(cluster, 'recover', 'restart from one surviving node, after quorum is lost for good')
    .requiredOption(...CONFIG)
    .option(...NODE)
    .option(...DATA)
    .option('--show', "only show how far this node's log goes")
    .option('--from <node>', 'only for a conversion of old data: whose log counts')
    .option('--force', 'really recover; stop the daemon first')
    .action(act(() => import('./setup/recover.ts'), 'recover'));
}

function withNewNodeOptions(plain: Command): Command {
  return plain
    .option('--node <name>', 'the name of this node')
    .option('--address <interconnect=host:port>', 'its address; one for each interconnect', collect)
    .option(...DATA, USUAL_DIRECTORY)
    .option('--config <file>', 'the file to write (default: holdfast.yaml in the data directory)')
    .option('--start', `write ${SERVICE_FILE}, and start the systemd service`);
}

function addDebug(debug: Command, act: Act): void {
  command(debug, 'report [file]', 'pack logs, trace, state and history into a support archive')
    .option(...CONFIG, SERVICE_FILE)
    .option(...NODE)
    .action(act(() => import('./debug/report.ts'), 'report'));
  command(debug, 'replay', "replay a daemon's trace, and show the first decision that differs")
    .argument('<trace>', 'a directory such as /var/lib/holdfast/trace, or one of its files')
    .option('--list', 'print the events and their effects')
    .option('--all', 'print heartbeats and other routine events too')
    .option('--node <name>', 'replay only this node')
    .option('--from <ms>', 'print from this time on', Number)
    .action(act(() => import('./debug/replay.ts'), 'replay'));
}

function addConfig(config: Command, act: Act): void {
  command(config, 'check <file>', "check a node's configuration file, or a file of groups")
    .option('--node <name>', 'check the file for this member')
    // For the packages' scripts.
    .addOption(new Option('--upgrade').hideHelp())
    .action(act(local, 'checkFile'));
  command(config, 'schema', 'print the JSON Schema of the file, for editors').action(
    act(local, 'printSchema'),
  );
}

function addDisk(disk: Command, act: Act): void {
  const powerLoss = 'test only a power loss: `begin` leaves a reservation, `end` checks it';
  command(
    disk,
    'list',
    'show the SCSI and NVMe disks of all nodes, and which group uses each',
  ).action(act(() => import('./disks/disk-list.ts'), 'diskList'));
  command(disk, 'grow', 'grow the file systems of a running group after its disks were enlarged')
    .argument('<group>', 'the name of the group')
    .option('-y, --yes', 'restart the group without asking, if a mirror grows')
    .addOption(durationOption('--timeout', 'how long to wait for that restart', '5min'))
    .option('--resource <name>', 'give the new space to this resource')
    .option(
      '--size <size>',
      'the new size of its logical volume, such as 20GiB; default: all free space',
    )
    .action(act(() => import('./disks/disk-grow.ts'), 'growDisks'));
  command(disk, 'verify', 'test whether a disk supports fencing; destroys no data')
    .argument(...DEVICE)
    .option('--with <node>', 'use this node, through ssh, as the second initiator')
    .option(
      '--with-command <command>',
      'instead of ssh: a command that runs `holdfast disk attend DEVICE` there',
    )
    .option('--second <device>', 'use another path of this machine as the second initiator')
    .addOption(
      new Option('--witness', 'test instead whether the disk can be a witness').conflicts([
        'with',
        'withCommand',
        'second',
        'powerLoss',
      ]),
    )
    .option('--scratch', 'the data do not matter: write test data, then restore the old data')
    .addOption(new Option('--power-loss <half>', powerLoss).choices(['begin', 'end']))
    .action(act(() => import('./disks/disk-verify.ts'), 'verifyDisk'));
  disk
    .command('attend', { hidden: true })
    .description('act as the second initiator; `disk verify --with` starts this')
    .argument(...DEVICE)
    .option('--initiator <name>', 'the initiator port on an emulated disk', 'attend')
    .action(act(() => import('./disks/disk-verify.ts'), 'attendDisk'));
  command(disk, 'release', 'list the reservation keys of a disk; remove them with --force')
    .argument(...DEVICE)
    .option('--force', 'remove the keys; first make sure that no former owner can come back')
    .action(act(() => import('./disks/disk-upkeep.ts'), 'releaseDisk'));
  command(disk, 'format', 'create a file system with a small journal on an unused disk')
    .argument('<device>', '/dev/…, or an identity')
    .addOption(
      new Option('--type <type>', 'file system').choices(['ext4', 'xfs', 'gfs2']).default('ext4'),
    )
    .option(
      '--journals <count>',
      'gfs2: one for each node that mounts (default: its nodes)',
      integer(1, 64),
    )
    .option('--volume <volume>', 'gfs2: the name of the volume (default: the one with this disk)')
    .option('--cluster <name>', "gfs2: the name of the cluster (default: this node's)")
    .option('--label <label>', 'the label of the file system, at most 12 characters')
    .option('--force', 'format the disk even if it holds data')
    .action(act(() => import('./disks/disk-upkeep.ts'), 'formatDisk'));
  command(disk, 'prepare [group]', "create a group's partitions, LVM, LUKS and file systems")
    .requiredOption('-f, --file <file>', 'the file that defines the group, as for `apply`', collect)
    .option('-y, --yes', 'create them; without this option, only show the plan')
    .option('--force', 'overwrite disks that hold data')
    .option('--node <name>', 'this node, for `per-node` values (default: the host name)')
    .action(act(() => import('./disks/disk-prepare.ts'), 'prepareDisks'));
}

function addMirror(mirror: Command, act: Act): void {
  const load = () => import('./disks/mirror-verbs.ts');
  const resource = ['--resource <name>', 'the mirror, if the group has several'] as const;
  waiting(mirror.command('create <group> [resource]'))
    .description('make a mirror of two empty disks, or a replicated database')
    .option('--one-leg', "use only this node's disk; `mirror replace` adds the other one")
    .option('--no-format', 'leave the group in maintenance, to format the mirror by hand')
    .option('--force', 'overwrite what an interrupted `mirror create` has formatted')
    .action(act(() => import('./disks/mirror-create.ts'), 'create'));
  command(mirror, 'replace <group> <node>', "replace a node's disk, while the group runs")
    .option('--device <path>', 'the new disk (default: the path in `legs`)')
    .option(...resource)
    .action(act(load, 'replace'));
  command(mirror, 'verify <group>', 'compare the two legs, while the group runs')
    .option('--repair', "if they differ, copy the owner's leg to the other one")
    .option(...resource)
    .action(act(load, 'verify'));
  command(mirror, 'trust <group> <node>', 'let a stale leg serve; this may lose writes')
    .option('--incomplete', 'even if a copy to this leg has not ended')
    .option('-y, --yes', 'do not ask for confirmation')
    .option(...resource)
    .action(act(load, 'trust'));
  command(mirror, 'delete <group>', "forget a stopped group's mirror, to create a new one")
    .option('-y, --yes', 'do not ask for confirmation')
    .option(...resource)
    .action(act(load, 'deleteMirror'));
}

function addHelp(program: Command, act: Act): void {
  program
    .helpCommand('help [command]', 'show the help of a command')
    .command('problems [code]')
    .description('explain an error code, or list all of them')
    .option('--markdown', 'print a Markdown table')
    .action(act(() => import('./inspect/problems.ts'), 'problems'));
  command(program, 'completion <shell>', 'print tab completion for bash, zsh or fish').action(
    act(() => import('./completion.ts'), 'completion', program),
  );
  program
    .command('complete-names <kind>', { hidden: true })
    .action(act(() => import('./completion.ts'), 'completeNames'));
}
