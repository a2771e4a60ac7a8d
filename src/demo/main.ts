/** The program of `holdfast demo`, which has checked the options already. */
import { parseArgs } from 'node:util';
import {
  BRISK_TIMEOUTS,
  configIn,
  ledgerGroup,
  PATIENT_TIMEOUTS,
  writeConfig,
} from './cluster/embedded-config.ts';
import { ownDirectory, removeAbandoned } from './cluster/leftovers.ts';
import { LocalCluster } from './cluster/local-cluster.ts';
import { onInterrupt } from './cluster/processes.ts';
import { embeddedStage } from './embedded-stage.ts';
import { Narrator } from './narrator.ts';
import { Playground } from './playground/playground.ts';
import { offerCommands } from './playground/shell.ts';
import { welcome } from './playground/welcome.ts';
import { runScenario } from './scenario.ts';

/** The shell's exit status for Ctrl-C. */
const INTERRUPTED = 130;

const flag = { type: 'boolean', default: false } as const;
const { json, keep, patient } = parseArgs({
  options: { json: flag, keep: flag, patient: flag },
}).values;
const timeouts = patient ? PATIENT_TIMEOUTS : BRISK_TIMEOUTS;
const narrator = new Narrator({ json, patient });

// These variables are meant for a real node on this machine, and the demo's daemons would inherit them.
for (const name of Object.keys(process.env))
  if (/^(HOLDFAST_|NOTIFY_SOCKET$|WATCHDOG_)/.test(name)) delete process.env[name];

// After the terminal has closed, a failed write must not end the process before the cleanup.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});

async function run(cluster: LocalCluster): Promise<void> {
  const { config } = cluster;
  narrator.say('starting three daemons on loopback, with an emulated disk and network');
  await writeConfig(config, { timeouts, group: ledgerGroup(config) });
  await cluster.form();
  const report = await runScenario(embeddedStage(cluster, timeouts), narrator);
  if (!keep) {
    narrator.say('To try the cluster and its dashboard yourself, run `holdfast demo --keep`.');
    narrator.report(report);
    return;
  }
  const playground = new Playground(cluster, narrator.say);
  const dashboard = await playground.start();
  const environment = await offerCommands(playground);
  narrator.stream.write(await welcome(cluster, { dashboard, environment }));
  narrator.report(report, { dashboard, environment });
  // Only an interrupt ends the playground.
  await new Promise(() => {});
}

let cluster: LocalCluster | undefined;
try {
  await removeAbandoned();
  const clusterId = `demo-${process.pid}`;
  cluster = new LocalCluster(configIn(await ownDirectory(clusterId), clusterId));
  const work = run(cluster).then(() => true);
  // An interrupt before the report is a failure. After it, that is the ordinary end of `--keep`.
  if (!(await Promise.race([work, onInterrupt()]))) process.exitCode ??= INTERRUPTED;
} catch (error) {
  narrator.fail(error);
} finally {
  await cluster?.remove();
}
process.exit();
