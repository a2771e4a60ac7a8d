/** The commands of a mirror on the real rules of the log, with disks that are only values. */
import { apply } from '../../../src/cluster/apply/apply.ts';
import type { Command } from '../../../src/cluster/command.ts';
import type { GroupDefinition, ResourceDefinition } from '../../../src/cluster/definition.ts';
import { FEATURE_LEVEL } from '../../../src/cluster/level.ts';
import { mirrorOf } from '../../../src/cluster/mirror.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { Question, Reply } from '../../../src/mesh/question.ts';
import type { Comparison } from '../../../src/mirror/leg-state.ts';
import type { Disk } from '../../../src/mirror/port.ts';
import { MirrorCommands } from '../../../src/operator/orders/mirror-commands.ts';
import type { MirrorCluster } from '../../../src/operator/orders/mirror-subject.ts';
import { applyAll, assign, founded, group, resource } from '../../cluster/a-cluster.ts';

export const GIB = 1 << 30;
export const BLANK: Disk = {
  bytes: GIB,
  blockBytes: 512,
  label: null,
  isBlank: true,
  generation: null,
  era: null,
};
export const SHOP = { group: 'shop', resource: 'mirror' } as const;
export const CREATE = { ...SHOP, source: null, oneLeg: false, maintenance: false, dryRun: false };

export function mirrorResource(name: string, device: string): ResourceDefinition {
  return { ...resource(name, 'mirror'), parameters: { legs: [`n1=${device}`, `n2=${device}`] } };
}

export function filesystemOn(disk: string, name = 'data'): ResourceDefinition {
  const parameters = { disk, directory: `/srv/${name}` };
  return { ...resource(name, 'filesystem', [disk]), parameters };
}

export class MirrorStage {
  state = applyAll(founded, { kind: 'set-level', level: FEATURE_LEVEL });
  /** By `NODE DEVICE`. */
  readonly disks = new Map<string, Disk>();
  readonly silent = new Set<string>();
  /** Each label and each entry of the log, in order. */
  readonly changes: string[] = [];
  comparison: Comparison | null = null;
  /** So many labels fail, because an export claims the disk. */
  claimedFor = 0;
  afterLabel = (): void => {};
  readonly cluster: MirrorCluster;
  readonly commands: MirrorCommands;
  #ids = 0;

  constructor(resources = [mirrorResource('mirror', '/dev/vdb'), filesystemOn('mirror')]) {
    for (const node of ['n1', 'n2'])
      for (const device of ['/dev/vdb', '/dev/vdc']) this.disks.set(`${node} ${device}`, BLANK);
    this.define({ group: 'shop', resources, preferred: ['n3', 'n2'] });
    this.changes.length = 0;
    this.cluster = {
      currentState: async () => this.state,
      ask: (async (node: string, question: Question) =>
        this.answer(node, question)) as MirrorCluster['ask'],
      order: async (command) => this.commit(command),
      redefine: async (definition) => this.define(definition),
      randomId: () => `id${++this.#ids}`,
      pause: async () => {},
    };
    this.commands = new MirrorCommands(this.cluster);
  }

  get mirror() {
    return assertDefined(mirrorOf(this.state, SHOP), 'the mirror');
  }

  disk(place: string): Disk {
    return assertDefined(this.disks.get(place), place);
  }

  commit(command: Command): void {
    const { state, outcome } = apply(this.state, this.state.history.length + 1, command);
    if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
    this.state = state;
    this.changes.push(command.kind);
  }

  define(definition: GroupDefinition): void {
    const expectedRevision = this.state.groups[definition.group]?.revision ?? 0;
    this.commit({ kind: 'define-group', definition, expectedRevision, inPlace: true, by: 'ada' });
  }

  /** n1 owns the group, and writes to both legs. */
  async pair(): Promise<this> {
    await this.commands.create({ ...CREATE, source: 'n1' }, 'ada');
    const legId = this.mirror.legs['n2']?.id ?? '';
    this.commit(assign('shop', group(this.state, 'shop').epoch, 'n1'));
    this.commit({ kind: 'mirror-join', ...SHOP, node: 'n2', legId, pairing: 1, era: null });
    const generation = { lineage: this.mirror.id, pairing: 1, count: 2 };
    this.commit({ kind: 'mirror-synced', ...SHOP, node: 'n1', pairing: 1, mark: 2, generation });
    for (const place of ['n1 /dev/vdb', 'n2 /dev/vdb'])
      this.disks.set(place, { ...this.disk(place), isBlank: false, generation, era: 2 });
    this.changes.length = 0;
    return this;
  }

  /** As after the restore of a snapshot. */
  rollBack(node: string): this {
    const place = `${node} /dev/vdb`;
    const generation = { lineage: this.mirror.id, pairing: 1, count: 1 };
    this.disks.set(place, { ...this.disk(place), generation, era: 75 });
    return this;
  }

  enlarge(node: string, bytes: number): this {
    this.disks.set(`${node} /dev/vdb`, { ...this.disk(`${node} /dev/vdb`), bytes });
    return this;
  }

  /** The group has no owner any more. */
  stop(): this {
    this.state = {
      ...this.state,
      groups: { ...this.state.groups, shop: { ...group(this.state, 'shop'), owner: null } },
    };
    return this;
  }

  protected answer(node: string, question: Question): Reply {
    if (this.silent.has(node)) throw new HoldfastError('NODE_UNANSWERED', { node });
    const { kind } = question;
    if (kind === 'rescan') return { kind };
    if (kind === 'mirror-compare') return { kind, comparison: this.comparison, problem: null };
    if (kind !== 'mirror-disk' && kind !== 'mirror-label') return { kind: 'failed', detail: kind };
    const place = `${node} ${question.device}`;
    const disk = this.disks.get(place);
    const problem = { code: 'MIRROR_LEG_UNREADABLE', detail: place };
    if (kind === 'mirror-disk')
      return disk ? { kind, disk, problem: null } : { kind, disk: null, problem };
    if (this.claimedFor-- > 0) return { kind, problem };
    this.disks.set(place, { ...this.disk(place), label: question.label });
    this.changes.push(`label ${place}`);
    this.afterLabel();
    return { kind, problem: null };
  }
}
