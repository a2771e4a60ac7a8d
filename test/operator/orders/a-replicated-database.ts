/** The commands of a replicated database on the real rules of the log, with directories that are only values. */
import type { GroupDefinition, ResourceDefinition } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Question, Reply } from '../../../src/mesh/question.ts';
import type { LegReading } from '../../../src/replica/exchange.ts';
import { assign, group, resource } from '../../cluster/a-cluster.ts';
import { CREATE, MirrorStage, SHOP } from '../status/a-mirror.ts';

export const EMPTY: LegReading = {
  label: null,
  holds: 'nothing',
  identifier: null,
  generation: null,
  isRunning: false,
};
export const PRIMARY: LegReading = { ...EMPTY, holds: 'primary', identifier: '7001' };
export const STANDBY: LegReading = { ...PRIMARY, holds: 'standby' };

type Place = {
  readonly nodes?: readonly string[];
  readonly directory?: string;
  readonly port?: number;
};

export function replicatedResources({
  nodes = ['n1', 'n2'],
  directory = '/srv/shop',
  port = 5432,
}: Place = {}): ResourceDefinition[] {
  return [
    { ...resource(SHOP.resource, 'replicated'), parameters: { directory, nodes: [...nodes] } },
    {
      ...resource('db', 'postgresql', [SHOP.resource]),
      parameters: { directory: `${directory}/data`, port },
    },
  ];
}

export function replicatedGroup(place: Place = {}, name = 'shop'): GroupDefinition {
  return { group: name, resources: replicatedResources(place), preferred: [] };
}

/** The preferred node with a leg is n2. */
export class ReplicaStage extends MirrorStage {
  readonly legs: Record<string, LegReading>;

  constructor(n1 = EMPTY, n2 = EMPTY) {
    super(replicatedResources());
    this.legs = { n1, n2, n3: EMPTY };
  }

  leg(node: string): LegReading {
    return assertDefined(this.legs[node], node);
  }

  change(node: string, change: Partial<LegReading>): this {
    this.legs[node] = { ...this.leg(node), ...change };
    return this;
  }

  /** n1 owns the group, and n2 has its standby. */
  override async pair(): Promise<this> {
    await this.commands.create({ ...CREATE, source: 'n1' }, 'ada');
    const legId = this.mirror.legs['n2']?.id ?? '';
    const generation = { lineage: this.mirror.id, pairing: 1, count: 2 };
    this.commit(assign('shop', group(this.state, 'shop').epoch, 'n1'));
    this.commit({ kind: 'mirror-join', ...SHOP, node: 'n2', legId, pairing: 1, era: null });
    this.commit({ kind: 'mirror-synced', ...SHOP, node: 'n1', pairing: 1, mark: 1, generation });
    const running = { identifier: PRIMARY.identifier, generation, isRunning: true };
    this.change('n1', { ...running, holds: 'primary' });
    this.change('n2', { ...running, holds: 'standby' });
    this.changes.length = 0;
    return this;
  }

  protected override answer(node: string, question: Question): Reply {
    const { kind } = question;
    if (this.silent.has(node)) return super.answer(node, question);
    if (kind === 'replica-leg') return { kind, leg: this.leg(node), problem: null };
    if (kind !== 'replica-label') return { kind: 'failed', detail: kind };
    this.change(node, { label: question.label });
    this.changes.push(`label ${node}`);
    this.afterLabel();
    return { kind, problem: null };
  }
}
