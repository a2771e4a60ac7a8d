/**
 * All commands of `holdfast` with their options. `help.ts` adds the longer help texts.
 *
 * `act(file, 'name')` calls that function with the context, the arguments and the options. The file is loaded only
 * then, so that `holdfast status` starts quickly and the daemon stays small.
 */

import { Command, Option } from 'commander';
import { WITNESS_OPTIONS } from '../../daemon/witness/network/argv.ts';
import { type CommandContext, contextOf } from './command.ts';
import type { ExitCode } from './exit-codes.ts';
import { addLongHelp } from './help.ts';
import type { LoadDaemon } from './local.ts';
import { collect, count, duration, durationOption, integer, waiting } from './option-values.ts';
import { SERVICE_FILE, USUAL_DIRECTORY } from './systemd-unit.ts';

type Action = (context: CommandContext, ...args: never[]) => Promise<ExitCode>;
/** `first` are passed before the arguments from the command line. */
type Act = <Name extends string>(
  load: () => Promise<Record<NoInfer<Name>, Action>>,
  name: Name,
  ...first: unknown[]
) => (...args: unknown[]) => Promise<void>;

const questions = () => import('./ask.ts');
const orders = () => import('./act.ts');
const local = () => import('./local.ts');

const CONFIG = ['--config <file>', 'the configuration file'] as const;
const NODE = ['--node <name>', 'which member this is, if one file serves all nodes'] as const;
const DATA = ['--data-directory <path>', "the directory for this node's key and log"] as const;
const PUBLIC = [
  '--public <device>',
  'try whether a virtual MAC works on this network device',
] as const;
const DEVICE = ['<device>', '/dev/…, an identity (naa.6001405…), or emulated:SOCKET#LUN'] as const;

/** `ended` receives the exit status of the command. `daemon` loads the code that `run` starts. */
export function createProgram(
  version: string,
  ended: (code: ExitCode) => void,
  daemon: LoadDaemon,
): Command {
  const program = new Command('holdfast')
    .description('A high-availability failover cluster for disks, addresses and applications')
    .version(version)
    .option('--socket <path>', "the daemon's socket (default: /run/holdfast/holdfast.sock)")
    .option('--json', 'print one line of JSON')
    .option('--because <words>', 'record this reason in the history, with your name')
    .option('--no-color', 'print no colours')
    .showHelpAfterError('(see `holdfast --help`)')
    .exitOverride();
  const act: Act = (load, name, ...first) => {
    return async (...args) => {
      const action = (await load())[name];
      ended(await action(contextOf(program.opts()), ...([...first, ...args] as never[])));
    };
  };
  addQuestions(program.commandsGroup('Look at the cluster:'), act);
  addGroups(program.commandsGroup('Define and move groups:'), act);
  addRecipe(program, act);
  addModes(program.commandsGroup('Set modes:'), act);
  addMembership(program.commandsGroup('Add and remove nodes:'), act);
  addWitness(command(program, 'witness', 'run or choose the third voter for two servers'), act);
  addRecovery(program.commandsGroup('Prepare for a disaster, and recover:'), act);
  addLocal(program.commandsGroup('Work on this machine:'), act, daemon);
  addDisk(command(program, 'disk', 'list the disks; test, release or format an unused one'), act);
  addHelp(program.commandsGroup('Get help:'), act);
  addLongHelp(program);
  return program;
}

function command(parent: Command, usage: string, description: string): Command {
  return parent.command(usage).description(description);
}

function addQuestions(program: Command, act: Act): void {
  const overviews = [
    ['status', 'show whether all is served, and what is in danger'],
    ['members', 'show the members, their versions and their interconnects'],
    ['groups', 'show owner, epoch and phase of each failover group'],
    ['volumes', 'show which nodes have mounted each volume'],
  ] as const;
  for (const [name, description] of overviews) {
    command(program, name, description)
      .option('--current', 'ask a majority first; exit with status 4 if none answers')
      .action(act(questions, name));
  }
  command(
    program,
    'why <subject>',
    'explain the state of a group, a volume or a node, or the `timeouts`',
  ).action(act(questions, 'why'));
  command(
    program,
    'logs <group>',
    "show the output of a group's programs, from the node that ran it last",
  )
    .option('-f, --follow', 'keep printing, also after the group has moved')
    .option('-n, --lines <count>', 'the newest lines of each resource, within 16 KiB', count, 50)
    .option('--node <node>', 'the output on this node')
    .option('--resource <resource>', 'only this resource')
    .action(act(() => import('./logs.ts'), 'logs'));
  command(
    program,
    'timeline [group-or-volume]',
    'draw the phases of the newest failovers as bar charts',
  )
    .option('--last <count>', 'the number of failovers', count, 1)
    .option('--svg <file>', 'write the newest chart to an SVG file; - means stdout')
    .action(act(questions, 'timeline'));
  command(program, 'history', 'show the newest entries of the replicated history')
    .option('--limit <count>', 'the number of entries', count, 50)
    .option('--group <group>', 'only entries about this group')
    .option('--volume <volume>', 'only entries about this volume')
    .option('--node <node>', 'only entries about this node')
    .action(act(questions, 'history'));
  command(program, 'watch', 'print events as they happen')
    .option('--after <index>', 'begin with the history entries after this log index', count)
    .option('--status', 'redraw the whole status instead')
    .action(act(() => import('./watch.ts'), 'watch'));
  addDashboard(command(program, 'dashboard', 'show the cluster in a browser'), act);
  command(program, 'plan', 'show what the cluster would do, without doing it')
    .option('--if <event>', 'assume this event, such as "node2 dies"; can be repeated', collect)
    .option('--save <file>', "save the cluster's state for --from")
    .option('--from <file>', 'plan from a saved state, without a daemon')
    .action(act(() => import('./plan.ts'), 'plan'));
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
    .option('--move <group...>', "may also move, stop and start them; with '*' also take nodes out")
    .option('--define <group...>', 'may also edit them, and so run commands as root on every node')
    .option('--new-password', 'replace the password with a random one')
    .option('--password-stdin', 'read your own password from stdin')
    .option('--remove', 'remove the account, and end its sessions');
}

function addGroups(program: Command, act: Act): void {
  command(
    program,
    'show [group-or-volume]',
    'print one group or volume, or all, as YAML that `apply` takes',
  ).action(act(() => import('./show.ts'), 'show'));
  waiting(program.command('apply'))
    .description('change groups, volumes, timeouts, interconnects or addresses from a file')
    .option('-f, --file <file>', 'a YAML file with the keys below')
    .option(
      '--prune',
      'delete the groups that the file does not name; volumes too, if it has `volumes:`',
    )
    .option('--rollback <group>', "instead of a file: restore the group's previous definition")
    .option('--revision <number>', 'with --rollback: restore this revision', Number)
    .option('--dry-run', 'only show the changes')
    .option('--yes', 'allow changes that stop a running group')
    .option('--cut-off', "allow a change of a member's last working interconnect")
    .action(act(() => import('./apply.ts'), 'apply'));
  command(program, 'import <file...>', "translate a Pacemaker cluster's configuration into groups")
    .option('-o, --output <file>', 'the file to write', 'groups.yaml')
    .option('--device <name>', 'the network device for addresses that name none')
    .option('--compare <file>', 'only compare the placement with this output of crm_simulate')
    .option('--count', 'only count what can be translated; takes many files')
    .action(act(() => import('./import.ts'), 'importCluster'));
  waiting(program.command('move <group> [node]'))
    .description('stop a group cleanly and start it on another node')
    .addOption(durationOption('--for', 'how long it prefers that node; 0s: not at all', '8h'))
    .action(act(orders, 'move'));
  command(program, 'unmove <group>', 'clear the location preference that a move has set').action(
    act(orders, 'unmove'),
  );
  waiting(program.command('cleanup [group]'))
    .description('forget the failures of a group, so that each node may try it again')
    .option('--node <node>', 'instead, forget how often this node has died')
    .addOption(
      new Option(
        '--accept-late-writes',
        'vouch that no write of an earlier owner can still land',
      ).conflicts('node'),
    )
    .action(act(orders, 'cleanup'));
  const data = command(program, 'data', 'accept restored, upgraded or new data for a service');
  waiting(data.command('accept <group> [resource]'))
    .description('let a service adopt the data that its next start finds')
    .option('--empty', 'if it finds none, let it create empty data')
    .action(act(orders, 'acceptData'));
  command(program, 'drill <group> [node]', 'move a group and check the time against its budgets')
    .option('--within <duration>', "the total budget, instead of the group's own", duration)
    .option('--back', 'move the group back afterwards')
    .addOption(durationOption('--timeout', 'how long to wait', '5min'))
    .action(act(() => import('./drill.ts'), 'drill'));
}

function addRecipe(program: Command, act: Act): void {
  const engines = ['podman', 'docker', 'containerd'];
  command(
    program,
    'recipe [name]',
    'print the file of a group for a common service; or list the recipes',
  )
    .option('--disk <identity>', 'the shared disk, such as naa.6001405…')
    .option('--address <ip/prefix>', "a free address in the clients' network")
    .option('--device <device>', "the nodes' device (default: the one in that network)")
    .option('--virtual-mac', 'move a MAC address too (default: if a trial on --device succeeds)')
    .option('--no-virtual-mac', 'put the address on the device itself, and send no trial')
    .option('--group <name>', "the name of the group (default: the recipe's name)")
    .option('--directory <path>', 'the mount point (default: /srv/GROUP)')
    .option('--image <image>', 'container: its image')
    .addOption(
      new Option('--engine <engine>', 'container: its engine').choices(engines).default('podman'),
    )
    .option('--port <port>', 'container: the TCP port on which it answers', integer(1, 65_535), 80)
    .option('--volume <path>', 'container: where it keeps its data', '/data')
    .action(act(() => import('./recipe.ts'), 'recipe'));
}

function addModes(program: Command, act: Act): void {
  const mode = (name: string, description: string): Command =>
    waiting(program.command(`${name} [node]`))
      .description(description)
      .option('--group <group>', 'a group instead of a node')
      .option('--cluster', 'the whole cluster')
      .action(act(orders, 'setMode', name));
  const resource = ['--resource <resource>', 'only this resource of the group'] as const;
  const volume = ['--volume <volume>', 'a volume instead of a node'] as const;
  mode('standby', 'take a node out: move its groups away; or stop a group or volume').option(
    ...volume,
  );
  command(program, 'reboot <node>', 'move the groups away, reboot the node and bring it back')
    .option('--cancel', 'cancel the reboot, and give the node its former mode')
    .option('--no-wait', 'only queue the reboot')
    .addOption(durationOption('--timeout', 'how long to wait', '30min'))
    .action(act(() => import('./reboot.ts'), 'reboot'));
  mode('online', 'return a node, group or volume to normal service')
    .option(...volume)
    .option(...resource);
  mode('maintenance', 'keep groups running, but do not monitor or move them')
    .option(...resource)
    .option('--up-to <resource>', 'run only this resource of the group, and what it needs');
  command(
    program,
    'disarm',
    'keep groups running while the nodes cannot hear each other; no failover',
  )
    .addOption(durationOption('--for', 'how long, from 10s to 12h', '30min'))
    .action(act(orders, 'disarm'));
  command(program, 'arm', 'end a disarm early')
    .option('--group <group>', 'with --force: vouch only for the machine that ran this group')
    .option('--force', 'do not wait for a silent owner; its machine must be off')
    .action(act(orders, 'arm'));
}

function addMembership(program: Command, act: Act): void {
  withNewNodeOptions(program.command('init'))
    .description('create a cluster with this machine as its first node')
    .option('--cluster <name>', 'the name of the cluster')
    .option(
      '--detection <duration>',
      'a silent machine is dead after this time (default: 100ms, or 1s on a virtual machine)',
      duration,
    )
    .option(
      '--lease <duration>',
      'how long an owner serves without a renewal (default: 6s)',
      duration,
    )
    .option('--witness <address>', 'the third voter for two servers: disk:IDENTITY or HOST:PORT')
    .option('--invite <node...>', 'with --start: print a join command and a token for each node')
    .option(...PUBLIC)
    .action(act(() => import('./init.ts'), 'init'));
  command(program, 'invite', 'make a token that lets one new node join')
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
    .action(act(() => import('./invite.ts'), 'invite'));
  withNewNodeOptions(program.command('join'))
    .description('add this machine to a cluster, with a token from `invite`')
    .addOption(
      new Option('--replace <node>', 'take the name, number and place of this member').conflicts(
        'node',
      ),
    )
    // `join` itself refuses a token in the arguments, and says how to revoke it.
    .allowExcessArguments()
    .action(act(() => import('./join.ts'), 'join'));
  command(
    program,
    'inherit <node>',
    'let a node use the initiator name of a removed machine that is off for good',
  ).action(act(orders, 'inherit'));
  const roles = [
    ['leave', 'leaving', "move a member's groups away, then remove the member"],
    ['promote', 'voter', 'make a member a voter, once it has the whole log'],
    ['demote', 'learner', 'make a member a learner, which does not vote'],
  ] as const;
  for (const [name, role, description] of roles) {
    command(program, `${name} <node>`, description)
      .option('--force', 'accept it even if no majority of the remaining voters is reachable')
      .action(act(orders, 'setRole', role));
  }
}

function addWitness(witness: Command, act: Act): void {
  const load = () => import('./witness.ts');
  const serve = witness
    .command('serve', { isDefault: true })
    .description('be a network witness (the default)')
    .action(act(load, 'serve'));
  for (const [name, [value, meaning, usual]] of Object.entries(WITNESS_OPTIONS)) {
    serve.option(`--${name} ${value}`, meaning, usual);
  }
  command(
    witness,
    'use <address>',
    "make disk:IDENTITY or HOST:PORT this cluster's witness",
  ).action(act(load, 'use'));
  command(witness, 'remove', "take this cluster's witness away").action(act(load, 'remove'));
}

function addRecovery(program: Command, act: Act): void {
  command(program, 'backup <file>', 'save members, groups and settings in one file')
    .option(...CONFIG, SERVICE_FILE)
    .action(act(() => import('./backup.ts'), 'backup'));
  withNewNodeOptions(program.command('restore <file>'))
    .description('set a cluster up again from a backup, after all nodes are lost')
    .option('--force', 'really restore; first make sure that no old node can come back')
    .action(act(() => import('./restore.ts'), 'restore'));
  command(program, 'recover', 'restart from one survivor after the majority is lost for good')
    .requiredOption(...CONFIG)
    .option(...NODE)
    .option(...DATA)
    .option('--show', "only show how far this node's log goes")
    .option('--force', 'really recover; stop the daemon first')
    .action(act(() => import('./recover.ts'), 'recover'));
}

function withNewNodeOptions(plain: Command): Command {
  return plain
    .option('--node <name>', 'the name of this node')
    .option('--address <interconnect=host:port>', 'its address; one for each interconnect', collect)
    .option(...DATA, USUAL_DIRECTORY)
    .option('--config <file>', 'the file to write (default: holdfast.yaml in the data directory)')
    .option('--start', `write ${SERVICE_FILE}, and start the systemd service`);
}

function addLocal(program: Command, act: Act, daemon: LoadDaemon): void {
  command(program, 'run', 'run the daemon of this node in the foreground')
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
  command(program, 'doctor', 'check everything that a failover needs on this machine')
    .option('--config <file>', `this node's file (default: ${SERVICE_FILE})`)
    .option(...NODE)
    .option(...PUBLIC)
    .action(act(() => import('./doctor/doctor.ts'), 'doctor'));
  command(program, 'report [file]', 'pack logs, trace, state and history for a person who helps')
    .option(...CONFIG, SERVICE_FILE)
    .option(...NODE)
    .action(act(() => import('./report.ts'), 'report'));
  command(program, 'identity', "print this node's peer id; create its key if there is none")
    .requiredOption(...DATA)
    .action(act(local, 'identity'));
  command(program, 'replay', 'play a trace again, and show the first effect that differs')
    .argument('<trace>', 'a directory such as /var/lib/holdfast/trace, or one of its files')
    .option('--list', 'print the events and their effects')
    .option('--all', 'print heartbeats and other routine events too')
    .option('--node <name>', 'replay only this node')
    .option('--from <ms>', 'print from this time on', Number)
    .action(act(() => import('./replay.ts'), 'replay'));
  const config = command(program, 'config', 'check a configuration file');
  command(config, 'check <file>', 'list the mistakes in the file of a node, or in a file of groups')
    .option('--node <name>', 'check the file for this member')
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
  ).action(act(() => import('./disk-list.ts'), 'diskList'));
  command(disk, 'verify', 'test whether a disk supports fencing; destroys no data')
    .argument(...DEVICE)
    .option('--with <node>', 'use this node, through ssh, as the second initiator')
    .option('--with-command <command>', 'instead of ssh: a command that runs `disk attend` there')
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
    .action(act(() => import('./disk-verify.ts'), 'verifyDisk'));
  command(disk, 'attend', 'act as the second initiator; `disk verify --with` starts this')
    .argument(...DEVICE)
    .option('--initiator <name>', 'the initiator port on an emulated disk', 'attend')
    .action(act(() => import('./disk-verify.ts'), 'attendDisk'));
  command(disk, 'release', 'list the reservation keys of a disk; remove them with --force')
    .argument(...DEVICE)
    .option('--force', 'remove the keys; first make sure that no former owner can come back')
    .action(act(() => import('./disk-upkeep.ts'), 'releaseDisk'));
  command(disk, 'format', 'make a file system with a small journal on an unused disk')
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
    .action(act(() => import('./disk-upkeep.ts'), 'formatDisk'));
  command(disk, 'prepare [group]', 'make the partitions, volumes, LUKS and file systems of a group')
    .requiredOption('-f, --file <file>', 'the file that defines the group, as for `apply`')
    .option('--yes', 'make them; without this, only show the plan')
    .option('--force', 'overwrite disks that hold data')
    .option('--node <name>', 'this node, for `per-node` values (default: the host name)')
    .action(act(() => import('./disk-prepare.ts'), 'prepareDisks'));
}

function addHelp(program: Command, act: Act): void {
  program
    .helpCommand('help [command]', 'show the help of a command')
    .command('problems [code]')
    .description('explain a problem code, or all of them')
    .option('--markdown', 'print a Markdown table')
    .action(act(() => import('./problems.ts'), 'problems'));
  command(
    program,
    'completion <shell>',
    'print the completion script for bash, zsh or fish',
  ).action(act(() => import('./completion.ts'), 'completion', program));
  program
    .command('complete-names <kind>', { hidden: true })
    .action(act(() => import('./completion.ts'), 'completeNames'));
}
