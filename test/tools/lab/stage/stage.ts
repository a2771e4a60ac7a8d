/**
 * Real daemons in the native laboratory, for tests that act as an operator and judge as a client.
 * The cluster begins without groups. Each LUN holds an empty ext4, and each node has the command `holdfast`.
 *
 * A laboratory takes seconds to start, so the tests of one file share a stage:
 *
 *     let stage: Stage;
 *     beforeAll(async () => {
 *       stage = await Stage.open({ luns: 2 });
 *       return () => stage.close();
 *     });
 */
import { existsSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { Timeouts } from '../../../../src/cluster/timing.ts';
import type { GroupStatus } from '../../../../src/operator/api/operator.ts';
import { COMMIT_OF_0_2_0, layPrevious, PREVIOUS_COMMIT } from '../../../e2e/support/releases.ts';
import { FailoverLab, formatExt4, networkWitness } from '../failover-lab.ts';
import { type LabOptions, until } from '../kernel/index.ts';
import type { Answer, Lab, Machine } from '../lab.ts';
import { floatingAddress, type LabConfigOptions } from '../lab-config.ts';
import { openLab } from '../open-lab.ts';
import { bundledProgram } from '../program.ts';

export type Release = 'current' | keyof typeof COMMITS;

const COMMITS = { previous: PREVIOUS_COMMIT, '0.2.0': COMMIT_OF_0_2_0 } as const;

export type StageOptions = Pick<LabOptions, 'nodes' | 'luns' | 'lunSizeMb' | 'needs'> & {
  /** What all nodes run at first. The default is `current`. */
  readonly release?: Release;
  readonly timeouts?: Timeouts;
  readonly hostOf?: LabConfigOptions['hostOf'];
  /** Called on each node after each boot, before its daemon starts. */
  readonly afterBoot?: (node: Machine) => Promise<void>;
  /** Called when the LUNs are formatted and no daemon runs yet. */
  readonly prepare?: (lab: Lab) => Promise<void>;
};

/** A group as a file spells it. */
export type WrittenGroup = {
  readonly name: string;
  readonly resources: readonly object[];
  readonly [key: string]: unknown;
};

/** A link in the node's share, so the choice of the release survives a power loss. */
const PROGRAM = '/lab/holdfast.js';
const LIMIT_MS = 120_000;

export class Stage {
  readonly lab: Lab;
  /** The daemons, their logs and their status. */
  readonly daemons: FailoverLab;

  private constructor(daemons: FailoverLab) {
    this.lab = daemons.lab;
    this.daemons = daemons;
  }

  /** Resolves when every node hears all others. Two nodes get a witness. When it fails, nothing is left. */
  static async open(options: StageOptions = {}): Promise<Stage> {
    const { nodes = 3, luns = 1, lunSizeMb = 400, needs = {}, release = 'current' } = options;
    const lab = await openLab('native', { nodes, luns, lunSizeMb, needs });
    try {
      for (const node of lab.nodes) await installRelease(node, release);
      for (let lun = 0; lun < luns; lun += 1) await formatExt4(lab, lun);
      const daemons = await FailoverLab.start({
        lab,
        witness: nodes === 2 ? await networkWitness(lab) : undefined,
        groups: [],
        clients: false,
        program: PROGRAM,
        hostOf: options.hostOf,
        afterBoot: (node) => installCommand(node).then(() => options.afterBoot?.(node)),
        timeouts: options.timeouts,
        prepare: async () => await options.prepare?.(lab),
        say: () => {},
      });
      await daemons.whole();
      return new Stage(daemons);
    } catch (error) {
      await lab.down();
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.lab.down();
  }

  /** Runs a shell command as root. Nodes count from 1, and 0 is the storage host. */
  async run(id: number, command: string): Promise<Answer> {
    return await this.lab.guest(id).exec(command, LIMIT_MS);
  }

  /** The trimmed output of a command that must succeed. @throws LabError GUEST_COMMAND_FAILED */
  async ok(id: number, command: string): Promise<string> {
    return (await this.lab.guest(id).ok(command, LIMIT_MS)).trim();
  }

  /** The same on a client outside the cluster. @throws LabError COMMAND_FAILED */
  async client(command: string): Promise<string> {
    return (await this.lab.client.run(['sh', '-c', command], LIMIT_MS)).trim();
  }

  async disk(lun: number): Promise<object> {
    return { type: 'disk', ...(await this.lab.diskParameters(lun)) };
  }

  /** The README's short group, on LUN `lun` and `floatingAddress(lun)`. Its data are in /srv/NAME/data. */
  async serviceGroup(
    name: string,
    lun: number,
    service: { readonly type: string; readonly [parameter: string]: unknown },
  ): Promise<WrittenGroup> {
    const resources = [
      await this.disk(lun),
      { type: 'filesystem', directory: `/srv/${name}` },
      { type: 'floating-ip', address: `${floatingAddress(lun)}/24` },
      { directory: `/srv/${name}/data`, ...service },
    ];
    return { name, preferred: ['node1', 'node2'], resources };
  }

  /** Runs `holdfast apply` with a file of these groups. `flags` are further arguments, such as `--no-wait`. */
  async apply(groups: readonly WrittenGroup[], flags = '', id = 1): Promise<Answer> {
    const text = stringify({ groups }, { aliasDuplicateObjects: false });
    writeFileSync(join(this.lab.guest(id).share, 'groups.yaml'), text);
    return await this.run(id, `holdfast apply ${flags} -f /lab/groups.yaml`);
  }

  /** A group's status, from the first node that answers. */
  async group(name: string): Promise<GroupStatus | undefined> {
    for (const { id } of this.lab.nodes) {
      const status = await this.daemons.status(id);
      if (status !== undefined) return status.groups.find(({ group }) => group === name);
    }
    return undefined;
  }

  /** @param what completes "NAME …" in the error, which also has the last status and the daemons' logs */
  async waitForGroup(
    name: string,
    what: string,
    holds: (group: GroupStatus) => boolean,
  ): Promise<GroupStatus> {
    let last: GroupStatus | undefined;
    return await until(
      async () => {
        last = await this.group(name);
        return last !== undefined && holds(last) ? last : undefined;
      },
      { what: `${name} ${what}`, limitMs: LIMIT_MS, intervalMs: 200 },
      () => `last: ${JSON.stringify(last)}\n${this.daemons.cluster.logTails}`,
    );
  }

  /** Waits until the group is served, by node `id` if one is given. */
  async served(name: string, id?: number): Promise<GroupStatus> {
    return await this.waitForGroup(
      name,
      'is served',
      ({ phase, owner }) => phase === 'serving' && (id === undefined || owner === `node${id}`),
    );
  }

  /** The daemon's log over all of its starts, one JSON object a line. */
  log(id: number): string {
    return this.daemons.cluster.node(id).daemon.log;
  }

  /** Restarts a node's daemon with this release, as a package upgrade does. Its groups keep running. */
  async restartDaemon(id: number, release: Release = 'current'): Promise<void> {
    const node = this.daemons.cluster.node(id);
    await installRelease(node.guest, release);
    await node.restart();
    await this.daemons.whole();
  }

  /** Boots a node after `lab.guest(id).powerOff()`, and starts its daemon. */
  async bootAgain(id: number): Promise<void> {
    await this.daemons.cluster.bootAgain(id);
  }
}

async function installRelease(node: Machine, release: Release): Promise<void> {
  const sources = join(node.share, release);
  if (release !== 'current' && !existsSync(sources)) layPrevious(sources, COMMITS[release]);
  const link = join(node.share, 'holdfast.js');
  rmSync(link, { force: true });
  symlinkSync(release === 'current' ? await bundledProgram() : `${release}/src/holdfast.js`, link);
}

async function installCommand(node: Machine): Promise<void> {
  const path = '/usr/local/bin/holdfast';
  await node.ok(`printf '#!/bin/sh\\nexec node ${PROGRAM} "$@"\\n' > ${path} && chmod 755 ${path}`);
}
