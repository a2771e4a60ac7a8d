/**
 * `npm run front-page`: regenerates the README's sample, figures and screenshot, the manual's screenshot and the
 * benchmarks' chart. Run it on an idle machine, and as root, so that it can provide a browser. It changes no file
 * unless the whole run succeeds.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { GROUP } from '../../../src/demo/cluster/embedded-config.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { launch } from '../../e2e/dashboard/browser.ts';
import { README } from '../demo/shop-file.ts';
import { BROWSER } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';
import { enterSandbox } from '../sandbox/sandbox.ts';
import { CHART, outageChart, savedFigures } from './outage-chart.ts';
import { fillReadme } from './readme.ts';

const IMAGES = new URL('../../../docs/images/', import.meta.url);
const DEMO = join(import.meta.dirname, '../demo/bundled.ts');

/** PNG files by their names: the dashboard down to the time axis, and the whole page with an open group. */
async function screenshots(link: string): Promise<Record<string, Buffer>> {
  await using browser = await launch();
  const page = await browser.newPage({ viewport: { width: 1000, height: 740 } });
  await page.goto(link);
  await page.locator('#verdict.good').waitFor();
  await page.locator('.outage.planned').waitFor();
  const box = assertDefined(await page.locator('#owners-section').boundingBox(), 'the time axis');
  const top = await page.screenshot({
    clip: { x: 0, y: 0, width: 1000, height: box.y + box.height + 10 },
  });
  await page.getByLabel('Colours').selectOption('dark');
  await page.getByRole('button', { name: GROUP, exact: true }).click();
  await page.locator('.chart th', { hasText: /serve$/ }).waitFor();
  await page.locator('.inside li').first().waitFor();
  return { 'dashboard.png': top, 'dashboard-group.png': await page.screenshot({ fullPage: true }) };
}

/** The first step, without the clock at the start of each line. */
function sampleOf(progress: string): string {
  const step = progress.split('\n\n').find((paragraph) => /^ *[\d.]+ s {2}1\. /.test(paragraph));
  return assertDefined(step, 'the first step of the demo').replace(/^ *[\d.]+ s {2}/gm, '');
}

enterSandbox();
provide(BROWSER);
const demo = spawn(process.execPath, [DEMO, '--keep', '--json']);
const progress = text(demo.stderr);
const [line] = await once(createInterface({ input: demo.stdout }), 'line');
const { ok, dashboard } = JSON.parse(line);
const pictures = ok ? await screenshots(dashboard).finally(() => demo.kill()) : null;
demo.kill();
if (pictures === null) throw new Error(`the demo has failed:\n${await progress}`);

const generated = { samples: { demo: sampleOf(await progress) }, figures: savedFigures() };
writeFileSync(README, fillReadme(readFileSync(README, 'utf8'), generated));
for (const [name, png] of Object.entries(pictures)) writeFileSync(new URL(name, IMAGES), png);
writeFileSync(CHART, outageChart());
console.log('Wrote README.md and docs/images.');
