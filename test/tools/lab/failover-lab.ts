/**
 * A whole cluster in the laboratory, with its clients: what every scenario and the demonstration
 * need. It knows how to ask and how to wait; what must hold is said by whoever uses it.
 */

import { HISTORY_LIMIT, type HistoryEntry } from '../../../src/cluster/state.ts';
import type { Timeouts } from '../../../src/cluster/timing.ts';
import { Load } from '../../../src/demo/ledger/load.ts';
import type { ClusterStatus, GroupStatus, Timeline } from '../../../src/operator/api/operator.ts';
import { Background } from './background.ts';
import { type ClusterOptions, LabCluster } from './cluster.ts';
import { askSocket, bundledCommand, daemonCommand } from './daemon-command.ts';
import { guestAddress, until } from './kernel/index.ts';
import type { Lab, Machine } from './lab.ts';
import {
  FLOATING_IP,
  GROUP,
  GUEST_TIMEOUTS,
  installLedger,
  type LabConfigOptions,
  LEDGER_PORT,
  labConfig,
  makeIdentities,
} from './lab-config.ts';
import { bundledProgram, holdfastCommand } from './program.ts';

export type FailoverLabOptions = {
  readonly lab: Lab;
  readonly clusterName?: string;
  /** The group that `group` and `served` ask about. Default: GROUP. */
  readonly groupName?: string;
  readonly hostOf?: LabConfigOptions['hostOf'];
  readonly sabotage?: string | undefined;
  /** Without: GUEST_TIMEOUTS. */
  readonly timeouts?: Timeouts | undefined;
  readonly application?: object | undefined;
  /** From `witnessOn`. */
  readonly witness?: string | undefined;
  readonly groups?: readonly object[] | undefined;
  readonly emptyGroups?: number | undefined;
  /** Their LUNs are formatted already. */
  readonly volumes?: readonly object[] | undefined;
  /** Further resources of the group. */
  readonly more?: readonly object[] | undefined;
  /** Further keys of the group, such as `restarts`. */
  readonly policy?: object | undefined;
  /** The device has to be there already. */
  readonly watchdog?: { readonly device: string; readonly timeout: string } | undefined;
  /** Called when the LUN is formatted and no daemon runs yet. */
  readonly prepare?: () => Promise<void>;
  /** Prepares a node before its daemon starts: at first, and after each later boot. */
  readonly afterBoot?: ((node: Machine) => Promise<unknown>) | undefined;
  /** The daemons run under systemd, with these further variables. */
  readonly underSystemd?: Readonly<Record<string, string>> | undefined;
  /** Runs the bundle, as users do, and not the sources. The kernel laboratory always does. */
  readonly bundled?: boolean;
  /** Runs this `holdfast.js` instead. It is a path in the guests. */
  readonly program?: string;
  /** Shell words before the command of each daemon, such as `env NAME=value`. */
  readonly before?: string;
  /** False: whoever asks brings clients of their own. */
  readonly clients?: boolean;
  readonly say: (line: string) => void;
};

export type Owner = { readonly id: number; readonly node: string; readonly epoch: number };

/** The laboratory breaks these itself. Any other sabotage X runs the daemons with the mutant `no-X`. */
const NOT_OF_THE_DAEMON = ['watchdog'];
const WITNESS_DIRECTORY = '/run/witness';
const FORM_LIMIT_MS = 240_000;
export const FAILOVER_LIMIT_MS = 120_000;

/**
 * The address of a witness on this LUN. The native laboratory's target has no COMPARE AND WRITE. There, the storage
 * host runs a network witness, with the target's priority and with its records in memory like the LUNs.
 */
export async function witnessOn(lab: Lab, lun: number): Promise<string> {
  if (lab.kind === 'kernel') return `disk:${(await lab.diskParameters(lun))['identity']}`;
  return await networkWitness(lab);
}

export async function networkWitness(lab: Lab): Promise<string> {
  const witness = new Background(lab.storage, 'witness');
  const options = `--listen ${guestAddress(0, 0)}:7401 --data-directory ${WITNESS_DIRECTORY}`;
  await witness.start(`chrt -r 3 ${await holdfastCommand(`witness ${options}`)}`);
  const address = () => /address is (\S+)\n/.exec(witness.log)?.[1];
  return await until(address, { what: 'the witness listens', limitMs: 60_000 }, () => witness.log);
}

export async function formatExt4(lab: Lab, lun: number): Promise<void> {
  const device = `/dev/lab/lun${lun}`;
  // Otherwise ext4 would write its inode tables a few seconds after the mount, and delay the clients.
  const format = `mkfs.ext4 -qF -J size=4 -E lazy_itable_init=0 ${device}`;
  await lab.guest(1).ok(`${format} && blockdev --flushbufs ${device}`);
}

/** A network witness takes a new cluster only with its secret. */
export async function witnessSecret(lab: Lab): Promise<string> {
  return (await lab.storage.ok(`cat ${WITNESS_DIRECTORY}/secret`)).trim();
}

async function admitAt(lab: Lab, witness: string): Promise<void> {
  const secret = await witnessSecret(lab);
  const use = await holdfastCommand(`witness use ${witness}`);
  await lab.guest(1).ok(`echo ${secret} | ${use}`, FORM_LIMIT_MS);
}

async function howToRun(
  options: FailoverLabOptions,
): Promise<Pick<ClusterOptions, 'command' | 'unit'>> {
  const { lab, sabotage, underSystemd, before = '' } = options;
  const mutant =
    sabotage === undefined || NOT_OF_THE_DAEMON.includes(sabotage) ? undefined : `no-${sabotage}`;
  // The nodes of the native laboratory share this machine's kernel, and must never reset it.
  const selfFence = lab.kind === 'kernel' ? 'reset' : 'exit';
  if (underSystemd !== undefined) {
    const environment = { ...underSystemd, HOLDFAST_SELF_FENCE: selfFence };
    return {
      unit: {
        program: options.program ?? (await bundledProgram(mutant)),
        loadsModules: lab.kind === 'kernel',
        environment,
      },
    };
  }
  const isBundled = lab.kind === 'kernel' || mutant !== undefined || options.bundled === true;
  const program = options.program ?? (isBundled ? await bundledProgram(mutant) : undefined);
  const run = program === undefined ? daemonCommand : bundledCommand(program);
  return { command: `${before} env HOLDFAST_SELF_FENCE=${selfFence} ${run}`.trimStart() };
}

export class FailoverLab {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly timeouts: Timeouts;
  readonly hasWitness: boolean;
  readonly hasDiskWitness: boolean;
  readonly groupName: string;
  #load: Load | undefined;

  private constructor(options: FailoverLabOptions, cluster: LabCluster, timeouts: Timeouts) {
    this.lab = options.lab;
    this.cluster = cluster;
    this.timeouts = timeouts;
    this.hasWitness = options.witness !== undefined;
    this.hasDiskWitness = options.witness?.startsWith('disk:') ?? false;
    this.groupName = options.groupName ?? GROUP;
  }

  /** The ledger's clients. They begin when they are first asked for. */
  get load(): Load {
    this.#load ??= new Load((argv) => this.lab.client.spawn(argv), `${FLOATING_IP}:${LEDGER_PORT}`);
    return this.#load;
  }

  /** Starts a daemon on every node. Unless `groups` is empty, it formats LUN 0, and waits until the group is served. */
  static async start(options: FailoverLabOptions): Promise<FailoverLab> {
    const { lab, say, groups, witness, timeouts = GUEST_TIMEOUTS } = options;
    const disk = await lab.diskParameters(0);
    const hasGroups = groups?.length !== 0;
    if (hasGroups && options.volumes === undefined) {
      say('formatting the shared disk with ext4');
      await formatExt4(lab, 0);
    }
    // What a mkfs has left in its own page cache must not be read by a later mount on that node.
    if (lab.kind === 'kernel') await lab.guest(1).ok('echo 3 > /proc/sys/vm/drop_caches');
    await Promise.all(lab.nodes.map((node) => options.afterBoot?.(node)));
    await options.prepare?.();
    say('making a key for every node');
    const [peerIds] = await Promise.all([makeIdentities(lab), installLedger(lab)]);
    const config = labConfig({ ...options, disk, timeouts }, peerIds);
    const cluster = new LabCluster(lab, {
      config,
      afterBoot: options.afterBoot,
      ...(await howToRun(options)),
    });
    const all = new FailoverLab(options, cluster, timeouts);
    try {
      say('starting a daemon on every node');
      await cluster.startAll();
      say('waiting until the daemons have formed a cluster');
      if (options.clients !== false) await all.load.status();
      await (hasGroups ? all.served({ limitMs: FORM_LIMIT_MS }) : all.#created());
      if (!hasGroups && witness !== undefined) await cluster.settled();
      if (witness?.startsWith('disk:') === false) await admitAt(lab, witness);
      return all;
    } catch (error) {
      throw new Error(`the cluster did not form: ${String(error)}\n${cluster.logTails}`);
    }
  }

  /** The first leader is known a moment before it has created the cluster. Until then, it refuses every command. */
  async #created(): Promise<void> {
    const { nodes } = this.lab;
    for (const { id, name } of nodes) {
      const knowsAllMembers = async () => {
        const history = (await this.ask<readonly HistoryEntry[]>(id, '/v1/history')) ?? [];
        return history.filter(({ event }) => event === 'member-admitted').length === nodes.length;
      };
      await until(knowsAllMembers, {
        what: `${name} knows all members`,
        limitMs: FORM_LIMIT_MS,
        intervalMs: 100,
      });
    }
  }

  /** The status as one node tells it; undefined while it cannot be asked. */
  async status(id: number): Promise<ClusterStatus | undefined> {
    const answer = await this.ask<ClusterStatus>(id, '/v1/status');
    return answer;
  }

  async group(id: number): Promise<GroupStatus | undefined> {
    return (await this.status(id))?.groups.find(({ group }) => group === this.groupName);
  }

  async history(id: number): Promise<readonly HistoryEntry[]> {
    const path = `/v1/history?limit=${HISTORY_LIMIT}`;
    return (await this.ask<readonly HistoryEntry[]>(id, path)) ?? [];
  }

  async timelines(id: number): Promise<readonly Timeline[]> {
    return (await this.ask<readonly Timeline[]>(id, '/v1/timeline')) ?? [];
  }

  /** One request over the operator's socket: a POST if it has a body. Undefined: it was refused, or got no answer. */
  async ask<T>(id: number, path: string, body?: object): Promise<T | undefined> {
    const guest = this.lab.guest(id);
    if (!guest.isOn || this.lab.journal.isAway(id) || this.cluster.node(id).isStarting)
      return undefined;
    const { status, output } = await guest.exec(askSocket(path, 5, body), 8_000);
    if (status !== 0) return undefined;
    try {
      return (JSON.parse(output) as { readonly data: T }).data;
    } catch {
      return undefined; // cut off in the middle of an answer
    }
  }

  /** Who serves, as a node other than `not` has it committed, and newer than `after`. */
  async served(
    options: {
      readonly not?: number;
      readonly after?: number;
      readonly limitMs?: number;
      readonly asking?: readonly number[];
    } = {},
  ): Promise<Owner> {
    const { not, after = 0, limitMs = FAILOVER_LIMIT_MS } = options;
    const ids = options.asking ?? this.lab.nodes.map(({ id }) => id);
    let last: unknown;
    return await until(
      async () => {
        for (const id of ids) {
          if (id === not) continue;
          const group = await this.group(id);
          last = group ?? last;
          if (group?.phase !== 'serving' || group.owner === null) continue;
          if (group.epoch <= after || group.owner === `node${not}`) continue;
          const owner = Number(group.owner.replace('node', ''));
          return { id: owner, node: group.owner, epoch: group.epoch };
        }
        return undefined;
      },
      { what: 'the group is served', limitMs, intervalMs: 100 },
      () => `last: ${JSON.stringify(last)}\n${this.cluster.logTails}`,
    );
  }

  /** The clients outside have got answers again. */
  async answered(limitMs: number = FAILOVER_LIMIT_MS): Promise<void> {
    await this.load.waitForAcknowledged(20, limitMs);
  }

  async waitForStatus(
    id: number,
    holds: (status: ClusterStatus) => boolean,
    what: string,
    limitMs: number = FAILOVER_LIMIT_MS,
  ): Promise<ClusterStatus> {
    let last: ClusterStatus | undefined;
    return await until(
      async () => {
        last = (await this.status(id)) ?? last;
        return last !== undefined && holds(last) ? last : undefined;
      },
      { what: `node${id}: ${what}`, limitMs, intervalMs: 100 },
      () => `last: ${JSON.stringify(last)}\n${this.cluster.logTail(id)}`,
    );
  }

  /** All nodes of `ids` are heard by a node: the cluster is whole again. */
  async whole(ids: readonly number[] = this.lab.nodes.map(({ id }) => id)): Promise<void> {
    for (const id of ids) {
      await this.waitForStatus(
        id,
        ({ members, leader, witness }) =>
          leader !== null &&
          (witness === undefined || (witness.votes && !witness.problem && !witness.countedBy)) &&
          ids.every((other) => members.find((m) => m.node === `node${other}`)?.state === 'alive'),
        'hears every node',
      );
    }
  }
}
