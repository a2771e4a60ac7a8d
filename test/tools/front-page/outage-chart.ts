/**
 * The README's figures and the benchmarks' chart of the outage beside the peers, from the saved results of `npm run
 * bench -- peers`.
 */
import { readFileSync } from 'node:fs';
import { quantile } from '../../../benchmarks/quantile.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { durationText } from '../../../src/lib/duration.ts';

type Result = {
  peer: string;
  tuning: string;
  outageMs: { p50: number };
  /** Of each run. */
  transactionsPerSecond: readonly number[];
  /** Of each run. */
  lost: readonly number[];
};

type Section = {
  readonly name: string;
  readonly tuning: string;
  readonly heading: string;
  readonly peers: readonly (keyof typeof PEERS)[];
};

export const CHART = new URL('../../../docs/images/outage.svg', import.meta.url);
const RESULTS = new URL('../../../benchmarks/results/peers-native.json', import.meta.url);

const PEERS = { holdfast: 'Holdfast', pacemaker: 'Pacemaker', patroni: 'Patroni' };
/** All bars under one heading have the same settings of PostgreSQL. */
const SECTIONS: readonly Section[] = [
  {
    name: 'standby',
    tuning: 'postgresql-sync',
    heading: 'With a synchronous standby; the peers have their shortest safe timeouts',
    peers: ['holdfast', 'pacemaker', 'patroni'],
  },
  {
    name: 'disk',
    tuning: 'postgresql',
    heading: 'On a shared disk, with the defaults of each cluster manager',
    peers: ['holdfast', 'pacemaker'],
  },
];

const WIDTH = 760;
const ROW = 24;
const BARS_X = 110;
const BARS_WIDTH = 320;

function savedResult(peer: string, tuning: string): Result {
  const results: readonly Result[] = JSON.parse(readFileSync(RESULTS, 'utf8'));
  const result = results.find((saved) => saved.peer === peer && saved.tuning === tuning);
  return assertDefined(result, `a saved result of ${peer} (${tuning})`);
}

/** The median outage after a power loss, in ms. */
function savedOutageMs(peer: string, tuning: string): number {
  return savedResult(peer, tuning).outageMs.p50;
}

/** Holdfast's outages under load and those of the fastest peers, by the names of their places in the README. */
export function savedFigures(): Readonly<Record<string, string>> {
  const figures = SECTIONS.flatMap(({ name, tuning, peers }) => {
    const outageOf = (peer: string) => savedOutageMs(peer, tuning);
    const others = peers.filter((peer) => peer !== 'holdfast');
    const fastest = others.reduce((best, peer) => (outageOf(peer) < outageOf(best) ? peer : best));
    return [
      [name, durationText(outageOf('holdfast'))],
      [`${name}-peer`, `${PEERS[fastest]}: ${durationText(outageOf(fastest))}`],
    ];
  });
  return Object.fromEntries(figures);
}

/** A short outage may be paid for with throughput or with data, so each bar shows all three. */
function captionOf({ outageMs, transactionsPerSecond, lost }: Result): string {
  const throughput = `${quantile(transactionsPerSecond, 0.5)} transactions/s`;
  const lostInAll = lost.reduce((sum, count) => sum + count);
  return `${durationText(outageMs.p50)}; ${throughput}; lost writes: ${lostInAll}`;
}

/** All bars have one linear scale. The background is opaque, so the chart is also readable on a dark page. */
export function outageChart(): string {
  const outagesOf = ({ tuning, peers }: Section) =>
    peers.map((peer) => savedOutageMs(peer, tuning));
  const longestMs = Math.max(...SECTIONS.flatMap(outagesOf));
  const title = 'How long a loaded PostgreSQL takes no writes after its node loses power';
  const elements = [`<text x="16" y="28" font-size="16" font-weight="bold">${title}</text>`];
  let y = 28;
  for (const { tuning, heading, peers } of SECTIONS) {
    y += ROW + 10;
    elements.push(`<text x="16" y="${y}" fill="#59636e">${heading}</text>`);
    for (const peer of peers) {
      y += ROW;
      const result = savedResult(peer, tuning);
      const width = Math.round((BARS_WIDTH * result.outageMs.p50) / longestMs);
      const [fill, weight] = peer === 'holdfast' ? ['#2760a8', 'bold'] : ['#aab2bc', 'normal'];
      elements.push(
        `<text x="${BARS_X - 10}" y="${y}" text-anchor="end" font-weight="${weight}">${PEERS[peer]}</text>`,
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
