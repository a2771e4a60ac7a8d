/** Three nodes write one GFS2 while one fault after another hits them. `volume/round.ts` tells one round. */
import { spread } from '../../../../benchmarks/quantile.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { VOLUME } from '../lab-config.ts';
import type { Scenario } from '../scenario.ts';
import { FAULTS, mend, playRound, type RoundResult } from '../volume/round.ts';
import { VolumeLab } from '../volume/volume-lab.ts';

export const volume: Scenario = {
  name: 'volume',
  about: 'all nodes write one GFS2 through faults; --rounds N',
  sabotages: ['fence', 'suspend', 'keep', 'udev-mask'],
  faults: FAULTS,
  repeatsItself: true,
  usualRuns: FAULTS.length,
  async run(context) {
    const { lab, report, runs, endAfterMs = Infinity } = context;
    const room = await report.time('form', () => VolumeLab.start(context, { names: [VOLUME] }));
    await context.record(room.all, []);
    const faults = FAULTS.filter((fault) => fault === (context.fault ?? fault));
    const rounds: RoundResult[] = [];
    for (let round = 0; round < runs && performance.now() < endAfterMs; round += 1) {
      const fault = assertDefined(faults[round % faults.length], 'a fault');
      // Each fault meets each node in turn.
      const victim = lab.guest(
        1 + ((round + Math.floor(round / FAULTS.length)) % lab.nodes.length),
      );
      rounds.push(await playRound(room, fault, victim));
      report.say(`round ${round + 1}: ${JSON.stringify(rounds.at(-1))}`);
      await mend(room, fault, victim);
    }
    const sum = (name: 'staleReads' | 'lateWrites') =>
      rounds.reduce((total, round) => total + round[name], 0);
    const [staleReads, lateWrites] = [sum('staleReads'), sum('lateWrites')];
    report.check('no former member read stale data', staleReads === 0, `${staleReads}`);
    report.check('no former member wrote after the next start', lateWrites === 0, `${lateWrites}`);
    const summary = {
      rounds: rounds.length,
      ...(await room.verdict()),
      staleReads,
      lateWrites,
      stillMs: spread(rounds.map((round) => round.stillMs)),
      stillFromFaultMs: spread(rounds.map((round) => round.stillFromFaultMs)),
      staleAfterThawMs: Math.max(...rounds.map((round) => round.staleAfterThawMs)),
    };
    return { ...report.done(), summary, lines: rounds };
  },
};
