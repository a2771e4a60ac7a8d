/**
 * The page of a failure: for each round, everything on one time axis, the logs, and the command that repeats it. Pure.
 */
import { seconds } from '../checkers/checker.ts';
import { isReplayed, sentenceOf } from '../recording/log-tail.ts';
import { assignmentsOf, type RoundRecord, type WatchedGroup } from '../recording/record.ts';
import { turnsOf } from '../recording/watch/double-answers.ts';
import { type Played, violationText } from './run.ts';

const [LABEL_PX, AXIS_PX, LANE_PX, LATENCY_PX] = [210, 1_000, 22, 90];
/** Okabe and Ito's colours, which also differ for the colour-blind. */
const NODE_COLOURS = ['#0072b2', '#e69f00', '#009e73', '#cc79a7'];
const [FAULT, NEUTRAL] = ['#d55e00', '#777'];
const STYLE = `body { font: 15px system-ui, sans-serif; margin: 2em; } svg { font-size: 12px; max-width: 100%; }
  code { background: #eee; padding: .3em; user-select: all; } td { padding: 0 .6em; vertical-align: top; }
  td:last-child, pre { overflow-wrap: anywhere; white-space: pre-wrap; }
  table { font: 13px ui-monospace, monospace; border-collapse: collapse; }
  td:first-child { white-space: nowrap; text-align: right; }
  .warn { background: #fff3cd; } .error, .fatal, .raw { background: #f8d7da; } .fault { font-weight: bold; }`;

const escaped = (text: string) =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
const colourOf = (node: number) => NODE_COLOURS[(node - 1) % NODE_COLOURS.length] ?? NEUTRAL;

type Text = { readonly title: string; readonly text: string };

/** `command` is the one that began the run. The appendix shows the machines at its end. */
export function pageOf(
  command: string,
  rounds: readonly Played[],
  appendix: readonly Text[],
): string {
  const texts = appendix.map(
    ({ title, text }) => `<h3>${escaped(title)}</h3><pre>${escaped(text)}</pre>`,
  );
  return `<!doctype html><html lang="en"><meta charset="utf-8"><title>Fault loop</title><style>${STYLE}</style>
    <h1>Fault loop</h1><p>The whole run: <code>${escaped(command)}</code></p>
    ${rounds.map(sectionOf).join('\n')}
    <h2>At the end of the run</h2>${texts.join('\n')}</html>`;
}

function sectionOf({ title, again, record, violations, suspicions }: Played): string {
  const findings = [
    ...violations.map((violation) => `<li><strong>${escaped(violationText(violation))}</strong>`),
    ...suspicions.map(
      (suspicion) => `<li>Perhaps because of a stall, ${escaped(violationText(suspicion))}`,
    ),
  ];
  return `<h2>${escaped(title)}</h2><ul>${findings.join('')}</ul>
    <p>To repeat this schedule: <code>npm run chaos -- ${escaped(again)}</code></p>
    ${chartOf(record)}<h3>Logs</h3>${logOf(record)}`;
}

type Lane = {
  readonly label: string;
  readonly heightPx: number;
  readonly shapes: readonly string[];
};

function chartOf(record: RoundRecord): string {
  const { fromAt, toAt, background, faults, groups, stalls } = record;
  const x = (at: number) =>
    LABEL_PX + (AXIS_PX * (Math.min(toAt, Math.max(fromAt, at)) - fromAt)) / (toAt - fromAt);
  const bar = (from: number, until: number, colour: string, text: string) => {
    const widthPx = Math.max(2, x(until) - x(from));
    const tip = `<title>${escaped(text)}: ${seconds(from - fromAt)} to ${seconds(until - fromAt)}</title>`;
    const caption =
      widthPx > 7 * text.length
        ? `<text x="${x(from) + 3}" y="15" fill="white">${escaped(text)}</text>`
        : '';
    const box = `x="${x(from)}" y="2" width="${widthPx}" height="${LANE_PX - 4}"`;
    return `<rect ${box} fill="${colour}">${tip}</rect>${caption}`;
  };
  const lane = (label: string, shapes: readonly string[]): Lane => ({
    label,
    heightPx: LANE_PX,
    shapes,
  });
  const lanes = [
    ...background
      .concat(faults)
      .toSorted((a, b) => a.fromAt - b.fromAt)
      .map((fault) =>
        lane(`${fault.name}, ${whomOf(fault)}`, [
          bar(fault.fromAt, fault.untilAt, FAULT, fault.name),
        ]),
      ),
    lane(
      'stalls',
      stalls.map((stall) =>
        bar(stall.fromAt, stall.fromAt + stall.durationMs, NEUTRAL, stall.where),
      ),
    ),
    ...groups.flatMap((group) => {
      const owners = assignmentsOf(record, group.name);
      const turns = group.addresses.flatMap((address) => turnsOf(record.heard, address, 500));
      return [
        lane(
          `${group.name}: owner`,
          owners.map(({ node, epoch, at }, index) =>
            bar(at, owners[index + 1]?.at ?? toAt, colourOf(node), `node${node}, epoch ${epoch}`),
          ),
        ),
        lane(
          `${group.name}: answers`,
          turns.map(({ guest, from, to }) => bar(from, to, colourOf(guest), `node${guest}`)),
        ),
        latencyLane(record, group, x),
      ];
    }),
  ];
  let topPx = LANE_PX;
  const drawn = lanes.map(({ label, heightPx, shapes }) => {
    topPx += heightPx;
    const content = `<text y="15">${escaped(label)}</text>${shapes.join('')}`;
    return `<g transform="translate(0 ${topPx - heightPx})">${content}</g>`;
  });
  const stepMs = 1_000 * Math.ceil((toAt - fromAt) / 20_000);
  const ticks = Array.from({ length: Math.ceil((toAt - fromAt) / stepMs) }, (_, index) => {
    const at = x(fromAt + index * stepMs);
    return `<path d="M${at} 16V${topPx}" stroke="#ddd"/><text x="${at}" y="12">${(index * stepMs) / 1_000} s</text>`;
  });
  const size = `width="${LABEL_PX + AXIS_PX}" viewBox="0 0 ${LABEL_PX + AXIS_PX} ${topPx}"`;
  return `<svg ${size} role="img" aria-label="faults, owners and latency">${ticks.join('')}${drawn.join('')}</svg>`;
}

const whomOf = ({ reach, node, group }: RoundRecord['faults'][number]) =>
  ({ node: `node${node}`, group, cluster: 'all' })[reach];

/** A dot for the slowest write of each pixel, on a scale from 1 ms to 100 s. A gap without dots is an outage. */
function latencyLane(
  { writes }: RoundRecord,
  { name }: WatchedGroup,
  x: (at: number) => number,
): Lane {
  const y = (ms: number) => LATENCY_PX - 5 - (Math.log10(Math.max(1, ms)) * (LATENCY_PX - 10)) / 5;
  const byPixel = Map.groupBy(
    writes.filter(({ group }) => group === name),
    ({ answeredAt }) => Math.round(x(answeredAt)),
  );
  const dots = [...byPixel].map(([pixel, own]) => {
    const slowestMs = Math.max(...own.map(({ sentAt, answeredAt }) => answeredAt - sentAt));
    return `<circle cx="${pixel}" cy="${y(slowestMs).toFixed(1)}" r="1.5"/>`;
  });
  const scale = Object.entries({ '1 ms': 1, '100 ms': 100, '10 s': 10_000 }).map(
    ([label, ms]) =>
      `<text x="${LABEL_PX - 4}" y="${y(ms) + 4}" text-anchor="end" fill="${NEUTRAL}">${label}</text>`,
  );
  return { label: `${name}: latency`, heightPx: LATENCY_PX, shapes: [...scale, ...dots] };
}

/** All logs and the faults, in the order of time. Every node logs the history, so only the first copy is shown. */
function logOf({ log, faults, fromAt }: RoundRecord): string {
  const history = new Set<string>();
  const entries = log.flatMap((entry) => {
    const text = sentenceOf(entry);
    if (isReplayed(entry) || history.has(text)) return [];
    if (entry.event.startsWith('history: ')) history.add(text);
    return { at: entry.at, who: `node${entry.node}`, kind: entry.level, text };
  });
  const marks = faults.flatMap((fault) => [
    { at: fault.fromAt, who: whomOf(fault), kind: 'fault', text: `${fault.name} begins` },
    { at: fault.untilAt, who: whomOf(fault), kind: 'fault', text: `${fault.name} has ended` },
  ]);
  const rows = [...marks, ...entries]
    .sort((a, b) => a.at - b.at)
    .map(
      ({ at, who, kind, text }) =>
        `<tr class="${escaped(kind)}"><td>${seconds(at - fromAt)}<td>${who}<td>${escaped(text)}`,
    );
  return `<table>${rows.join('\n')}</table>`;
}
