/** Makes a test of each case of a tier. */
import { afterAll, expect, it } from 'vitest';
import { Tally } from '../loop/run.ts';
import type { Case } from './case.ts';
import { CASES } from './index.ts';
import { CasePlayer } from './play.ts';

/** A case may be played three times, and the longest one takes six minutes. */
const LIMIT = { timeout: 1_800_000 };

export function testCasesOf(tier: Case['tier']): void {
  const lines: string[] = [];
  const player = new CasePlayer(new Tally(), (line) => lines.push(line));
  afterAll(() => player.close());
  for (const chosen of CASES.filter((candidate) => candidate.tier === tier)) {
    it(`${chosen.name}: ${chosen.about}`, LIMIT, async () => {
      lines.length = 0;
      const { findings, pages } = await player.play(chosen);
      expect(findings, [...lines, ...pages].join('\n')).toEqual([]);
    });
  }
}
