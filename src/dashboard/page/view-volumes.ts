/** One line for each volume. An open volume also shows its nodes, the times of its recoveries, and its log. */
import type { MountStatus, VolumeStatus } from '../../operator/api/operator.ts';
import { mountedOn } from '../../operator/explain/entry.ts';
import { buttonsFor, type Child, h, mark, quiet, type Tone } from './dom.ts';
import type { Facts } from './facts.ts';
import { refusalOfOrders } from './offers.ts';
import { ALL, may } from './roles.ts';
import { failoverView } from './view-failover.ts';
import { foldedLine, part } from './view-groups.ts';
import { historyView } from './view-history.ts';

export function volumesView(facts: Facts, opened: ReadonlyMap<string, string>): readonly Child[] {
  return (facts.status.data.volumes ?? []).map((status) => {
    const { volume, served, mode, why } = status;
    const generation = opened.get(volume);
    const button = buttonsFor('volume', volume);
    const refusal = refusalOfOrders(facts.status.data);
    const toggle =
      mode === 'online'
        ? button('standby', 'Standby', refusal)
        : button('online', 'Online', refusal);
    return foldedLine(volume, {
      state: served
        ? mark('good', `mounted on ${mountedOn(status)}`)
        : mark(mode === 'standby' ? 'off' : 'bad', 'not served'),
      note: why,
      place: status.directory,
      buttons: [button('why', 'Why'), may(facts.user, 'move', ALL) ? toggle : ''],
      inside: generation === undefined ? null : insideView(facts, status, generation),
    });
  });
}

export function toneOf({ state, wanted, code }: MountStatus): Tone {
  if (state === 'mounted') return code === null ? 'good' : 'warn';
  if (state === 'joining' || state === 'leaving') return 'warn';
  return wanted ? 'bad' : 'off';
}

function insideView({ history, timelines }: Facts, status: VolumeStatus, shown: string): Child {
  const { volume, generation, interconnect } = status;
  const nodes = status.nodes.map((node) =>
    h(
      'li',
      {},
      h('span', {}, node.node),
      mark(toneOf(node), [node.state, node.code].filter(Boolean).join(', ')),
    ),
  );
  const recoveries = timelines.data.filter(({ group }) => group === volume);
  return h(
    'div',
    { class: 'inside' },
    part(
      'Nodes',
      h('ul', { class: 'resources' }, ...nodes),
      h('p', {}, quiet(`Generation ${generation}. The locks use ${interconnect}.`)),
    ),
    part(
      'Measured times',
      ...(recoveries.length > 0
        ? failoverView(recoveries, shown)
        : [h('p', {}, 'The history has no expulsion from this volume.')]),
    ),
    part(
      'Log',
      historyView(
        history.data.filter((entry) => entry.volume === volume),
        volume,
      ),
    ),
  );
}
