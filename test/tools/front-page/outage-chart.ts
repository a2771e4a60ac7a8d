/** The README's chart of the outage beside the peers, from the saved results of `npm run bench -- peers`. */
import { readFileSync } from 'node:fs';
import { assertDefined } from '../../../src/lib/assert.ts';
import { durationText } from '../../../src/lib/duration.ts';

type Result = {
  peer: string;
  tuning: string;
  outageMs: { p50: number };
  /** Of each run, if the benchmark has a load. */
  transactionsPerSecond?: readonly number[];
};
type Bar = readonly [label: string, peer: string, tuning: string];

export const CHART = new URL('../../../docs/images/outage.svg', import.meta.url);
const RESULTS = new URL('../../../benchmarks/results/peers-native.json', import.meta.url);

const SECTIONS: Readonly<Record<string, readonly Bar[]>> = {
  'PostgreSQL under pgbench': [
    ['Holdfast, tuned (WAL limit)', 'holdfast', 'postgresql'],
    ['Pacemaker', 'pacemaker', 'postgresql'],
    ['Patroni', 'patroni', 'postgresql'],
  ],
  'A small server that starts in 20 ms': [
    ['Holdfast', 'holdfast', 'default'],
    ['Pacemaker', 'pacemaker', 'disk'],
    ['Pacemaker, tuned, no disk', 'pacemaker', 'tuned'],
    ['keepalived, no disk', 'keepalived', 'default'],
    ['keepalived, tuned, no disk', 'keepalived', 'tuned'],
  ],
};

const WIDTH = 760;
const ROW = 24;
const BARS_X = 230;
const BARS_WIDTH = 310;

function savedResult(peer: string, tuning: string): Result {
  const results: readonly Result[] = JSON.parse(readFileSync(RESULTS, 'utf8'));
  const result = results.find((saved) => saved.peer === peer && saved.tuning === tuning);
  return assertDefined(result, `a saved result of ${peer} (${tuning})`);
}

/** The median outage after a power loss, in ms. */
export function savedOutageMs(peer: string, tuning: string): number {
  return savedResult(peer, tuning).outageMs.p50;
}

/** A short outage may be paid for with throughput, so a bar under load shows both. */
function captionOf({ outageMs, transactionsPerSecond }: Result): string {
  const outage = durationText(outageMs.p50);
  if (transactionsPerSecond === undefined) return outage;
  return `${outage}, at ${transactionsPerSecond.join(' and ')} transactions/s`;
}

/** All bars have one linear scale. The background is opaque, so the chart is also readable on a dark page. */
export function outageChart(): string {
  const all = Object.values(SECTIONS).flat();
  const longestMs = Math.max(...all.map(([, peer, tuning]) => savedOutageMs(peer, tuning)));
  const title = 'How long clients get no answer after the active node loses power';
  const elements = [`<text x="16" y="28" font-size="16" font-weight="bold">${title}</text>`];
  let y = 28;
  for (const [section, bars] of Object.entries(SECTIONS)) {
    y += ROW + 10;
    elements.push(`<text x="16" y="${y}" fill="#59636e">${section}</text>`);
    for (const [label, peer, tuning] of bars) {
      y += ROW;
      const result = savedResult(peer, tuning);
      const width = Math.round((BARS_WIDTH * result.outageMs.p50) / longestMs);
      const [fill, weight] = peer === 'holdfast' ? ['#2760a8', 'bold'] : ['#aab2bc', 'normal'];
      elements.push(
        `<text x="${BARS_X - 10}" y="${y}" text-anchor="end" font-weight="${weight}">${label}</text>`,
        `<rect x="${BARS_X}" y="${y - 13}" width="${width}" height="17" fill="${fill}"/>`,
        `<text x="${BARS_X + width + 6}" y="${y}" font-weight="${weight}">${captionOf(result)}</text>`,
      );
    }
  }
  const height = y + 20;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}"
  font-family="sans-serif" font-size="13" fill="#1b1f24">
<title>${title}</title>
<rect width="${WIDTH}" height="${height}" rx="8" fill="#fff"/>
${elements.join('\n')}
</svg>
`;
}
