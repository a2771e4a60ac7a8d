/** The dashboard's editor names each mistake at its line, and never loses its text. Real daemons, a real browser. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { LIMIT_MS, on } from '../support/workspace.ts';
import { misfitsOf, picture, violationsOf } from './browser.ts';
import {
  HERE,
  LAST_WORDS,
  operatorsStage,
  press,
  pressInside,
  type Stage,
  textWith,
  WEB,
} from './operators-stage.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const SECRET = '# hunter2';
const FAILING = `      - name: extra # mine
        type: application
        command: [/bin/sh, -c, 'echo "${LAST_WORDS}" >&2; exit 1']
`;
const CONTINUE = `Continue editing ${WEB}`;

let stage: Stage;

beforeAll(async () => {
  stage = await operatorsStage();
  await stage.defineWeb();
});

afterAll(() => stage?.down());

const textOf = (page: Page) => page.getByLabel('Definition').inputValue();
const withoutRevision = (text: string) => text.replace(/ *revision: .*\n/, '');
const withSecret = (text: string) => `${text}${SECRET}\n`;
const lineOf = (text: string, words: string) =>
  text.split('\n').findIndex((line) => line.includes(words)) + 1;
const stored = (page: Page) =>
  page.evaluate<string>('JSON.stringify([sessionStorage, localStorage])');

/** Opens the editor, and returns the changed text. */
async function type(page: Page, change: (text: string) => string): Promise<string> {
  await pressInside(page, 'Edit');
  const typed = change(await textOf(page));
  await page.getByLabel('Definition').fill(typed);
  return typed;
}

async function apply(page: Page): Promise<void> {
  await press(page, 'Show changes');
  await press(page, 'Apply');
}

/** The line of the cursor, if the editor has the focus and the highlighted number of that line is in sight. */
function visitedLine(page: Page): Promise<number | null> {
  return page.evaluate(`(() => {
    const area = document.activeElement;
    const number = document.querySelector('.numbers .marked');
    const line = area.value.slice(0, area.selectionStart).split('\\n').length;
    const [frame, { top, bottom }] = [area, number].map((element) => element.getBoundingClientRect());
    return top >= frame.top && bottom <= frame.bottom && number.textContent === String(line) ? line : null;
  })()`);
}

test.each([
  ['name of the group', 'name: web', 'name: wbe', 'only the group web, but this name is wbe'],
  ['program', '/bin/sh', '/bin/hs', 'app: a required program is not installed'],
  ['quote', 'name: app', 'name: "app', 'a quote is not closed'],
  ['key', 'preferred', 'prefered', 'unknown key `prefered`'],
])('a mistake in the %s is named at its line', async (name, right, wrong, cause) => {
  const page = await stage.open();
  const typed = await type(page, (text) => '# a note\n'.repeat(40) + text.replaceAll(right, wrong));
  const line = lineOf(typed, wrong);
  await press(page, 'Show changes');
  const error = await textWith(page, '#dialog-error', cause);
  expect(error).toContain(`line ${line}: `);
  expect(error).not.toMatch(/holdfast stop|openapi/);
  expect(await visitedLine(page)).toBe(line);
  await picture(page, `mistake-${name.split(' ')[0]}`);
  await page.keyboard.press('Control+Home');
  await press(page, `line ${line}`);
  expect(await visitedLine(page)).toBe(line);
  expect(await textOf(page)).toBe(typed);
});

test('an edit that is rolled back stays open, with the error of the program and the text', async () => {
  const page = await stage.open();
  const typed = await type(page, (text) => `${text}${FAILING}`);
  await apply(page);
  const error = await textWith(page, '#dialog-error', 'the edit is rolled back');
  expect(error.split(LAST_WORDS)).toHaveLength(2);
  expect(withoutRevision(await textOf(page))).toBe(withoutRevision(typed));
  expect(await visitedLine(page)).toBe(lineOf(typed, 'name: extra'));
  expect(await violationsOf(page)).toEqual([]);
  await picture(page, 'failed-edit');
  await page.setViewportSize({ width: 390, height: 740 });
  await press(page, `line ${lineOf(typed, 'name: extra')}`);
  await picture(page, 'failed-edit-phone');
  expect(await misfitsOf(page, 390)).toEqual([]);

  await page.reload();
  await textWith(page, '#notices', /Edit web: failed.*rolled back/s);
  await picture(page, 'failed-edit-notice');
  await press(page, CONTINUE);
  await page.getByLabel('Definition').fill((await textOf(page)).replace(FAILING, ''));
  await apply(page);
  await textWith(page, '#notices', 'Edit web: done');
  expect(await stored(page)).not.toContain('MODE');
});

test('a failed edit that stays in force can be corrected in the same editor', async () => {
  const page = await stage.open();
  await type(page, (text) => text.replace('MODE: good', 'MODE: broken'));
  await apply(page);
  expect(await textWith(page, '#dialog-error', 'not rolled back')).toContain(LAST_WORDS);
  await page
    .getByLabel('Definition')
    .fill((await textOf(page)).replace('MODE: broken', 'MODE: good'));
  await press(page, 'Show changes');
  await textWith(page, '#changes', 'broken → good');
  await picture(page, 'preview');
  await press(page, 'Apply');
  await textWith(page, '#notices', /Edit web: done\s+web is served/);
});

test('an edit that a colleague takes back while it hangs has failed, and keeps its text', async () => {
  const page = await stage.open();
  const hanging = FAILING.replace(
    /command: .*/,
    "command: [/bin/sleep, '600']\n        readiness: {command: [/bin/false]}\n        start-timeout: 90s",
  );
  const typed = await type(page, (text) => text + hanging);
  await apply(page);
  await textWith(page, '#dialog-progress', 'starting extra');
  expect((await on(stage.cluster, 'node1', 'apply', '--rollback', WEB, '--yes')).status).toBe(0);
  await textWith(page, '#dialog-error', `another command has changed ${WEB}`);
  expect(await textOf(page)).toContain(typed.slice(-hanging.length));
});

test('a resource that is added after the preview is not deleted', async () => {
  const page = await stage.open();
  const typed = await type(page, (text) => text.replace('MODE: good', 'MODE: better'));
  await press(page, 'Show changes');
  await textWith(page, '#changes', 'better');
  const before = await stage.definition();
  const resources = [...before.resources, { ...before.resources[0], name: 'theirs' }];
  expect((await stage.post('/v1/apply', { groups: [{ ...before, resources }] })).status).toBe(200);
  await press(page, 'Apply');
  await textWith(page, '#dialog-error', /REVISION_MISMATCH.*resource theirs: new/s);
  expect(await textOf(page)).toBe(typed);
  expect((await stage.definition()).resources).toHaveLength(2);
});

test.each([
  ['its revision', withSecret, 1],
  ['no revision', withoutRevision, 2],
])('a draft with %s does not overwrite an edit that came later', async (_, change, priority) => {
  const page = await stage.open();
  const typed = await type(page, change);
  await page.keyboard.press('Escape');
  const groups = [{ ...(await stage.definition()), priority }];
  expect((await stage.post('/v1/apply', { groups })).status).toBe(200);
  await page.reload();
  await press(page, CONTINUE);
  await press(page, 'Show changes');
  await textWith(page, '#dialog-error', new RegExp(`you read it:\\s+priority: . → ${priority}`));
  expect(await textOf(page)).toBe(typed);
  await press(page, 'Discard it');
  await page.locator('dialog:not(:has(.kept)) textarea').waitFor();
  expect(await textOf(page)).toContain(`priority: ${priority}`);
});

const LOSSES: Readonly<Record<string, (page: Page) => Promise<unknown>>> = {
  Escape: (page) => page.keyboard.press('Escape'),
  Cancel: (page) => press(page, 'Cancel'),
  'a reload': (page) => page.reload(),
  async 'a lost sign-in'(page) {
    await stage.restartDashboard();
    await stage.enter(page);
  },
  async 'a dead daemon'(page) {
    stage.cluster.powerOff(HERE);
    await press(page, 'Show changes');
    await textWith(page, '#dialog-error', 'DAEMON_UNREACHABLE');
    await page.reload();
    stage.cluster.startDaemon(HERE);
    await stage.cluster.rejoined(HERE);
  },
};

test.each(Object.entries(LOSSES))('the text and the reason survive %s', async (_, lose) => {
  const page = await stage.open();
  const typed = await type(page, withSecret);
  await page.getByLabel('Reason').fill('ticket 4711');
  await lose(page);
  await press(page, CONTINUE);
  expect(await textOf(page)).toBe(typed);
  expect(await page.getByLabel('Reason').inputValue()).toBe('ticket 4711');
});

test('the browser asks before it closes a tab with an open edit', async () => {
  const page = await stage.open();
  await type(page, withSecret);
  const [question] = await Promise.all([
    page.waitForEvent('dialog'),
    page.close({ runBeforeUnload: true }),
  ]);
  expect(question.type()).toBe('beforeunload');
  await question.dismiss();
  expect(await textOf(page)).toContain(SECRET);
});

test('another account does not get the draft', async () => {
  const page = await stage.open();
  await type(page, withSecret);
  await stage.restartDashboard();
  await stage.enter(page, 'bob');
  expect(await stored(page)).not.toContain(SECRET);
  await pressInside(page, 'Edit');
  expect(await textOf(page)).not.toContain(SECRET);
});

test('a draft is deleted after a day', async () => {
  const page = await stage.open();
  await type(page, withSecret);
  await page.keyboard.press('Escape');
  await page.clock.setSystemTime(Date.now() + 25 * 3_600_000);
  await page.reload();
  await page.getByRole('heading', { name: 'Groups' }).waitFor();
  expect(await stored(page)).not.toContain(SECRET);
});

test('"Sign out" deletes the drafts of all tabs', async () => {
  const page = await stage.open();
  const other = await page.context().newPage();
  await other.goto(page.url());
  for (const tab of [other, page]) {
    await type(tab, withSecret);
    expect(await stored(tab)).toContain(SECRET);
  }
  await page.keyboard.press('Escape');
  await press(page, 'Sign out');
  for (const tab of [other, page]) {
    await tab.getByLabel('Password').waitFor();
    expect(await stored(tab)).not.toContain(SECRET);
  }
});
