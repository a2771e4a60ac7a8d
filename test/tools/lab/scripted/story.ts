/** What the scripted scenarios with a ledger share: the outage that clients saw, and the verdict. */
import type { LoadStatus } from '../../../../src/demo/ledger/load.ts';
import type { FailoverLab } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import { FLOATING_IP, GROUP, MOUNT_POINT } from '../lab-config.ts';
import type { WatchedGroup } from '../recording/record.ts';
import type { Report, ScenarioReport } from '../scenario.ts';

const LOOK_LIMIT_MS = 10_000;
const LET_GO_LIMIT_MS = 90_000;

/** The group of `FailoverLab`, for the checkers. */
export const USUAL_GROUP: WatchedGroup = {
  name: GROUP,
  addresses: [FLOATING_IP],
  luns: [0],
  directories: [MOUNT_POINT],
  program: null,
  hasStamper: false,
  monitorMs: 0,
};

/** What happens to a running cluster, and what must hold. Leaves it whole, for the next act. */
export type Act = (all: FailoverLab, report: Report) => Promise<void>;

/** The longest silence since `before`, as a client felt it. */
export async function noteOutage(
  all: FailoverLab,
  report: Report,
  before: LoadStatus,
): Promise<number> {
  const { outages } = await all.load.status();
  const fresh = outages.filter(({ at }) => !before.outages.some((old) => old.at === at));
  const outageMs = Math.max(0, ...fresh.map(({ durationMs }) => durationMs));
  report.measure('outageMs', outageMs);
  return outageMs;
}

/** A machine that was reset, by whatever means, is like one whose power came back. */
export async function powerCycled(all: FailoverLab, id: number): Promise<void> {
  await all.lab.guest(id).powerOff();
  await all.cluster.bootAgain(id);
}

/** Waits until a machine has neither address nor mount; answers '' or what was waited for in vain. */
export async function holdsNothing(all: FailoverLab, id: number): Promise<string> {
  const address = `ip -o -4 addr show | grep -c '${FLOATING_IP}/'`;
  return await until(
    async () => {
      const { status, output } = await all.lab
        .guest(id)
        .exec(`${address}; grep -c ' ${MOUNT_POINT} ' /proc/mounts; true`, LOOK_LIMIT_MS);
      return status === 0 && /^0\s+0\s*$/.test(output);
    },
    { what: `node${id} lets go of address and mount`, limitMs: LET_GO_LIMIT_MS },
    () => all.cluster.logTail(id),
  ).then(
    () => '',
    (error: unknown) => String(error).slice(0, 300),
  );
}

/** Stops the load, compares what was acknowledged with what is there, and closes the report. */
export async function verdict(all: FailoverLab, report: Report): Promise<ScenarioReport> {
  const stopped = await all.load.stop();
  const { acknowledged, lost, phantom, examples } = await all.load.verify();
  report.measure('acknowledged', acknowledged);
  report.measure('lost', lost);
  report.check(
    'every acknowledged record is there',
    acknowledged > 0 && lost === 0,
    `${acknowledged} acknowledged, ${lost} lost ${examples.join(', ')}`,
  );
  report.check('no record is there that nobody sent', phantom === 0, `${phantom}`);
  report.check(
    'no older owner answered after a newer one',
    stopped.violations.length === 0,
    JSON.stringify(stopped.violations.slice(0, 3)),
  );
  return report.done();
}
