import { expect, test } from 'vitest';
import { debianChangelog, MAINTAINER } from '../../config/package/changelog.ts';
import { checkNode, INSTALLED } from '../../config/package/native.ts';

test('a package takes the installed Node, and no other program', () => {
  checkNode(INSTALLED.node, INSTALLED.architecture);
  expect(() => checkNode('/bin/sh', INSTALLED.architecture)).toThrow('unknown SHA-256');
});

test("each release of the changelog becomes an entry in Debian's format", () => {
  const page = '# Log\n\n## 2.0 (2027-01-04)\n\n- Two\n  lines.\n\n## 1.0 (2026-12-27)\n\n- One.\n';
  expect(debianChangelog(page).split('\n\n')).toEqual([
    'holdfast (2.0) unstable; urgency=medium',
    '  * Two\n    lines.',
    ` -- ${MAINTAINER}  Mon, 04 Jan 2027 00:00:00 +0000`,
    'holdfast (1.0) unstable; urgency=medium',
    '  * One.',
    ` -- ${MAINTAINER}  Sun, 27 Dec 2026 00:00:00 +0000\n`,
  ]);
});

test('a release without a date is refused', () => {
  expect(() => debianChangelog('## 1.0\n\n- One.\n')).toThrow('YYYY-MM-DD');
});

test('what is not released yet gets no entry', () => {
  expect(debianChangelog('## Unreleased\n\n- One.\n')).toBe('');
});
