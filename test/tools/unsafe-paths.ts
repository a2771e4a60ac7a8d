/**
 * The house rule that root opens and changes nothing by a name that another user can swap (`tidy.test.ts`).
 *
 * A call passes if its path visibly lies where only root can write, or is the handle of a pinned file. Each other call
 * needs a reason here, and so does each command that changes files. The rule reads text, so it finds mistakes and not
 * tricks.
 */

type Source = { readonly path: string; readonly text: string };

/** They provide the operations. */
const PROVIDERS = /^src\/linux\/(files|descriptors|host\/(path-walk|trusted-path))\.ts$/;
/** They only tell an operator about commands. */
const ADVICE = /^src\/(lib\/problems\/|cli\/(doctor\/|guesses|groups\/recipes)|dashboard\/page\/)/;
/** Their `setup` runs each command as the service's user, unless they ask for `asRoot`. */
const WITH_OWN_USER = /^src\/resources\/services\/(postgresql|mariadb|mysql|mysql-family|redis)\//;

/** For each reason: the files, and how many of their calls and commands need it. */
export const PATH_EXCEPTIONS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'A variable holds a path in /proc, /sys or /etc, or the name of a node in /dev.': {
    'linux/disk/block-device.ts': 1,
    'linux/disk/capacity.ts': 1,
    'linux/disk/direct-io.ts': 1,
    'linux/disk/format.ts': 1,
    'linux/disk/gfs2.ts': 1,
    'linux/disk/held-files.ts': 1,
    'linux/disk/nfs-server.ts': 5,
    'linux/disk/known-disks.ts': 2,
    'linux/disk/nvme.ts': 1,
    'linux/disk/read-ahead.ts': 1,
    'linux/disk/sg-io.ts': 2,
    'linux/disk/superblock.ts': 1,
    'linux/disk/write-cache.ts': 1,
    'linux/host/accounts.ts': 1,
    'linux/host/boot-entries.ts': 1,
    'linux/host/kernel-log.ts': 1,
    'linux/host/watchdog.ts': 1,
    'linux/kernel-files.ts': 1,
    'linux/network/listening.ts': 1,
    'linux/network/nonlocal-bind.ts': 1,
    'linux/process/cgroup.ts': 8,
    'linux/process/task-limits.ts': 1,
    'mirror/kernel/kernel-mirror.ts': 6,
    'cli/doctor/machine.ts': 1,
    'resources/programs/nfs-export/agent.ts': 2,
  },
  "The path is an entry of root's own directory in /run or /var/cache.": {
    'fencing/devices/multipath/multipathd-gate.ts': 5,
    'linux/disk/gfs2-suspend.ts': 5,
    'linux/mapped-file.ts': 2,
    'linux/undo.ts': 3,
    'resources/services/changed-settings.ts': 5,
    'resources/services/local-clients.ts': 1,
    'resources/services/local-directories.ts': 1,
    'resources/services/remarks.ts': 1,
    'resources/programs/container/agent.ts': 1,
    'resources/programs/container/place.ts': 2,
    'resources/services/mysql-family/family.ts': 2,
    'resources/programs/nfs-server/agent.ts': 3,
    'resources/services/nginx/program.ts': 2,
    'resources/services/nginx/root-paths.ts': 1,
    'resources/programs/ocf/program.ts': 1,
    'resources/services/postgresql/program.ts': 2,
    'resources/services/postgresql/replication/own-settings.ts': 5,
    'resources/services/redis/program.ts': 2,
    'resources/services/samba/program.ts': 1,
    'resources/programs/systemd/drop-in.ts': 6,
    'volume/gfs2/anchor.ts': 3,
    'volume/gfs2/gfs2-mount.ts': 3,
    'volume/gfs2/preflight.ts': 1,
  },
  "The step runs as the service's user, or on a path that is pinned or has passed `requireProtected`.":
    {
      'linux/process/portable-commands.ts': 1,
      'resources/services/certificate.ts': 2,
      'resources/services/data-directory.ts': 3,
      'resources/services/includes.ts': 1,
      'resources/services/local-clients.ts': 1,
      'resources/services/opening.ts': 1,
      'resources/services/setup.ts': 7,
      'resources/services/stamp.ts': 2,
      'resources/services/trial.ts': 2,
      'resources/services/nginx/own-configuration.ts': 1,
      'resources/services/nginx/program.ts': 1,
      'resources/services/opensmtpd/spool.ts': 3,
      'resources/services/samba/program.ts': 1,
    },
  "These are the node's own files: its code, configuration, data directory and socket. See SECURITY.md.":
    {
      'config/new-file.ts': 1,
      'conversion/early-log.ts': 1,
      'conversion/node.ts': 6,
      'daemon/owner/io/production-agents.ts': 1,
      'daemon/raft/io/address-file.ts': 1,
      'daemon/raft/io/data-format.ts': 3,
      'daemon/raft/io/durable-length.ts': 2,
      'daemon/raft/io/first-start.ts': 1,
      'daemon/raft/io/log-reserve.ts': 2,
      'daemon/raft/io/open-database.ts': 5,
      'daemon/raft/io/snapshot-file.ts': 5,
      'daemon/raft/io/watermark-file.ts': 5,
      'daemon/trace/trace-file.ts': 4,
      'daemon/witness/io/network/records.ts': 7,
      'lease/guardian/left-over.ts': 4,
      'lease/guardian/succession.ts': 3,
      'linux/host/release.ts': 1,
      'linux/process/long-lived.ts': 1,
      'linux/process/log-files.ts': 2,
      'linux/process/log-keeper.ts': 1,
      'linux/process/program-log.ts': 14,
      'mesh/identity.ts': 6,
      'cli/doctor/data-directory.ts': 2,
      'cli/setup/new-node.ts': 3,
      'cli/setup/old-node.ts': 6,
      'dashboard/assets.ts': 1,
      'dashboard/settings.ts': 3,
      'operator/server/socket.ts': 4,
      'resources/programs/steps/agent.ts': 6,
    },
  "The files lie in a new directory of mode 0700, or are the node's own.": {
    'cli/debug/report.ts': 9,
    'dashboard/certificate.ts': 9,
  },
  'The open takes only a directory, and makes no name in it.': {
    'linux/disk/bare-directory.ts': 1,
    'linux/disk/ext-errors.ts': 1,
    'linux/disk/mount-writes.ts': 1,
  },
  'It reads only /proc, and pins each other path with O_PATH itself.': {
    'linux/disk/unmounter/main.js': 6,
  },
  "The path is in the demo's own temporary directory, which only its user can enter.": {
    'demo/cluster/embedded-config.ts': 2,
    'demo/cluster/leftovers.ts': 4,
    'demo/cluster/local-cluster.ts': 3,
    'demo/cluster/segment.ts': 2,
    'demo/playground/playground.ts': 2,
    'demo/playground/shell.ts': 2,
  },
  'Only tests and the example for Docker name this file, by an option.': {
    'demo/disk/server.ts': 3,
    'demo/ledger/load-generator.ts': 1,
  },
  'The operator names this input, and it is only read.': {
    'linux/input.ts': 1,
  },
};

const FILE_MODULE = /'(node:fs(\/promises)?|[./]+(linux\/)?(files|descriptors)\.ts)'/.source;
const NAMED_IMPORT = new RegExp(`import \\{([^}]*)\\} from ${FILE_MODULE}`, 'g');
const WHOLE_IMPORT = new RegExp(`import( (\\* as )?\\w+ from |\\()${FILE_MODULE}`);

const BY_NAME = new Set(
  `open openInThreadPool readFile createReadStream writeFile appendFile createWriteStream truncate copyFile cp mkdir
  mkdtemp rename rm rmdir unlink link symlink chown lchown chmod lchmod utimes lutimes`.split(
    /\s+/,
  ),
);
const WITH_TWO_PATHS = new Set(['rename', 'copyFile', 'cp', 'link']);
/** These calls follow no link at the end of a path, so they may name an entry of a pinned directory. */
const ON_THE_ENTRY = new Set(['mkdir', 'rename', 'rm', 'rmdir', 'unlink', 'symlink']);

const OF_ROOT = /^\/(proc|sys|dev|run|etc)(\/|$)/;
const OF_USERS =
  /^\/(dev\/(shm|mqueue)|run\/(lock|user)|proc\/.*\/(root|cwd|exe|fd|map_files))(\/|$)/;
const HANDLE = /^(\w+\.)?handle$/;
const ENTRY_OF_HANDLE = /^`\$\{(\w+\.)?handle\}\/[^/]+`$/;

const PROGRAM =
  '(?:chown|chgrp|chmod|setfacl|install|mkdir|mknod|touch|truncate|tee|dd|tar|cp|mv|ln|rm|rmdir)';
/** As the first word of an argument list. */
const IN_ARGV = `(?<!'(?:podman|docker)', )'(?:/usr)?(?:/bin/)?${PROGRAM}',|gnuProgram\\('${PROGRAM}'`;
/** As the first word of a shell's command. */
const IN_SCRIPT = `(?<=(?:^|['\`;&|{]|then|do|exec|execdir) *)${PROGRAM} (?:[-"$/\\d]|[io]f=|\\S+ ["$/])`;
const COMMAND = new RegExp(`${IN_ARGV}|${IN_SCRIPT}`, 'gm');
const AS_ROOT =
  /\basRoot\s*\.(?:run|feed|addFile|addDirectory|generate|output(?=\('(?:install|ln)'))\(/g;

const REMEDY =
  '(use linux/host/trusted-path.ts, or correct the reasons in test/tools/unsafe-paths.ts)';

/** `text` has no comments. */
export function unsafePathProblems({ path, text }: Source): string[] {
  if (PROVIDERS.test(path)) return [];
  if (WHOLE_IMPORT.test(text)) return [`${path}: import each file operation by its name`];
  const commands = ADVICE.test(path)
    ? []
    : (text.match(WITH_OWN_USER.test(path) ? AS_ROOT : COMMAND) ?? []);
  const found = [...unprovenCalls(text), ...commands];
  const allowed = Object.values(PATH_EXCEPTIONS).reduce(
    (sum, files) => sum + (files[path.slice(4)] ?? 0),
    0,
  );
  if (found.length === allowed) return [];
  return [
    `${path}: trusts a name in ${found.length} places, not ${allowed}: ${found.join(' ')} ${REMEDY}`,
  ];
}

function unprovenCalls(text: string): string[] {
  const imported = [...text.matchAll(NAMED_IMPORT)].flatMap(([, names = '']) => names.split(','));
  return imported.flatMap((specifier) => {
    const [exported = '', local = exported] = specifier.trim().split(' as ');
    const operation = exported.replace(/Sync$/, '');
    if (!BY_NAME.has(operation)) return [];
    const argument = '\\s*(`[^`]*`|[^,()]*)';
    const call = `(?<![.#\\w]|async )${local}\\(${argument}(?:,${argument})?|\\(${local}\\)`;
    return [...text.matchAll(new RegExp(call, 'g'))].flatMap((match) => {
      const [, first = '', second = ''] = match;
      const only = operation === 'symlink' ? second : first;
      const paths = WITH_TWO_PATHS.has(operation) ? [first, second] : [only];
      // Node descends a tree by names.
      const descends = /^[^;]*recursive/.test(text.slice(match.index));
      const isPinned = (path: string) =>
        HANDLE.test(path) || (ON_THE_ENTRY.has(operation) && ENTRY_OF_HANDLE.test(path));
      const isSafe = (path: string) => (isPinned(path) && !descends) || isOfRoot(path, text);
      return paths.every(isSafe) ? [] : [`${local}(${only})`];
    });
  });
}

function isOfRoot(argument: string, text: string): boolean {
  const constant = (name: string): string =>
    new RegExp(`const ${name} = ['\`]([^'\`]*)`).exec(text)?.[1] ?? '?';
  const expand = (start: string): string =>
    start.replace(/^\$\{(\w+)\}/, (_, name: string) => expand(constant(name)));
  const literal = /^['`](.*)['`]$/.exec(argument)?.[1] ?? '';
  const path = expand(/^\w+$/.test(argument) ? constant(argument) : literal);
  return OF_ROOT.test(path) && !OF_USERS.test(path);
}
