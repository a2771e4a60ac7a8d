/**
 * The simulated cluster for a test that tells one story by hand. The test gives the definitions, strikes when it likes
 * and watches the drivers. Clocks do not drift, disks have no quirks, and all checkers watch as ever.
 */
import type { GroupDefinition, VolumeDefinition } from '../../../src/cluster/definition.ts';
import { isMirror, isReplicated } from '../../../src/cluster/mirror.ts';
import { volumesUsedBy } from '../../../src/cluster/volume-queries.ts';
import type { NodeConfig } from '../../../src/config/types.ts';
import type { News } from '../../../src/daemon/effects.ts';
import type { Step } from '../../../src/daemon/world.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { Cluster, INTERCONNECTS } from './cluster.ts';
import type { Machine } from './machine.ts';
import type { Setting } from './script.ts';

export type ScenarioClusterOptions = {
  /** The founders: `node1` and so on. */
  readonly nodes: number;
  /** Machines that run only after `admit`. */
  readonly spares?: number;
  /** The founders are two servers, and have a witness. */
  readonly witness?: boolean;
  /** For latencies and jitter. Default: 1. */
  readonly seed?: number;
  /** Default: `g`, which prefers node1. */
  readonly groups?: readonly GroupDefinition[];
  readonly volumes?: readonly VolumeDefinition[];
  /** The disks of these groups and volumes are there, but no node's file defines them. */
  readonly definedLater?: boolean;
  /** Default: 300. With a long lease, a virtual minute costs far less CPU time. */
  readonly leaseMs?: number;
  /** How long the next daemon needs after a crash. Default: none comes in time. */
  readonly comebackMs?: number;
  readonly pulse?: boolean;
  readonly hellos?: boolean;
  readonly tcp?: 'by hand';
  /** Entries between two snapshots. */
  readonly compactEvery?: number;
  /** Frames travel without the codec, which is cheaper (`trusting-codec.ts`). */
  readonly trusting?: boolean;
};

export class ScenarioCluster extends Cluster {
  /** It sees each step of each driver. */
  traced: ((machine: Machine, step: Step) => void) | null = null;
  /** It sees all news of each node. */
  watched: ((node: string, news: News) => void) | null = null;
  readonly #defined: Pick<NodeConfig, 'groups' | 'volumes'>;

  constructor(options: ScenarioClusterOptions) {
    const { groups = [groupNamed('g', ['node1'])], volumes } = options;
    super(settingOf({ ...options, groups }));
    this.#defined = options.definedLater ? { groups: [], volumes: undefined } : { groups, volumes };
  }

  override configOf(node: string): NodeConfig {
    const config = super.configOf(node);
    return config.invited ? config : { ...config, ...this.#defined };
  }

  override recorded(machine: Machine, step: Step): void {
    super.recorded(machine, step);
    this.traced?.(machine, step);
  }

  override heard(machine: Machine, news: News): void {
    super.heard(machine, news);
    this.watched?.(machine.name, news);
  }

  /** The machines on which a client can see the group's address or its application. */
  showing(group = 'g'): readonly string[] {
    return [...new Set([...this.answering(group), ...this.running(group)])].map(({ name }) => name);
  }

  /** The one machine that runs the group's application, if it answers for the address too. */
  serving(group = 'g'): string | null {
    const [machine, ...others] = this.running(group);
    if (machine === undefined || others.length > 0) return null;
    return this.answering(group).includes(machine) ? machine.name : null;
  }

  cutPath(from: string, to: string, over: string, isCut: boolean): void {
    if (isCut) this.network.addCut(from, to, over, 1);
    else this.network.healPath(from, to, over);
  }

  /** Cuts one node off on one interconnect, both ways, or heals it. */
  cut(name: string, over: string, isCut: boolean): void {
    for (const { name: other } of this.machines) {
      if (other === name) continue;
      this.cutPath(name, other, over, isCut);
      this.cutPath(other, name, over, isCut);
    }
  }

  healAll(): void {
    for (const { name } of this.machines)
      for (const over of INTERCONNECTS) this.cut(name, over, false);
  }

  /** The end of the score, for the message of a failed assertion. */
  story(): string {
    return this.score.draw(
      this.machines.map(({ name }) => name),
      60,
    );
  }
}

function settingOf(options: ScenarioClusterOptions): Setting {
  const { nodes, spares = 0, groups = [], volumes = [], leaseMs = 300, pulse = false } = options;
  const names = Array.from({ length: nodes + spares }, (_, i) => `node${i + 1}`);
  const paths = ['a'];
  return {
    seed: options.seed ?? 1,
    witness: options.witness ?? false,
    clockRates: names.map(() => 1),
    spares,
    leaseMs,
    ...(options.comebackMs !== undefined && { comebackMs: options.comebackMs }),
    pulse,
    hellos: options.hellos ?? false,
    ...(options.tcp && { tcp: options.tcp }),
    groups: groups.map((group) => {
      const [volume] = volumesUsedBy(group);
      const mirror = group.resources.some(isMirror);
      return {
        name: group.group,
        paths,
        target: {},
        ...(volume && { volume }),
        ...(mirror && { mirror }),
        ...(group.resources.some(isReplicated) && { replicated: true }),
        ...(group.resources.some(({ type }) => type === 'postgresql') && { service: true }),
      };
    }),
    volumes: volumes.map(({ volume: name, disk, nodes: allowed, onExpulsion }) => ({
      name,
      paths,
      target: { identity: String(disk.parameters['identity']) },
      nodes: allowed.length > 0 ? allowed : names,
      onExpulsion,
      isIdle: true,
    })),
    compactEvery: options.compactEvery ?? 2_000,
    trusting: options.trusting ?? false,
    keepsHistory: true,
    gatherMs: 1,
    thinkMs: leaseMs === 300 ? 200 : 2_000,
  };
}
