/** Two servers and a disk witness on a real target, through one fault after the other while clients write. */
import { daemonFiles } from '../daemon-command.ts';
import { FailoverLab, type Owner, witnessOn } from '../failover-lab.ts';
import { LabError, PORTAL_GROUP } from '../kernel/index.ts';
import type { Lab } from '../lab.ts';
import { FLOATING_IP, GROUP } from '../lab-config.ts';
import { observe, violations } from '../observer.ts';
import { bundledProgram, runnerCommand } from '../program.ts';
import type { Report, Scenario } from '../scenario.ts';
import { relapses, turnsOf } from '../watch/double-answers.ts';
import { holdsNothing, staleWrite, verdict } from './story.ts';

type Round = { readonly all: FailoverLab; readonly report: Report; readonly owner: Owner };
/** Strikes, and waits for the outcome. Returns the repair. */
type Fault = (round: Round) => Promise<() => Promise<unknown>>;

const ROUNDS = 30;
const WITNESS_LUN = 1;
const LIMIT_MS = 180_000;
const SWAPS = 1_000;

const other = (id: number): number => 3 - id;

const powerLoss =
  (id: number): Fault =>
  async ({ all, report, owner }) => {
    await all.lab.guest(id).powerOff();
    await goesOn(all, other(id));
    const { epoch } = await all.served({ not: id });
    if (id !== owner.id) report.check('the owner serves on in its epoch', epoch === owner.epoch);
    return () => all.cluster.bootAgain(id);
  };

const interconnectsCut: Fault = async ({ all, report }) => {
  await all.lab.cut({ guest: 1, network: 1 }, { guest: 1, network: 2 });
  const { quorate } = await all.waitForStatus(
    1,
    ({ witness, leader }) => witness?.countedBy === (leader ?? 'node2') && leader !== 'node2',
    'knows which side goes on',
  );
  const loser = quorate ? 2 : 1;
  await goesOn(all, other(loser));
  await all.served({ not: loser });
  const { why } = await all.waitForStatus(
    loser,
    (status) => !status.quorate && /witness/.test(status.why),
    'says why it stops',
  );
  report.say(`node${loser}: ${why}`);
  await shutOut(all, report, loser);
  return () => all.lab.restoreAll();
};

const witnessGone: Fault = async ({ all, report, owner }) => {
  const each = (command: string) =>
    all.lab.storage.ok(
      `set -e; for l in ${PORTAL_GROUP}/acls/*/lun_${WITNESS_LUN}; do ${command}; done`,
    );
  await each('rm $l/lun');
  for (const id of [1, 2]) {
    const { verdict: told, witness } = await all.waitForStatus(
      id,
      (status) => status.witness?.problem != null,
      'misses the witness',
    );
    report.check(
      `node${id} tells it`,
      /^served; .*WITNESS_UNREACHABLE/.test(told.line),
      `${told.line}; ${witness?.problem?.detail}`,
    );
  }
  await all.answered();
  report.check('nothing else happens', (await all.served()).epoch === owner.epoch);
  return () => each(`ln -s ${PORTAL_GROUP}/lun/lun_${WITNESS_LUN} $l/lun`);
};

const freeze: Fault = async ({ all, report, owner }) => {
  all.lab.guest(owner.id).freeze();
  await all.served({ not: owner.id, after: owner.epoch });
  await all.answered();
  all.lab.guest(owner.id).thaw();
  const excusedUntil = Date.now() + all.excusedAfterThawMs;
  await shutOut(all, report, owner.id);
  const { heard } = all.watch;
  const counted = heard
    .splice(0)
    .filter(({ guest, at }) => guest !== owner.id || at > excusedUntil);
  for (const one of counted) heard.push(one);
  return async () => undefined;
};

const FAULTS: Readonly<Record<string, Fault>> = {
  'power-loss-1': powerLoss(1),
  'power-loss-2': powerLoss(2),
  'interconnects-cut': interconnectsCut,
  'witness-gone': witnessGone,
  freeze,
};

export const twoServers: Scenario = {
  name: 'two-servers',
  about: `two servers and a disk witness: ${ROUNDS} rounds of faults, or --runs N`,
  lab: { nodes: 2, luns: 2 },
  faults: Object.keys(FAULTS),
  repeatsItself: true,
  usualRuns: ROUNDS,
  async run({ lab, report, fault, runs, endAfterMs = Infinity }) {
    if (lab.kind !== 'kernel') throw new LabError('USAGE', 'two-servers needs --lab kernel');
    const witness = await witnessOn(lab, WITNESS_LUN);
    const prepare = () => testDisks(lab, report, witness);
    const all = await FailoverLab.start({ lab, witness, prepare, say: (line) => report.say(line) });
    const faults = Object.entries(FAULTS).filter(([name]) => name === (fault ?? name));
    const counts = { rounds: 0, acknowledged: 0, lost: 0, twoServed: 0, stuck: 0 };
    for (const [name, strike] of Array.from({ length: runs }, () => faults)
      .flat()
      .slice(0, runs)) {
      if (counts.stuck > 0 || performance.now() > endAfterMs) break;
      report.say(`round ${++counts.rounds}: ${name}`);
      try {
        // In every third round, the leadership has just followed a move.
        if (counts.rounds % 3 === 0) await move(all);
        if (!(await play(all, report, strike))) counts.twoServed += 1;
      } catch (error) {
        counts.stuck += 1;
        report.check('the cluster recovers', false, String(error));
      }
    }
    const done = await verdict(all, report);
    const { acknowledged, lost } = done.measures;
    return { ...done, summary: { ...counts, acknowledged, lost } };
  },
};

/** Returns whether only one server has served at a time. */
async function play(all: FailoverLab, report: Report, strike: Fault): Promise<boolean> {
  await all.whole();
  await all.answered();
  const owner = await all.served();
  all.watch.heard.length = 0;
  const repair = await strike({ all, report, owner });
  await all.answered();
  const seen = violations(await observe(all.lab, 1));
  await repair();
  await all.whole();
  const turns = relapses(turnsOf(all.watch.heard, FLOATING_IP), [owner.id, other(owner.id)]);
  const found = [...seen, ...turns.map(({ guest }) => `node${guest} spoke again`)];
  return report.check('only one server has served', found.length === 0, found.join('; '));
}

async function goesOn(all: FailoverLab, id: number): Promise<void> {
  await all.waitForStatus(
    id,
    ({ quorate, witness, members }) =>
      quorate &&
      witness?.countedBy === `node${id}` &&
      members.some(({ state }) => state === 'dead'),
    'goes on with the witness',
  );
}

async function shutOut(all: FailoverLab, report: Report, id: number): Promise<void> {
  const write = await staleWrite(all.lab.guest(id));
  report.check(`the disk refuses node${id}`, write.status > 0, write.output);
  const held = await holdsNothing(all, id);
  report.check(`node${id} holds no address and no mount`, held === '', held);
}

async function move(all: FailoverLab): Promise<void> {
  const { id, epoch } = await all.served();
  const request = `-H 'content-type: application/json' -d '{"locationPreferenceMs":0}'`;
  const curl = `curl -sf --retry 20 --retry-delay 1 --retry-all-errors --unix-socket ${daemonFiles.socket}`;
  await all.lab
    .guest(id)
    .ok(`${curl} ${request} http://localhost/v1/groups/${GROUP}/move`, LIMIT_MS);
  await all.served({ not: id, after: epoch });
}

/** The contract of a store, and `disk verify --witness`, before any daemon runs. */
async function testDisks(lab: Lab, report: Report, witness: string): Promise<void> {
  const first = lab.guest(1);
  const runner = `${runnerCommand('witness-store-runner')} ${witness.replace('disk:', '')}`;
  await first.ok(`${runner} contract`, LIMIT_MS);
  const lost = await Promise.all(
    lab.nodes.map((node) => node.ok(`${runner} count ${SWAPS}`, LIMIT_MS)),
  );
  const count = Number(await first.ok(`${runner} clear`, LIMIT_MS));
  report.check(
    'the swaps of two machines add up',
    count === 2 * SWAPS,
    `${count}; miscompared: ${lost.map(Number)}`,
  );
  const verify = `node ${await bundledProgram()} disk verify --witness`;
  report.say(await first.ok(`${verify} ${witness}`, LIMIT_MS));
  const { output } = await first.exec(`${verify} /dev/lab/lun0`, LIMIT_MS);
  report.check('a disk with data is refused', output.includes('WITNESS_FOREIGN'), output.trim());
}
