/** What keeps the manual a short description of the present product. */
import { expect, it } from 'vitest';
import { manualPages } from './manual-pages.ts';

const pages = manualPages();
/** Not a part of an IP address, or of another program's version. */
const RELEASE = /(?<![\d.])0\.\d+\.\d+(?!\.?\d)/;
/** Five minutes of reading. */
const MOST_WORDS_OF_LIMITS = 1_000;

it('the index leads to each page', () => {
  const index = pages.get('docs/README.md') ?? '';
  const unlisted = [...pages.keys()].filter(
    (path) => !index.includes(`](${path.slice('docs/'.length)})`),
  );
  expect(unlisted).toEqual(['docs/README.md']);
});

it('only the changelog and the upgrade page name a release', () => {
  const naming = [...pages].filter(([, page]) => RELEASE.test(page)).map(([path]) => path);
  expect(naming).toEqual(['docs/changelog.md', 'docs/operate/upgrade-and-backup.md']);
});

it('the limits can be read in five minutes', () => {
  expect(pages.get('docs/install/limits.md')?.split(/\s+/).length).toBeLessThan(
    MOST_WORDS_OF_LIMITS,
  );
});
