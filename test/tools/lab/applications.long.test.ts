/**
 * Applications of Debian's whose machine loses its power while they work, each with its control: where the
 * application does not make durable what it acknowledges, the same loss is seen.
 */
import { describe, expect, it } from 'vitest';
import { play, say } from './play.ts';
import { Report } from './scenario.ts';
import { mail } from './scenarios/mail.ts';
import { postgresql } from './scenarios/postgresql.ts';
import { recipes } from './scenarios/recipes.ts';

const STORIES = [
  { ...postgresql, broken: 'fsync' },
  { ...mail, broken: 'sync' },
  { ...recipes, broken: 'defaults' },
];
const LIMIT_MS = 900_000;

describe('an application whose machine loses its power', () => {
  async function failed(story: (typeof STORIES)[number], sabotage?: string): Promise<string[]> {
    const report = new Report(say);
    // Of the recipes, only the container has a setting to take away.
    const only = sabotage === 'defaults' ? ['container'] : undefined;
    // An application that nobody can start any more is told as well.
    await play(story, { report, sabotage, only }).catch((error: unknown) =>
      report.check('the story came to its end', false, String(error)),
    );
    expect(report.checks.length).toBeGreaterThan(0);
    return report.checks.filter(({ ok }) => !ok).map(({ what }) => what);
  }

  it.each(STORIES)(
    '$name: $about',
    async (story) => {
      expect(await failed(story)).toEqual([]);
    },
    LIMIT_MS,
  );

  // Now and then so much is lost that the application cannot be started again, and nothing is counted.
  it.each(STORIES)(
    '$name without $broken loses some (negative control)',
    { retry: 1, timeout: LIMIT_MS },
    async (story) => {
      expect(await failed(story, story.broken)).toContain(
        'everything that was acknowledged is there',
      );
    },
  );
});
