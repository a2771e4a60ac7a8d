/** The files that `holdfast recipe` prints. They are text, because their comments are for the operator. */

/** The operator's choices. Each value is safe as a word in YAML. */
export type Choices = {
  readonly group: string;
  /** The identity is in quotes, and the legs are a map in YAML. */
  readonly storage:
    | { readonly type: 'disk'; readonly identity: string }
    | { readonly type: 'mirror'; readonly legs: string }
    | { readonly type: 'replicated'; readonly nodes: readonly string[] };
  /** `shared`: one address with its prefix length. `routed`: one for each node, without it. */
  readonly network: { readonly kind: 'shared' | 'routed'; readonly addresses: readonly string[] };
  /** Undefined: the device that has the address's network. */
  readonly device: string | undefined;
  readonly virtualMac: boolean;
  /** Why the address is on a virtual MAC, or is not. */
  readonly macReason: string;
  /** The mount point, or the replicated directory. */
  readonly directory: string;
  readonly image: string;
  readonly engine: string;
  readonly port: number;
  /** The directories inside a container that hold its data. */
  readonly volumes: readonly string[];
  /** Who may use a server that has no login. These need quotes. */
  readonly clients: readonly string[];
};

/**
 * `ip` is the first address, and `host` is how it stands before a port. `data` and `run` are the directories of a
 * service.
 */
type Site = Choices & Readonly<Record<'ip' | 'host' | 'data' | 'run', string>>;

export type Recipe = {
  readonly about: string;
  /** A mount point that the service dictates. */
  readonly directory?: string;
  /** Its server is tied to one address, but a routed group has one for each node. */
  readonly needsOneAddress?: true;
  /** Its server has no login, so only the operator can say who may reach it. */
  readonly needsClients?: true;
  write(site: Site): {
    /** The command that prepares a node with Debian. */
    readonly install: string;
    /** What the operator does after the first start. */
    readonly notes: readonly string[];
    /** More keys of the group, of its file system and of its address. */
    readonly ofGroup?: string;
    readonly ofFilesystem?: string;
    readonly ofAddress?: string;
    readonly beforeAddress?: readonly string[];
    /** Default: the type that has the recipe's name. */
    readonly afterAddress?: readonly string[];
  };
};

/** Of PostgreSQL. */
export const RECOVERY_TIME = '20s';

const LIMITED_RECOVERY = [
  '  # Limits the crash recovery in a failover. A longer time, or none, allows more writes per second.',
  `  recovery-time: ${RECOVERY_TIME}`,
];

export const RECIPES: ReadonlyMap<string, Recipe> = new Map(
  Object.entries<Recipe>({
    postgresql: {
      about: 'A PostgreSQL database',
      write: ({ data, run, network, storage }) => ({
        install: 'apt install postgresql && systemctl disable --now postgresql',
        notes: [
          `The first start creates the database. Its settings are in ${data}. Set a password on the owner:`,
          `  su - postgres -c "psql -h ${run} -c '\\password'"`,
          ...(network.kind === 'routed'
            ? [
                `It admits only the owner's own subnets. Add those of the clients to ${data}/pg_hba.conf.`,
              ]
            : []),
        ],
        afterAddress: [
          '- type: postgresql',
          `  directory: ${data}`,
          ...(storage.type === 'replicated' ? [] : LIMITED_RECOVERY),
        ],
      }),
    },
    mariadb: {
      about: 'A MariaDB database',
      write: ({ data, run }) => ({
        install: 'apt install mariadb-server && systemctl disable --now mariadb',
        notes: [
          `The first start creates the database. Its settings are in ${data}/my.cnf.`,
          'Use InnoDB tables: MyISAM does not survive a crash. Create users as root on the owner:',
          `  mariadb -S ${run}/socket`,
        ],
      }),
    },
    redis: {
      about: 'A Redis server that syncs each write',
      write: ({ data }) => ({
        install: 'apt install redis-server && systemctl disable --now redis-server',
        notes: [
          `The first start writes a random password into ${data}/redis.conf. Add your settings there.`,
        ],
      }),
    },
    nginx: {
      about: 'An nginx web server',
      write: ({ data }) => ({
        install: 'apt install nginx && systemctl disable --now nginx',
        notes: [`Put pages into ${data}/www, and settings into ${data}/server.conf.`],
      }),
    },
    samba: {
      about: 'A Samba file server with the share "files"',
      write: ({ data, run }) => ({
        install: 'apt install samba smbclient && systemctl disable --now smbd nmbd',
        notes: [
          `The shares are in ${data}/shares.conf. Clients must open their files again after a failover.`,
          'A user needs the same uid on every node, and the group `users`. Then run on the owner:',
          `  smbpasswd -c ${run}/smb.conf -a NAME`,
        ],
      }),
    },
    nfs: {
      about: 'An NFS server whose clients keep their open files and locks',
      needsOneAddress: true,
      needsClients: true,
      write: ({ directory, ip, host, clients }) => ({
        install:
          'apt install nfs-kernel-server && systemctl mask --now nfs-server nfs-mountd nfsdcld rpc-statd',
        notes: [
          `After the first start, create directories for your users in ${directory}/files. On a client:`,
          `  mount -t nfs4 -o hard ${host}:/ /mnt`,
        ],
        ofAddress: ', ports: [2049]',
        beforeAddress: [
          `- { type: nfs-server, directory: ${directory}/server, address: "${ip}" }`,
          '- type: nfs-export',
          `  directory: ${directory}/files`,
          `  clients: ${quoted(clients)} # NFS has no login: these machines may read and write.`,
          '  options: [rw, sync, no_subtree_check, fsid=0]',
        ],
        afterAddress: [],
      }),
    },
    opensmtpd: {
      about: 'A mail server that delivers into maildirs',
      directory: '/var/spool/smtpd',
      write: ({ directory }) => ({
        install: 'apt install opensmtpd && systemctl disable --now opensmtpd',
        notes: [
          `After the first start, enter your domains in ${directory}/settings/rules.conf.`,
          'A recipient needs the same uid on every node. The server relays no mail.',
        ],
        ofGroup: '\n    wait-for-lease: true # The disk cannot stop an old owner from sending.',
        afterAddress: ['- { type: opensmtpd }'],
      }),
    },
    container: {
      about: 'A container with its data on the shared disk',
      write: ({ data, storage, host, image, engine, port, volumes }) => ({
        install: `apt install ${engine === 'docker' ? 'docker.io' : engine}`,
        notes: [
          "The container uses the node's network. Only its `volumes` move with the group, so all else is read-only.",
          'List a directory in `disposable` if the program must write there, and its files may be lost.',
          'If the program syncs its own data, remove the mount option `sync`: it makes writes slow.',
          'If it does not, use XFS, because ext4 hides an I/O error in a rename. For a new disk, run once:',
          storage.type === 'disk'
            ? `  holdfast disk format --type xfs ${storage.identity}`
            : '  holdfast mirror create GROUP, after you have added `fstype: xfs` to the file system',
        ],
        ofFilesystem: ', options: [sync]',
        afterAddress: [
          '- type: container',
          `  engine: ${engine}`,
          `  image: "${image}"`,
          ...volumeLines(data, volumes),
          '  options: [--read-only]',
          // Podman makes these writable by itself.
          ...(engine === 'podman' ? [] : ['  disposable: [/run, /tmp]']),
          `  readiness: { tcp: "${host}:${port}" } # Better: {http: URL}, or a command that logs in.`,
          '  start-timeout: 2min',
          '  stop-timeout: 1min',
        ],
      }),
    },
  }),
);

function volumeLines(data: string, volumes: readonly string[]): readonly string[] {
  if (volumes.length === 0)
    return [
      '  # If it keeps data, name their directory inside the container:',
      `  # recover: [mkdir, -p, ${data}]`,
      `  # volumes: ["${data}:/DIRECTORY"]`,
    ];
  const sources = volumes.map((_, at) => (at === 0 ? data : `${data}-${at + 1}`));
  return [
    `  recover: [mkdir, -p, ${sources.join(', ')}]`,
    `  volumes: ${quoted(volumes.map((volume, at) => `${sources[at]}:${volume}`))}`,
  ];
}

function storageLines({ storage, directory }: Choices, ofFilesystem: string): readonly string[] {
  if (storage.type === 'replicated')
    return [`- { type: replicated, directory: ${directory}, nodes: ${quoted(storage.nodes)} }`];
  return [
    storage.type === 'disk'
      ? `- { type: disk, identity: ${storage.identity} }`
      : `- { type: mirror, legs: ${storage.legs} }`,
    `- { type: filesystem, directory: ${directory}${ofFilesystem} }`,
  ];
}

function quoted(words: readonly string[]): string {
  return `[${words.map((word) => JSON.stringify(word)).join(', ')}]`;
}

const BEHIND_BALANCER = [
  "Give the load balancer all floating addresses as its targets, with a check of the service's port.",
  "Never check a node's own address: it may answer although the node does not serve.",
];

export function groupsFile(name: string, recipe: Recipe, choices: Choices): string {
  const { group, storage, network, device, directory, virtualMac, macReason } = choices;
  const [address = ''] = network.addresses;
  const isRouted = network.kind === 'routed';
  const [ip = ''] = address.split('/');
  const [data, run] = [`${directory}/data`, `/run/holdfast.${group}/${name}`];
  const own = recipe.write({
    ...choices,
    ip,
    host: ip.includes(':') ? `[${ip}]` : ip,
    data,
    run,
  });
  const { ofGroup = '', ofFilesystem = '', ofAddress = '' } = own;
  const header = [`${recipe.about}. Prepare every node:`, `  ${own.install}`, ...own.notes];
  if (storage.type === 'mirror')
    header.push(
      'Both disks must be empty. After `holdfast apply`, run this once on a node with a leg:',
      `  holdfast mirror create ${group}`,
    );
  if (storage.type === 'replicated')
    header.push(
      "Open the database's port between the two nodes. After `holdfast apply`, run this once:",
      `  holdfast mirror create ${group}`,
    );
  if (isRouted) header.push(...BEHIND_BALANCER);
  const choice = `# ${virtualMac ? 'With' : 'Without'} a virtual MAC, because ${macReason}.`;
  const onDevice = device === undefined || virtualMac ? '' : `, device: "${device}"`;
  const resources = [
    ...storageLines(choices, ofFilesystem),
    ...(device === undefined || isRouted ? [] : [choice.replace(/\s+/g, ' ')]),
    ...(virtualMac ? [`- { type: virtual-mac, parent: "${device}" }`] : []),
    ...(own.beforeAddress ?? []),
    ...network.addresses.map((written, at) =>
      isRouted
        ? `- { name: address-${at + 1}, type: floating-ip, address: ${written}, routed: true${onDevice}${ofAddress} }`
        : `- { type: floating-ip, address: ${written}${onDevice}${ofAddress} }`,
    ),
    ...(own.afterAddress ?? [`- { type: ${name}, directory: ${data} }`]),
  ];
  return [
    ...header.map((line) => `# ${line}`),
    `groups:\n  - name: "${group}"${ofGroup}\n    resources:`,
    ...resources.map((line) => `      ${line}`),
  ].join('\n');
}
