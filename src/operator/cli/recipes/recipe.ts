/**
 * What all recipes share: a disk, its file system and a floating address. A recipe adds the service.
 *
 * Recipes are text, because their comments are for the operator who edits the file later.
 */

/** The operator's choices. Each value is safe as a word in YAML and in a shell. */
export type Site = {
  readonly group: string;
  /** The identity of the disk, in quotes. */
  readonly disk: string;
  /** The floating address with its prefix length, without it, and as it stands before a port. */
  readonly address: string;
  readonly ip: string;
  readonly host: string;
  readonly device: string;
  readonly virtualMac: boolean;
  /** Why the address is on a virtual MAC, or is not. */
  readonly macReason: string;
  readonly filesystem: string;
  /** The mount point. */
  readonly directory: string;
  /** A directory of the owner for sockets and PID files. A reboot empties it. */
  readonly run: string;
  readonly container: {
    readonly image: string;
    readonly engine: string;
    readonly port: number;
    readonly volume: string;
  };
};

export type Recipe = {
  readonly about: string;
  /** A mount point that the service dictates. */
  readonly directory?: string;
  /** The service acts on other machines, where no disk can fence it. */
  readonly waitsForLease?: boolean;
  write(site: Site): {
    /** The command that prepares a node with Debian. */
    readonly install: string;
    /** What the operator does after the first start. */
    readonly notes: readonly string[];
    /** The TCP ports of the service, unless its probe names them. */
    readonly ports?: readonly number[];
    /** A mount option without which the service loses acknowledged data. */
    readonly mountOption?: string;
    /** The resource that must run before the address appears. */
    readonly beforeAddress?: string;
    readonly resources: string;
  };
};

/** Ends each line that protects acknowledged data. The laboratory removes these lines to try the defaults. */
export const DURABLE = '# keeps acknowledged data';

/** The words before a command that runs as `user`. */
export const as = (user: string): readonly string[] => [
  'setpriv',
  `--reuid=${user}`,
  `--regid=${user}`,
  '--init-groups',
];

/** A shell script as a command in YAML, for a key that is indented by `depth`. */
export function script(depth: number, ...parts: readonly string[]): string {
  return `\n${indented(depth + 2, `- sh\n- -ec\n- |\n${indented(2, parts.join('\n'))}`)}`;
}

/** Shell lines that fill `path`.new and then rename it. So a power loss never leaves half of a first start. */
export function firstStart(path: string, fill: string): string {
  return `if [ ! -e ${path} ]; then
  new=${path}.new
  rm -rf $new
  mkdir -m 755 $new
${indented(2, fill)}
  sync -f $new
  mv $new ${path}
  sync -f ${path}
fi`;
}

/** Shell lines that give a tree to a user. chown changes the top last, so an interrupted run is repeated. */
export function ownedBy(owner: string, path: string): string {
  return `# A user may have another number on each node.
[ "$(stat -c %U:%G ${path})" = ${owner} ] || chown -hR ${owner} ${path}`;
}

export const RANDOM_PASSWORD = "$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')";

export function groupsFile(recipe: Recipe, site: Site): string {
  const { install, notes, ports, mountOption, beforeAddress, resources } = recipe.write(site);
  const header = [`${recipe.about}.`, '', 'Prepare every node:', `  ${install}`, '', ...notes];
  const storage = `- name: disk
  type: disk
  parameters:
    identity: ${site.disk}
    reservation-type: write-exclusive-registrants-only # works with one path and with multipath

- name: data
  type: filesystem
  parameters:
    disk: disk
    directory: ${site.directory}
    type: ${site.filesystem}
    options:
      - noatime${mountOption === undefined ? '' : `\n      - ${mountOption} ${DURABLE}`}`;
  const mac = `- name: mac
  type: virtual-mac
  parameters:
    parent: "${site.device}"`;
  const reason = site.macReason.replace(/\s+/g, ' ');
  const address = `# ${site.virtualMac ? 'With' : 'Without'} a virtual MAC, because ${reason}.
- name: address
  type: floating-ip${beforeAddress === undefined ? '' : `\n  needs: [${beforeAddress}]`}
  parameters:
    address: ${site.address}${ports === undefined ? '' : `\n    ${portsLine(ports)}`}
    ${site.virtualMac ? 'on: mac' : `device: "${site.device}"`}`;
  const wait = '\n    wait-for-lease: true # The disk cannot stop an old owner from sending.';
  const all = [storage, ...(site.virtualMac ? [mac] : []), address, resources];
  return `${header.map((line) => `# ${line}`.trim()).join('\n')}
groups:
  - name: "${site.group}"${recipe.waitsForLease ? wait : ''}
    resources:
${indented(6, all.join('\n\n'))}
`;
}

function portsLine(ports: readonly number[]): string {
  return `ports: [${ports.join(', ')}] # Each node checks that they are free and open.`;
}

function indented(depth: number, text: string): string {
  return text.replace(/^(?=.)/gm, ' '.repeat(depth));
}
