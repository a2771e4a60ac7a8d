/**
 * Slow is not dead. PostgreSQL works under load through troubles that pass, and Holdfast must do no harm. Then two
 * faults that do not pass must each move the group (src/README.md, "Slow is not dead").
 */
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { isWell, OUTPUT, Site } from '../hiccups/site.ts';
import { FAULTS, HICCUPS, type Hiccup } from '../hiccups/troubles.ts';
import type { Scenario, ScenarioContext, ScenarioReport } from '../scenario.ts';

export const hiccups: Scenario = {
  name: 'hiccups',
  about:
    'troubles that pass cost PostgreSQL no kill, no move and no reset; two real faults move it',
  lab: { needs: POSTGRESQL, memoryMb: 1024 },
  parts: [...HICCUPS, ...FAULTS].map(({ name }) => name),
  run: runHiccups,
};

async function runHiccups({ lab, report, only }: ScenarioContext): Promise<ScenarioReport> {
  const isChosen = ({ name }: { readonly name: string }) => only?.includes(name) ?? true;
  const site = await report.time('form', () => Site.open(lab, report));
  try {
    await site.recovered();
    const played = HICCUPS.filter(isChosen);
    for (const hiccup of played) await bear(site, hiccup);
    const harm = await site.harm();
    for (const [what, count] of Object.entries(harm))
      report.check(`no ${what}`, count === 0, `${count}`);
    for (const { name, play } of FAULTS.filter(isChosen)) {
      const before = await site.database('is served', isWell);
      report.say(`fault ${name} on ${before.owner}`);
      await report.time(name, () => play(site, Number(before.owner?.replace('node', ''))));
      await site.recovered();
      const { owner } = await site.database('is served', isWell);
      report.check(`${name} moves the group`, owner !== before.owner, `${before.owner} → ${owner}`);
    }
    report.check('the faults cost no reset either', (await site.harm()).resets === 0);
    const lost = await site.lost();
    report.measure('acknowledged', site.writers.acknowledged.length);
    report.check('every acknowledged row is there', lost === 0, `${lost} lost`);
    return { ...report.done(), summary: { hiccups: played.length, ...harm, lost } };
  } catch (error) {
    const { output } = await site.owner.exec(`tail -v -n 40 ${OUTPUT}`);
    report.say(`${output}\n${site.all.cluster.logTails}`);
    throw error;
  } finally {
    site.writers.stop();
  }
}

async function bear(site: Site, { name, ends, play }: Hiccup): Promise<void> {
  const { report, writers } = site;
  const before = { postmaster: await site.postmaster(), broken: writers.broken };
  report.say(`hiccup ${name}`);
  await play(site);
  await report.time(`after-${name}`, () => site.recovered());
  if (ends === 'itself') return;
  const postmaster = await site.postmaster();
  const isSame = /^\d+$/.test(postmaster) && postmaster === before.postmaster;
  report.check(`${name}: the same PostgreSQL runs`, isSame, `${before.postmaster} → ${postmaster}`);
  if (ends === 'connections') return;
  report.check(`${name}: no client has lost its connection`, writers.broken === before.broken);
}
