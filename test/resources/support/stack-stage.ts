/**
 * SCSI disks with a storage stack, inside one guest. LIO serves loop devices to its own kernel (tcm_loop), so a disk
 * can grow, vanish, and change behind the page cache as if another node had written.
 */
import { deepEqual, equal } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { namesIn, textOf } from '../../../src/linux/kernel-files.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import type { Teardown } from '../../../src/linux/teardown.ts';
import { undo } from '../../../src/linux/undo.ts';
import type { ActionContext, Outcome, ResourceAgent } from '../../../src/resources/agent.ts';
import { BindAgent } from '../../../src/resources/storage/bind/agent.ts';
import { createDiskAgent } from '../../../src/resources/storage/disk/agent.ts';
import { deviceOfDisk } from '../../../src/resources/storage/disk/whereabouts.ts';
import { FilesystemAgent } from '../../../src/resources/storage/filesystem/agent.ts';
import { StackGrower } from '../../../src/resources/storage/grow.ts';
import { layerAgents } from '../../../src/resources/storage/prepare.ts';
import { contextOf } from './definitions.ts';
import { must } from './shell.ts';

const TARGET = '/sys/kernel/config/target';
const PORT = `${TARGET}/loopback/naa.6001405000000001/tpgt_1`;

export const sh = (script: string): string => must('sh', '-ec', script).trim();

export class Lun {
  /** The medium, as the storage sees it. */
  readonly medium: string;
  readonly identity: string;
  readonly #number: number;
  readonly #place: string;

  constructor(number: number) {
    const store = `${TARGET}/core/iblock_0/lun${number}`;
    this.#number = number;
    this.medium = sh(`truncate -s 400M /tmp/lun${number}; losetup -f --show /tmp/lun${number}`);
    sh(`mkdir -p ${store} ${PORT}/lun/lun_${number}
      [ ${number} != 0 ] || echo naa.6001405000000002 > ${PORT}/nexus
      echo udev_path=${this.medium} > ${store}/control
      echo ${number}57ac > ${store}/wwn/vpd_unit_serial; echo 1 > ${store}/enable
      ln -s ${store} ${PORT}/lun/lun_${number}/device; udevadm settle`);
    this.#place = `/sys/bus/scsi/devices/${textOf(`${PORT}/address`)}:${number}`;
    this.identity = textOf(`${this.#place}/wwid`);
  }

  get device(): string {
    return `/dev/${namesIn(`${this.#place}/block`)[0]}`;
  }

  /** The node's kernel does not learn of it. */
  grow(): void {
    sh(`truncate -s +200M /tmp/lun${this.#number}; losetup -c ${this.medium}`);
  }

  rescan(): void {
    writeFileSync(`${this.#place}/rescan`, '1');
  }

  /** As after a new login: the kernel removes the disk, and finds it under another name. */
  replug(): void {
    const link = `${PORT}/lun/lun_${this.#number}/device`;
    sh(`store=$(readlink -f ${link}); rm ${link}; ln -s $store ${link}; udevadm settle`);
  }
}

/** By name, from the bottom up: the type and the parameters. */
export type Description = Readonly<Record<string, readonly [string, object]>>;

const disk = createDiskAgent({ initiator: 'node1' });
let lastEpoch = 0;

export function newAgents(): ReadonlyMap<string, ResourceAgent> {
  const options = { clock, deviceOf: deviceOfDisk };
  return new Map<string, ResourceAgent>([
    ['disk', disk],
    ...layerAgents(options),
    ['filesystem', new FilesystemAgent(options)],
    ['bind', new BindAgent(options)],
  ]);
}

export function undoStep(item: Teardown): Promise<void> {
  const filter = new PacketFilter({ clusterId: 'stack', clock });
  return undo(item, { clock, filter, timeoutMs: 30_000 });
}

/** One ownership of a group. */
export class Stack {
  readonly context: ActionContext;
  readonly #agents = newAgents();
  readonly #text: string;

  constructor(description: Description) {
    const written = Object.entries(description).map(([name, [type, parameters]]) => {
      return { name, type, ...parameters, 'stop-timeout': '10s' };
    });
    this.#text = JSON.stringify({ groups: [{ name: 'db', resources: written }] });
    const { wanted, faults } = checkGroupsFile('db.yaml', this.#text, null);
    deepEqual(
      faults.filter(({ severity }) => severity === 'error'),
      [],
    );
    const resources = wanted?.groups[0]?.resources ?? [];
    lastEpoch += 1;
    this.context = contextOf({ resources, epoch: lastEpoch, lastEpoch });
  }

  part(name: string): { agent: ResourceAgent; definition: ResourceDefinition } {
    const definition = assertDefined(
      this.context.resources.find((resource) => resource.name === name),
      name,
    );
    return { definition, agent: assertDefined(this.#agents.get(definition.type), name) };
  }

  act(verb: 'start' | 'stop' | 'kill' | 'monitor' | 'preflight', name: string): Promise<Outcome> {
    const { agent, definition } = this.part(name);
    return agent[verb](definition, this.context);
  }

  /** The first outcome that is no success. */
  async attempt(verb: 'start' | 'stop' | 'monitor' | 'preflight'): Promise<Outcome | null> {
    const { resources } = this.context;
    for (const { name } of verb === 'stop' ? resources.toReversed() : resources) {
      const outcome = await this.act(verb, name);
      if (outcome.status !== 0) return outcome;
    }
    return null;
  }

  async must(...verbs: readonly Parameters<Stack['attempt']>[0][]): Promise<void> {
    for (const verb of verbs) {
      const outcome = await this.attempt(verb);
      equal(outcome, null, `${verb}: ${JSON.stringify(outcome)}`);
    }
  }

  /** As `holdfast disk grow` on the owner. Returns the resources that have grown. */
  async grow(resource: string | null = null): Promise<readonly string[]> {
    const grown: string[] = [];
    await new StackGrower(
      { clock, deviceOf: deviceOfDisk },
      this.context,
      { resource, size: null },
      {
        requireOwnership: () => {},
        report: (step) => void (step.toBytes > step.fromBytes && grown.push(step.resource)),
      },
    ).grow();
    return grown;
  }

  /** All at once, as after a lost lease. */
  async kill(): Promise<void> {
    const kills = this.context.resources.map(({ name }) => this.act('kill', name));
    deepEqual(
      (await Promise.all(kills)).filter(({ status }) => status !== 0),
      [],
    );
  }

  /** As the guardian does it: the lowest layer first, which is the worst order. */
  async tearDown(): Promise<void> {
    for (const { name } of this.context.resources) {
      const { agent, definition } = this.part(name);
      for (const item of agent.teardown(definition, this.context)) await undoStep(item);
    }
  }

  /** Returns what `holdfast disk prepare` prints. */
  prepare(program: string, ...flags: readonly string[]): string {
    writeFileSync('/tmp/db.yaml', this.#text);
    const argv = [program, 'disk', 'prepare', '-f', '/tmp/db.yaml', ...flags];
    const { stdout, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
    return stdout + stderr;
  }
}
