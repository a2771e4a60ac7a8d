/** One line for each volume. An open volume also shows its nodes, the times of its recoveries, and its log. */
import type { MountStatus, VolumeStatus } from '../../operator/api/operator.ts';
import { timelineChart } from '../../operator/explain/chart/timeline-chart.ts';
import { mountedOn } from '../../operator/explain/entry.ts';
import { buttonsFor, type Child, h, mark, quiet, type Tone } from './dom.ts';
import type { Facts } from './facts.ts';
import { refusalOfOrders } from './offers.ts';
import type { Opened, Records } from './records.ts';
import { ALL, may } from './roles.ts';
import { chartsView } from './view-chart.ts';
import { foldedLine, part } from './view-groups.ts';
import { historyView } from './view-history.ts';

export function volumesView(facts: Facts, records: Records, opened: Opened): readonly Child[] {
  return (facts.status.data.volumes ?? []).map((status) => {
    const { volume, served, mode, why } = status;
    const chart = opened.get(volume)?.chart;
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
      inside:
        chart === undefined
          ? null
          : insideView(facts, status, recoveriesView(volume, records, chart)),
    });
  });
}

export function toneOf({ state, wanted, code }: MountStatus): Tone {
  if (state === 'mounted') return code === null ? 'good' : 'warn';
  if (state === 'joining' || state === 'leaving') return 'warn';
  return wanted ? 'bad' : 'off';
}

function recoveriesView(volume: string, records: Records, chosen: string): readonly Child[] {
  const held = records.recoveries(volume);
  if (held.kind === 'missing') return [quiet(held.why)];
  if (held.data.length === 0) return [h('p', {}, 'The history has no expulsion from this volume.')];
  const charted = held.data.map((timeline) => ({
    key: String(timeline.generation),
    label: `recovery without ${timeline.from}, generation ${timeline.generation}`,
    chart: () => timelineChart(timeline),
  }));
  return chartsView(volume, charted, chosen);
}

function insideView({ history }: Facts, status: VolumeStatus, times: readonly Child[]): Child {
  const { volume, generation, interconnect } = status;
  const nodes = status.nodes.map((node) =>
    h(
      'li',
      {},
      h('span', {}, node.node),
      mark(toneOf(node), [node.state, node.code].filter(Boolean).join(', ')),
    ),
  );
  return h(
    'div',
    { class: 'inside' },
    part(
      'Nodes',
      h('ul', { class: 'resources' }, ...nodes),
      h('p', {}, quiet(`Generation ${generation}. The locks use ${interconnect}.`)),
    ),
    part('Measured times', ...times),
    part('Log', historyView(history, volume)),
  );
}
