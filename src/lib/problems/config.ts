/** The problem codes about the configuration files. */
import type { ProblemTable } from './table.ts';

export const CONFIG = {
  CONFIG_NOT_FOUND: {
    cause: 'the configuration file cannot be read',
    remedy: 'correct the path of the file, or make the file readable for this user',
  },
  NOT_UTF8: {
    cause: 'the text is not UTF-8, and Holdfast reads no other encoding',
    remedy:
      'save it as UTF-8, or convert it: `file FILE` names its encoding, and ' +
      '`iconv -f LATIN1 -t UTF-8 FILE` or `iconv -f UTF-16 -t UTF-8 FILE` prints it in UTF-8',
  },
  IMPORT_NOT_WRITTEN: {
    cause: 'the groups file cannot be created; the import never overwrites a file',
    remedy: 'name a new file in a writable directory with --output',
  },
  IMPORT_TOO_LARGE: {
    cause: "Pacemaker's configuration is past a limit of the import",
    remedy:
      'import the output of `pcs cluster cib --config`, which has no status, or import it in parts',
  },
  IMPORT_UNREADABLE: {
    cause: "the input is not a Pacemaker cluster's configuration or status",
    remedy: 'save the whole output of `pcs cluster cib` or `crm configure show`, and import that',
  },
  CONFIG_SYNTAX: {
    cause: 'the configuration file is not well-formed YAML',
    remedy: 'correct the line named here; `holdfast config check FILE` checks it again',
  },
  CONFIG_CHARACTER: {
    cause: 'the configuration has an invisible character or a typographic quote',
    remedy: 'type the place that is named here again, instead of pasting it',
  },
  CONFIG_TOO_LARGE: {
    cause: 'the configuration file, or a group in it, exceeds a limit',
    remedy:
      'check that this is the right file, or split it; docs/reference/sizes.md lists the limits',
  },
  CONFIG_UNKNOWN_KEY: {
    cause: 'the configuration has an unknown key',
    remedy: 'correct its spelling or remove it',
  },
  CONFIG_INVALID: {
    cause: 'a value of the configuration is missing or invalid',
    remedy: 'correct the value; config/three-nodes.yaml explains each key',
  },
  CONFIG_EXISTS: {
    cause: 'the configuration file already exists, and the command did not overwrite it',
    remedy: 'name another file (`--config`), or move the old one away; then repeat the command',
  },
  CONFIG_UNWRITABLE: {
    cause: 'the new configuration cannot be written',
    remedy: 'check path, permissions and free space, then repeat the command with the same token',
  },
  DURATION_WITHOUT_UNIT: {
    cause: 'a duration was written as a bare number, which older releases read as milliseconds',
    remedy: 'write it with its unit, such as 120s or 500ms',
  },
  CONFIG_UNWISE: {
    cause: 'the configuration is valid, but gives less protection than you may expect',
    remedy: 'review the setting, and change it unless you chose it deliberately',
  },
  DUPLICATE_NAME: {
    cause: 'two entries of the configuration have the same name, number or identity',
    remedy: 'change one of them; the message names the first use',
  },
  DUPLICATE_ADDRESS: {
    cause:
      'the same address, disk, directory or unit is used twice, or the directories of two groups are nested',
    remedy:
      'use each only once; the message names the first use; to swap two, remove one of them first',
  },
  CYCLIC_DEPENDENCY: {
    cause: 'the dependencies of a group form a cycle, so no resource in it can start first',
    remedy: 'remove one `needs` from the cycle',
  },
  UNKNOWN_DEPENDENCY: {
    cause: 'a resource refers to one that its group does not define',
    remedy: 'correct the name, or define the resource in the same group',
  },
  UNKNOWN_RESOURCE_TYPE: {
    cause: 'no resource agent of this type exists',
    remedy: 'use one of the types that the message lists',
    lasts: true,
  },
  BARRIER_REFUSED: {
    cause: 'a mount option turns off write barriers, so fsync would not make data durable',
    remedy: 'remove the option; a failover would lose acknowledged data',
    lasts: true,
  },
  NO_JOURNAL: {
    cause: 'the file system has no journal to replay at mount time',
    remedy: 'use ext4, XFS or Btrfs with its journal; a failover has no time for a full check',
    lasts: true,
  },
  NODE_NOT_IN_MEMBERS: {
    cause: 'the configuration names a node that is not among its members',
    remedy: 'name one of the members with --node or `node:`, or add it to `members:`',
  },
  TOO_FEW_INTERCONNECTS: {
    cause: 'the nodes need at least one interconnect',
    remedy: 'name a network that connects the nodes in `interconnects:`',
  },
  TOO_MANY_GROUPS: {
    cause: 'this many groups would create enough work to delay the heartbeats',
    remedy: 'delete groups first, or use a second cluster',
  },
  TIMEOUTS_INVALID: {
    cause: 'a cluster cannot run with these timeouts',
    remedy: 'change that value; `lease` must be at least three times `detection`',
  },
  MTU_MISMATCH: {
    cause:
      'a device on the network path has a smaller MTU than this node, and silently drops large packets',
    remedy:
      'set the same MTU on all NICs and switch ports of that network; `ip link` shows the MTU',
  },
  NO_PULSE: {
    cause:
      'the pings between the nodes (the pulse) get no reply, so a failover has to wait until the lease expires',
    remedy: 'allow ICMP echo on the interconnects, and give each daemon CAP_NET_RAW',
  },
} as const satisfies ProblemTable;
