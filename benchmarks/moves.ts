/**
 * `npm run bench -- moves`: whether the memory of a daemon levels off. The toy of `bench failover` moves many times.
 * After each tenth of the moves, the benchmark notes the private memory and the open files of the largest daemon.
 */
import { parseArgs } from 'node:util';
import { askSocket, DAEMON_PATTERN } from '../test/tools/lab/daemon-command.ts';
import type { FailoverLab } from '../test/tools/lab/failover-lab.ts';
import type { Machine } from '../test/tools/lab/lab.ts';
import { openLab } from '../test/tools/lab/open-lab.ts';
import { until } from '../test/tools/until.ts';
import { Campaign, TOY } from './failover/campaign.ts';
import { levelOff, type Sample } from './level-off.ts';
import { memoryOf } from './node-cost.ts';

const SAMPLES = 10;

const { values } = parseArgs({
  options: { moves: { type: 'string', default: '2000' }, json: { type: 'boolean' } },
});
const moves = Number(values.moves);
const say = (line: string): void => void process.stderr.write(`${line}\n`);
if (!(moves > 0 && moves % SAMPLES === 0)) {
  say(`USAGE: --moves needs a positive multiple of ${SAMPLES}, and not "${values.moves}"`);
  process.exit(2);
}

async function costOf(node: Machine) {
  const { daemon, guardian } = await memoryOf(node);
  return {
    v8HeapMb: Math.round(daemon.v8Heap),
    otherPrivateMb: Math.round(daemon.otherPrivate),
    guardianPrivateMb: Math.round(guardian.v8Heap + guardian.otherPrivate),
    openFiles: Number(await node.ok(`ls /proc/$(pgrep -of '${DAEMON_PATTERN}')/fd | wc -l`)),
  };
}

async function sample(nodes: readonly Machine[], done: number): Promise<Sample> {
  const costs = await Promise.all(nodes.map(costOf));
  const most = costs.reduce((a, b) =>
    a.v8HeapMb + a.otherPrivateMb >= b.v8HeapMb + b.otherPrivateMb ? a : b,
  );
  const line = { moves: done, privateMb: most.v8HeapMb + most.otherPrivateMb, ...most };
  say(JSON.stringify(line));
  return line;
}

/** On a busy machine, the next move may come too early. So a refusal is printed, and the move is tried again. */
async function move({ lab, groupName }: FailoverLab, id: number): Promise<void> {
  const order = askSocket(`/v1/groups/${groupName}/move`, 5, { to: null });
  const isAccepted = async (): Promise<boolean> => {
    const answer = JSON.parse(await lab.guest(id).ok(order));
    if (!('data' in answer)) say(`refused: ${answer.code} ${JSON.stringify(answer.context)}`);
    return 'data' in answer;
  };
  await until(isAccepted, { what: 'the move is accepted', intervalMs: 500 });
}

const lab = await openLab('native', { nodes: 3, luns: 1, say });
try {
  const campaign = await Campaign.start({ ...TOY, lab, say });
  const { all } = campaign;
  campaign.stop();
  await all.whole();
  await all.cluster.settled();
  const samples = [await sample(lab.nodes, 0)];
  let owner = await all.served();
  for (let done = 1; done <= moves; done += 1) {
    await move(all, owner.id);
    owner = await all.served({ after: owner.epoch });
    if (done % (moves / SAMPLES) === 0) samples.push(await sample(lab.nodes, done));
  }
  console.log(JSON.stringify({ lab: 'native', moves, samples, levelOff: levelOff(samples) }));
} finally {
  await lab.down();
}
