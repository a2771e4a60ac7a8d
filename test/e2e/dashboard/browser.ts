/** Debian's Chromium under playwright-core. It makes no request of its own. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type Browser, chromium, type Page } from 'playwright-core';
import { BROWSER } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';

export const CHROMIUM = '/usr/bin/chromium';

/** `executablePath` may be a script that runs `CHROMIUM`. */
export async function launch(executablePath = CHROMIUM): Promise<Browser> {
  provide(BROWSER);
  return await chromium.launch({
    executablePath,
    args: [
      '--headless',
      '--no-sandbox',
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });
}

const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

export type Violation = { readonly id: string; readonly targets: string };

/** What axe finds against WCAG 2.2, levels A and AA, and its own best practices. */
export async function violationsOf(page: Page): Promise<readonly Violation[]> {
  await page.evaluate(readFileSync(AXE, 'utf8'));
  return await page.evaluate(async () => {
    type Axe = {
      run(): Promise<{ violations: { id: string; nodes: { target: string[]; html: string }[] }[] }>;
    };
    const { violations } = await (globalThis as unknown as { axe: Axe }).axe.run();
    return violations.map(({ id, nodes }) => {
      return { id, targets: nodes.map(({ target, html }) => `${target} ${html}`).join('; ') };
    });
  });
}

export const WIDTHS = { phone: 360, tablet: 768, desktop: 1100 };

/** Sets the width. Returns the text of each element that leaves the screen, and of each date that breaks. */
export async function misfitsOf(page: Page, width: number): Promise<readonly string[]> {
  await page.setViewportSize({ width, height: 740 });
  await page.evaluate('new Promise(requestAnimationFrame)');
  return await page.evaluate(`[...document.querySelectorAll('body *')].filter((element) => {
    const { left, right, height } = element.getBoundingClientRect();
    return left < 0 || right > innerWidth || (element.localName === 'time' && height > 24);
  }).map((element) => element.textContent)`);
}

/** Saves a picture for a person to look at, if HOLDFAST_SCREENSHOTS names a directory. */
export async function picture(page: Page, name: string): Promise<void> {
  const directory = process.env['HOLDFAST_SCREENSHOTS'];
  if (directory === undefined) return;
  await page.screenshot({ path: `${directory}/${name}.png`, fullPage: true });
}

export async function signIn(page: Page, name: string, password: string): Promise<void> {
  await page.getByLabel('Name').fill(name);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}
