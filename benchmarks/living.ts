/**
 * What clients feel of the work on a living cluster. A client connects every 5 ms, and each answer follows a
 * synced write. Meanwhile each node gets another build and a new address, one interconnect replaces another,
 * and the timeouts change twice. The steps are spread evenly over the run.
 */
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { bundle, packageVersion } from '../config/package/bundle.ts';
import { writtenTimeouts } from '../src/config/timeouts.ts';
import { bundledCommand } from '../test/tools/lab/daemon-command.ts';
import type { FailoverLab } from '../test/tools/lab/failover-lab.ts';
import { repositoryRoot, until } from '../test/tools/lab/kernel/index.ts';
import { guestAddress } from '../test/tools/lab/kernel/network.ts';
import { MESH_PORT } from '../test/tools/lab/lab-config.ts';
import { openLab } from '../test/tools/lab/open-lab.ts';
import type { Answer } from './failover/answers.ts';
import { Campaign } from './failover/campaign.ts';
import { keepCpusAwake, stolenMs, watchMachine } from './steady/pauses.ts';
import { timeoutOptions, timeoutsFrom } from './timeouts.ts';

type Step = readonly [name: string, run: () => Promise<unknown>];

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    ...timeoutOptions(),
    awake: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const timeouts = timeoutsFrom(values);
const NODES = [1, 2, 3];
const NEXT_VERSION = `${packageVersion()}+next`;
const NEXT_BUILD = join(repositoryRoot, 'node_modules/.cache/holdfast-next-build');
const PROGRAM = join(NEXT_BUILD, 'holdfast.js');
const GAPS_SHOWN = 5;
const WAIT = { limitMs: 60_000, intervalMs: 100 };

const say = (line: string): void => void process.stderr.write(`${line}\n`);

function stepsOf(all: FailoverLab): readonly Step[] {
  const longer = { detectionMs: 2 * timeouts.detectionMs, leaseMs: 2 * timeouts.leaseMs };
  return [
    ['longer timeouts', () => apply(all, { timeouts: writtenTimeouts(longer) })],
    ['the first timeouts again', () => apply(all, { timeouts: writtenTimeouts(timeouts) })],
    ...NODES.map((id): Step => [`upgrade of node${id}`, () => upgrade(all, id)]),
    ...NODES.map((id): Step => [`new address of node${id}`, () => readdress(all, id)]),
    [
      'loss of lan-b',
      () => onEach(all, (id) => `ip address del ${guestAddress(id, 2)}/24 dev eth2`),
    ],
    ['lan-c in place of lan-b', () => addInterconnect(all)],
  ];
}

function onEach({ lab }: FailoverLab, command: (id: number) => string): Promise<unknown> {
  return Promise.all(lab.nodes.map((node) => node.ok(command(node.id))));
}

async function apply({ lab }: FailoverLab, file: object): Promise<void> {
  writeFileSync(join(lab.guest(2).share, 'change.yaml'), JSON.stringify(file));
  say(await lab.guest(2).ok(`node ${PROGRAM} apply -f /lab/change.yaml`, WAIT.limitMs));
}

/** Does what `systemctl restart holdfast` does after the installation of a package. */
async function upgrade(all: FailoverLab, id: number): Promise<void> {
  const { daemon } = all.cluster.node(id);
  await daemon.signal('USR2');
  await until(async () => !(await daemon.isRunning()), { what: 'the old daemon ends', ...WAIT });
  // The nodes share this machine's kernel, and must never reset it.
  await daemon.start(bundledCommand(PROGRAM), { HOLDFAST_SELF_FENCE: 'exit' });
  await all.waitForStatus(
    id,
    ({ version, quorate }) => quorate && version === NEXT_VERSION,
    'runs the new build',
  );
  await all.cluster.settled();
}

async function readdress(all: FailoverLab, id: number): Promise<void> {
  const guest = all.lab.guest(id);
  const address = guestAddress(id + 20, 1);
  // Otherwise the kernel would remove the new address with the old one.
  await guest.ok('echo 1 > /proc/sys/net/ipv4/conf/eth1/promote_secondaries');
  await guest.ok(`ip address add ${address}/24 dev eth1`);
  await apply(all, { addresses: { [guest.name]: { 'lan-a': `${address}:${MESH_PORT}` } } });
  await guest.ok(`ip address del ${guestAddress(id, 1)}/24 dev eth1`);
}

async function addInterconnect(all: FailoverLab): Promise<void> {
  await onEach(all, (id) => `ip address add 10.99.4.${id}/24 dev eth2`);
  const addresses = NODES.map((id) => [`node${id}`, { 'lan-c': `10.99.4.${id}:${MESH_PORT}` }]);
  await apply(all, { interconnects: ['lan-a', 'lan-c'], addresses: Object.fromEntries(addresses) });
}

/** The longest gaps among the answers of one step, with what client and application did meanwhile. */
function gapsOf(step: string, answers: readonly Answer[]) {
  const gaps = answers.map((answer, i) => {
    const before = answers[i - 1] ?? answer;
    const fromMs = before.answeredMs;
    return { fromMs, toMs: answer.answeredMs, ms: answer.answeredMs - fromMs, answer };
  });
  return longest(gaps).map(({ fromMs, toMs, ms, answer }) => ({
    ms: Math.ceil(ms),
    step,
    afterMs: Math.round(fromMs - (answers[0]?.answeredMs ?? fromMs)),
    diskMs: Math.round(answer.diskMs),
    requests: answers.filter(({ startedMs }) => startedMs > fromMs && startedMs < toMs).length,
  }));
}

function longest<Gap extends { readonly ms: number }>(gaps: readonly Gap[]): Gap[] {
  return gaps.toSorted((a, b) => b.ms - a.ms).slice(0, GAPS_SHOWN);
}

async function measure(campaign: Campaign, minutes: number): Promise<object> {
  const { all, prober } = campaign;
  const machinePauses = await watchMachine(all.lab);
  await all.cluster.settled();
  const first = await all.served();
  const steps: readonly Step[] = [['no change', async () => undefined], ...stepsOf(all)];
  const gapsMs: Record<string, number> = {};
  const gaps = [];
  let { epoch } = first;
  const answeredBefore = prober.acknowledged.size;
  for (const [name, run] of steps) {
    const pausesBefore = machinePauses().length;
    const stolenBeforeMs = stolenMs();
    prober.forget();
    await Promise.all([run(), pause((minutes * 60_000) / steps.length)]);
    await prober.waitFor(() => true, 1, 'the client is answered');
    const machinePauseMs = Math.max(0, ...machinePauses().slice(pausesBefore));
    const machine = { machinePauseMs, stolenMs: stolenMs() - stolenBeforeMs };
    const found = gapsOf(name, prober.answers).map((gap) => ({ ...gap, ...machine }));
    gaps.push(...found);
    gapsMs[name] = found[0]?.ms ?? 0;
    say(`longest gap: ${JSON.stringify(found[0])}`);
    const after = await all.served();
    if (after.epoch !== epoch) say(`the group has started again:\n${all.cluster.logTails}`);
    epoch = after.epoch;
  }
  return {
    answers: prober.acknowledged.size - answeredBefore,
    longestGapMs: Math.max(...Object.values(gapsMs)),
    lost: await campaign.lost(),
    failovers: epoch - first.epoch,
    minutes,
    ...timeouts,
    awake: values.awake,
    gapsMs,
    longestGaps: longest(gaps),
    load: loadavg()[0],
  };
}

const minutes = Number(values.minutes);
if (!(minutes > 0)) {
  say(
    'usage: npm run bench -- living [--minutes N] [--detection D] [--lease L] [--awake] [--json]',
  );
  process.exit(2);
}
if (values.awake) keepCpusAwake();
await bundle({ version: NEXT_VERSION, outDirectory: NEXT_BUILD });
const lab = await openLab('native', { nodes: NODES.length, luns: 1, say });
try {
  const never = new AbortController().signal;
  const plain = { startMs: 0, prestart: false, slowMs: Infinity };
  const campaign = await Campaign.start({ lab, timeouts, say, ...plain, end: never, now: never });
  try {
    console.log(JSON.stringify(await measure(campaign, minutes)));
  } catch (error) {
    say(campaign.all.cluster.logTails);
    throw error;
  } finally {
    campaign.stop();
  }
} finally {
  await lab.down();
}
