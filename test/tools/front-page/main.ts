/**
 * `npm run front-page`: regenerates the README's samples, figures, screenshot and chart, and the manual's screenshot.
 * It runs the PostgreSQL demo, so it needs root on Debian 12 or 13, and an otherwise idle machine. It changes no file
 * unless the whole run succeeds.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { DEFAULT_TIMEOUTS, VIRTUAL_MACHINE_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { serveDashboard } from '../../../src/demo/playground/dashboard.ts';
import { runScenario } from '../../../src/demo/scenario.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { durationText } from '../../../src/lib/duration.ts';
import { launch } from '../../e2e/dashboard/browser.ts';
import { guestId } from '../demo/lab-stage.ts';
import { type NativeStage, nativeStage } from '../demo/native-stage.ts';
import { README } from '../demo/shop-file.ts';
import { daemonFiles } from '../lab/daemon-command.ts';
import { NativeHost } from '../lab/native/host.ts';
import { holdfastCommand } from '../lab/program.ts';
import { BROWSER } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';
import { enterSandbox, whyNoSandbox } from '../sandbox/sandbox.ts';
import { CHART, outageChart, savedFigures } from './outage-chart.ts';
import { fillReadme } from './readme.ts';

const IMAGES = new URL('../../../docs/images/', import.meta.url);
const COMMAND_LIMIT_MS = 60_000;

/** Runs the demo. While the first owner is down, it also asks the next one why. */
async function recordDemo(stage: NativeStage) {
  const lines: string[] = [];
  let why = '';
  const end = async (dead: string) => {
    why = await askWhy(stage, (await stage.served({ not: dead })).node);
    await stage.crash.end(dead);
  };
  const say = (line: string) => {
    console.log(line);
    if (line !== '') lines.push(line);
  };
  const recorded = { ...stage, crash: { ...stage.crash, end } };
  const { ok, takeovers } = await runScenario(recorded, { say, draw: () => {} });
  if (!ok) throw new Error('a check of the demo failed');
  const { outageMs } = assertDefined(takeovers[0], 'the power loss');
  return { samples: { demo: lines.join('\n'), why }, outageMs };
}

/** The answer and the remedies, without the long list of evidence that follows them. */
async function askWhy({ all }: NativeStage, node: string): Promise<string> {
  const argv = `why ${all.groupName}`;
  const output = await all.lab
    .guest(guestId(node))
    .ok(await holdfastCommand(argv), COMMAND_LIMIT_MS);
  return `${node}# holdfast ${argv}\n${output.split('\n\n')[0]}\n…`;
}

/** PNG files by their names: the dashboard down to the time axis, and the whole page with an open group. */
async function screenshots({ all }: NativeStage): Promise<Record<string, Buffer>> {
  const node = all.lab.guest(1);
  if (!(node instanceof NativeHost)) throw new Error('this is not the native laboratory');
  const dashboard = await serveDashboard(`${node.root}${daemonFiles.socket}`);
  const browser = await launch();
  try {
    const page = await browser.newPage({ viewport: { width: 1000, height: 740 } });
    await page.goto(dashboard.link);
    await page.locator('#verdict.good').waitFor();
    const box = assertDefined(await page.locator('#owners-section').boundingBox(), 'the time axis');
    const top = await page.screenshot({
      clip: { x: 0, y: 0, width: 1000, height: box.y + box.height + 10 },
    });
    await page.getByLabel('Colours').selectOption('dark');
    await page.getByRole('button', { name: all.groupName, exact: true }).click();
    await page.locator('.chart th', { hasText: /serve$/ }).waitFor();
    await page.locator('.inside li').first().waitFor();
    const whole = await page.screenshot({ fullPage: true });
    return { 'dashboard.png': top, 'dashboard-group.png': whole };
  } finally {
    await browser.close();
    await dashboard.stop();
  }
}

async function virtualMachineOutageMs(): Promise<number> {
  const stage = await nativeStage(console.log, VIRTUAL_MACHINE_TIMEOUTS);
  try {
    const { node } = await stage.served();
    return await stage.clients.outageDuring(() => stage.crash.inject(node));
  } finally {
    await stage.down();
  }
}

async function physicalMachineRun() {
  const stage = await nativeStage(console.log, DEFAULT_TIMEOUTS);
  try {
    return { ...(await recordDemo(stage)), pictures: await screenshots(stage) };
  } finally {
    await stage.down();
  }
}

const lack = whyNoSandbox();
if (lack !== null) {
  console.error(
    `The front page shows PostgreSQL on a real iSCSI target. That needs root, but ${lack}.`,
  );
  process.exit(2);
}
enterSandbox();
provide(BROWSER);
const { samples, outageMs, pictures } = await physicalMachineRun();
const figures = {
  idle: durationText(outageMs),
  ...savedFigures(),
  virtual: durationText(await virtualMachineOutageMs()),
};
writeFileSync(README, fillReadme(readFileSync(README, 'utf8'), { samples, figures }));
for (const [name, png] of Object.entries(pictures)) writeFileSync(new URL(name, IMAGES), png);
writeFileSync(CHART, outageChart());
console.log(`Wrote README.md and docs/images: ${JSON.stringify(figures)}`);
process.exit();
