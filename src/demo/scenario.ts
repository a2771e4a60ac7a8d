/**
 * The scenario of the demo. While clients write, the owner crashes, the next owner hangs and resumes, and an operator
 * moves the group. Then the clients count their writes. Each step is printed as it happens, and checked.
 */

import { durationText } from '../lib/duration.ts';
import type { Timeline } from '../operator/api/operator.ts';
import type { Fault, Finding, Owner, Stage } from './stage.ts';
import { until } from './until.ts';

export type Takeover = {
  readonly cause: Fault['name'] | 'switchover';
  readonly from: Owner;
  readonly to: Owner;
  readonly phasesMs: Readonly<Record<string, number>>;
  /** As the clients measured it. */
  readonly outageMs: number;
  /** The writes that the clients had acknowledged when the next owner was asked for them, and those that it lacked. */
  readonly acked: number;
  readonly lost: number;
};

export type DemoReport = {
  readonly ok: boolean;
  readonly mode: Stage['mode'];
  readonly takeovers: readonly Takeover[];
  /** The takeovers after a fault. */
  readonly failovers: readonly Takeover[];
  readonly acknowledged: number;
  readonly lost: number;
};

export type Output = {
  say(line: string): void;
  /** Shows the phases of a takeover. */
  draw(timeline: Timeline): void;
};

export const INDENT = '   ';
const TIMELINE_LIMIT_MS = 60_000;

export async function runScenario(stage: Stage, output: Output): Promise<DemoReport> {
  const { crash, hang } = stage;
  const { say } = output;
  const findings: Finding[] = [];
  const check = (finding: Finding): void => {
    findings.push(finding);
    say(`${INDENT}${finding.ok ? 'ok  ' : 'FAIL'}  ${finding.message}`);
  };

  const takeOver = async (from: Owner, cause: Cause): Promise<Takeover> => {
    const takeover = await measure(stage, output, from, cause);
    const { to, acked, lost } = takeover;
    const message = `${to.node} has ${acked - lost} of the ${acked} writes that were acknowledged so far`;
    check({ ok: acked > 0 && lost === 0, message });
    return takeover;
  };

  const first = await stage.served();
  say(`${first.node} owns ${stage.groupText}.`);
  say('');
  say(`1. ${crash.describe(first.node)}`);
  const crashed = await takeOver(first, crash);
  check(await stage.oneOwner());
  say(`${INDENT}${crash.describeEnd(first.node)}`);
  await crash.end(first.node);

  // The node that came back may still report its own epoch.
  const second = await stage.served({ after: first.epoch });
  check({
    ok: second.node === crashed.to.node,
    message: `${first.node} has rejoined, and the group stays on ${second.node}`,
  });
  say('');
  say(`2. ${hang.describe(second.node)}`);
  const hung = await takeOver(second, hang);
  say(`${INDENT}${hang.describeEnd(second.node)}`);
  await hang.end(second.node);
  check(await stage.writeOfOldOwner(second.node));
  check(await stage.released(second.node));

  const third = await stage.served({ after: second.epoch });
  say('');
  say(`3. An operator moves the group away from ${third.node} (a switchover).`);
  const moved = await takeOver(third, {
    name: 'switchover',
    inject: (node) => stage.move(node),
  });
  check(await stage.oneOwner());

  say('');
  say('4. The clients compare their acknowledged writes with the stored data.');
  const { acknowledged, lost, findings: counted } = await stage.clients.count();
  counted.forEach(check);
  const ok = findings.every((finding) => finding.ok);
  say('');
  say(ok ? 'All checks passed.' : 'A CHECK FAILED.');
  const failovers = [crashed, hung];
  return { ok, mode: stage.mode, failovers, takeovers: [...failovers, moved], acknowledged, lost };
}

type Cause = Pick<Fault, 'inject' | 'note'> & { readonly name: Takeover['cause'] };

async function measure(
  stage: Stage,
  { say, draw }: Output,
  from: Owner,
  cause: Cause,
): Promise<Takeover> {
  // The nodes are asked only afterwards, because each question takes CPU time from the takeover.
  const outageMs = await stage.clients.outageDuring(() => cause.inject(from.node));
  const to = await stage.served({ not: from.node, after: from.epoch });
  const timeline = await timelineOf(stage, to.epoch);
  draw(timeline);
  say(`${INDENT}${to.node} took over. Clients could not write for ${durationText(outageMs)}.`);
  if (cause.note !== undefined) say(`${INDENT}${cause.note}`);
  const phases = Object.entries(timeline.phasesMs).map(([phase, ms]) => [phase, Math.round(ms)]);
  const phasesMs = Object.fromEntries(phases);
  const { acknowledged: acked, lost } = await stage.clients.compare();
  return { cause: cause.name, from, to, phasesMs, outageMs, acked, lost };
}

async function timelineOf(stage: Stage, epoch: number): Promise<Timeline> {
  const isComplete = (timeline: Timeline) =>
    timeline.epoch === epoch && timeline.phasesMs.serve !== undefined;
  return await until(async () => (await stage.timelines()).find(isComplete), {
    what: `the nodes report the phases of the takeover in epoch ${epoch}`,
    limitMs: TIMELINE_LIMIT_MS,
    intervalMs: 200,
  });
}
