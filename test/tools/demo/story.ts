/**
 * The story of the demonstration: a client works, the owner loses its power, another serves; the new
 * owner freezes, a third serves, and the thawed machine finds that its write is refused and its
 * address is gone. Everything is said as it happens, and counted.
 */

import { durationText } from '../../../src/lib/duration.ts';
import type { Timeline } from '../../../src/operator/api/operator.ts';
import { renderTimeline } from '../../../src/operator/cli/chart.ts';
import type { Terminal } from '../../../src/operator/cli/terminal.ts';
import type { LoadVerdict } from '../lab/clients.ts';
import { until } from '../lab/kernel/index.ts';
import type { Finding, Owner, Stage } from './stage.ts';

export type Failover = {
  readonly fault: 'power-loss' | 'freeze';
  readonly from: string;
  readonly to: string;
  readonly epochFrom: number;
  readonly epochTo: number;
  readonly phasesMs: Readonly<Record<string, number>>;
  readonly outageMs: number;
  readonly acked: number;
  readonly lost: number;
};

export type DemoReport = {
  readonly ok: boolean;
  readonly mode: Stage['mode'];
  readonly failovers: readonly Failover[];
};

export type Teller = { readonly terminal: Terminal; say(line: string): void };

const TIMELINE_LIMIT_MS = 60_000;
const INDENT = '   ';

export async function play(stage: Stage, teller: Teller): Promise<DemoReport> {
  const { say } = teller;
  const findings: Finding[] = [];
  const judge = (finding: Finding): void => {
    findings.push(finding);
    say(`${INDENT}${finding.ok ? 'ok  ' : 'FAIL'}  ${finding.words}`);
  };
  const first = await stage.served();
  await stage.answered();
  say(`${first.node} owns the group "ledger": a disk, an address and a server that stores records`);

  say('');
  say(`1. The power of ${first.node} is cut.`);
  const loss = await failOver(stage, teller, 'power-loss', first, () => stage.powerOff(first.node));
  say('   A new owner serves only when the old one must have fallen silent.');
  say(`   ${stage.aboutTimes}`);
  judge(await stage.oneOwner());
  say(`   ${first.node} gets its power back.`);
  await stage.powerOn(first.node);
  // The node that came back may still report its own epoch.
  const second = await stage.served({ after: first.epoch });
  judge({
    ok: second.node === loss.to,
    words: `${first.node} is a member again; the group stays on ${second.node}`,
  });

  say('');
  say(`2. ${second.node} freezes, with its writes in flight.`);
  const frozen = await failOver(stage, teller, 'freeze', second, () => stage.freeze(second.node));
  say(`   ${second.node} runs again, and does not know that time has passed.`);
  await stage.thaw(second.node);
  judge(await stage.writeOfOldOwner(second.node));
  judge(await stage.letGo(second.node));
  judge(await stage.oneOwner());

  say('');
  say('3. The clients compare what they were told with what is on the disk.');
  const verdict = await lastCount(stage, judge);
  const failovers = [loss, frozen].map((one) => ({ ...one, lost: verdict.lost }));
  const ok = findings.every((finding) => finding.ok);
  say('');
  say(ok ? 'Everything that was promised held.' : 'SOMETHING THAT WAS PROMISED DID NOT HOLD.');
  return { ok, mode: stage.mode, failovers };
}

async function failOver(
  stage: Stage,
  { say, terminal }: Teller,
  fault: Failover['fault'],
  from: Owner,
  strike: () => Promise<void>,
): Promise<Omit<Failover, 'lost'>> {
  const before = await stage.load.status();
  await strike();
  const to = await stage.served({ not: from.node, after: from.epoch });
  say(`   ${to.node} has taken the group over, and serves`);
  await stage.answered();
  const after = await stage.load.status();
  const fresh = after.outages.filter(({ at }) => !before.outages.some((old) => old.at === at));
  const outageMs = Math.round(Math.max(0, ...fresh.map((outage) => outage.durationMs)));
  const timeline = await timelineOf(stage, to.epoch);
  const indented = { ...terminal, width: terminal.width - INDENT.length };
  for (const line of renderTimeline(indented, timeline)) say(`${INDENT}${line}`);
  say(`   Clients got no answer for ${durationText(outageMs)}.`);
  return {
    fault,
    from: from.node,
    to: to.node,
    epochFrom: from.epoch,
    epochTo: to.epoch,
    phasesMs: rounded(timeline.phasesMs),
    outageMs,
    acked: after.acknowledged,
  };
}

async function timelineOf(stage: Stage, epoch: number): Promise<Timeline> {
  return await until(
    async () => {
      const all = await stage.timelines();
      return all.find((one) => one.epoch === epoch && one.phasesMs.serve !== undefined);
    },
    { what: `the timeline of epoch ${epoch}`, limitMs: TIMELINE_LIMIT_MS, intervalMs: 200 },
  );
}

async function lastCount(stage: Stage, judge: (finding: Finding) => void): Promise<LoadVerdict> {
  const stale = (await stage.load.stop()).violations.length;
  const verdict = await stage.load.verify();
  const { acknowledged, lost, phantom } = verdict;
  judge({
    ok: acknowledged > 0 && lost === 0,
    words: `${acknowledged} records were acknowledged, and ${lost} of them are lost`,
  });
  judge({ ok: phantom === 0, words: `${phantom} records are there twice, or were never sent` });
  judge({ ok: stale === 0, words: `${stale} answers came from an owner that had been replaced` });
  return verdict;
}

function rounded(phases: Timeline['phasesMs']): Readonly<Record<string, number>> {
  return Object.fromEntries(Object.entries(phases).map(([name, ms]) => [name, Math.round(ms)]));
}
