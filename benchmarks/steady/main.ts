/**
 * `npm run bench -- steady`: false alarms. Nothing fails; the machine is only made as busy as it can
 * be: both CPUs burnt by four processes, bulk on one interconnect, a log disk that is kept
 * writing and stalls now and then (`stall.c`), and daemons whose heap is collected all the time
 * (`garbage.ts`). Counts elections, new epochs and outages that nobody asked for, and says how late
 * the daemons' event loops were, and when the whole machine stalled (`pauses.c`). `--without` leaves
 * something out, to find out what hurts.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { FailoverLab } from '../../test/tools/lab/failover-lab.ts';
import { run } from '../../test/tools/lab/kernel/host.ts';
import { guestAddress } from '../../test/tools/lab/kernel/index.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { isLabKind, openLab } from '../../test/tools/lab/open-lab.ts';
import { timeoutOptions, timeoutsFrom } from '../timeouts.ts';
import { watchMachine } from './pauses.ts';

const { values } = parseArgs({
  options: {
    lab: { type: 'string', default: 'native' },
    ...timeoutOptions(),
    minutes: { type: 'string', default: '10' },
    /** Of `CPUs`, `bulk`, `log`, `stalls`, `garbage`. */
    without: { type: 'string', default: '' },
    json: { type: 'boolean', default: false },
  },
});
const without = values.without.split(',');
const STALL = 'STALL_MS=200 STALL_EVERY_MS=5000';
const BURNERS = 4;
const BULK_PORT = 7399;
const LOOK_EVERY_MS = 10_000;
/** The daemons' own figures begin when they have settled. */
const SETTLED_MS = 15_000;
const say = (line: string): void => void process.stderr.write(`${line}\n`);

/** In the client's place, so that they end with the laboratory, and outside of every node. */
function burn(lab: Lab): void {
  for (let i = 0; i < BURNERS; i += 1) lab.client.spawn(['sh', '-c', 'while :; do :; done']);
}

/** From one node to another over the first interconnect, as fast as it goes. */
async function bulk(lab: Lab): Promise<void> {
  const sink = `require('net').createServer((s) => s.resume()).listen(${BULK_PORT})`;
  const source = `const s = require('net').connect(${BULK_PORT}, '${guestAddress(2, 1)}');
    const more = () => { while (s.write(Buffer.alloc(65536))); }; s.on('drain', more); more()`;
  await lab.guest(2).ok(`setsid node -e "${sink}" </dev/null >/dev/null 2>&1 &`);
  await pause(1_000);
  await lab.guest(1).ok(`setsid node -e "${source}" </dev/null >/dev/null 2>&1 &`);
}

/** Beside the log of every node: its disk is never idle. */
async function writeLogs(lab: Lab): Promise<void> {
  const loop = `while :; do dd if=/dev/zero of=/var/lib/holdfast/noise bs=1M count=8 conv=fsync; done`;
  for (const { id } of lab.nodes) {
    await lab.guest(id).ok(`setsid sh -c '${loop}' </dev/null >/dev/null 2>&1 &`);
  }
}

/** Words before the command of each daemon. */
async function hardships(lab: Lab): Promise<string> {
  const here = import.meta.dirname;
  const words = ['env'];
  if (!without.includes('stalls')) {
    for (const { share } of lab.nodes) {
      const source = join(here, 'stall.c');
      await run(['gcc', '-O2', '-shared', '-fPIC', '-o', join(share, 'stall.so'), source]);
    }
    words.push(STALL, 'LD_PRELOAD=$LD_PRELOAD:/lab/stall.so');
  }
  if (!without.includes('garbage')) words.push(`NODE_OPTIONS=--import=${join(here, 'garbage.ts')}`);
  return words.join(' ');
}

/** What the daemons' own processes say of themselves. */
function suffered(lab: Lab): readonly object[] {
  const read = (share: string, name: string): string => {
    const path = join(share, name);
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  };
  return lab.nodes.map(({ name, share }) => {
    const stalls = read(share, 'stalls').split('\n').length - 1;
    return { node: name, stalls, ...(JSON.parse(read(share, 'loop.json') || '{}') as object) };
  });
}

/** How often a node says that somebody leads. */
function elections(all: FailoverLab): number {
  const terms = all.cluster.nodes.flatMap(({ daemon }) => [
    ...daemon.log.matchAll(/"leader":"node\d+","term":(\d+)/g),
  ]);
  return new Set(terms.map(([, term]) => term)).size;
}

async function main(): Promise<void> {
  const { lab: kind } = values;
  const timeouts = timeoutsFrom(values);
  if (!isLabKind(kind)) {
    throw new Error('usage: npm run bench -- steady [--lab native|kernel] [--detection D]');
  }
  const lab = await openLab(kind, { nodes: 3, luns: 1, say });
  try {
    const before = await hardships(lab);
    const all = await FailoverLab.start({ lab, say, timeouts, before, bundled: true });
    await pause(SETTLED_MS);
    const first = await all.served();
    const machinePauses = await watchMachine(lab);
    const electionsBefore = elections(all);
    const outagesBefore = (await all.load.status()).outages.length;
    if (!without.includes('processors')) burn(lab);
    if (!without.includes('bulk')) await bulk(lab);
    if (!without.includes('log')) await writeLogs(lab);
    const endMs = performance.now() + Number(values.minutes) * 60_000;
    while (performance.now() < endMs) {
      await pause(Math.min(LOOK_EVERY_MS, Math.max(0, endMs - performance.now())));
      const owner = await all.served();
      const left = Math.round((endMs - performance.now()) / 1000);
      say(`${left} s left: ${owner.node}, epoch ${owner.epoch}, ${elections(all)} elections`);
    }
    const last = await all.served();
    const { outages } = await all.load.status();
    const felt = outages.slice(outagesBefore).map(({ durationMs }) => Math.round(durationMs));
    console.log(
      JSON.stringify({
        lab: kind,
        ...timeouts,
        minutes: Number(values.minutes),
        elections: elections(all) - electionsBefore,
        failovers: last.epoch - first.epoch,
        outagesMs: felt,
        machinePausesMs: machinePauses(),
        daemons: suffered(lab),
        without: values.without,
        load: readFileSync('/proc/loadavg', 'utf8').trim(),
      }),
    );
  } finally {
    await lab.down();
  }
}

await main();
