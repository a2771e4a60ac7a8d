/**
 * The owner loses every path to its disk while its clients and its peers reach it: what it does, how
 * fast, and what it says. Then the paths come back. First, as the control, a node that owns nothing loses
 * its paths: it says that it could not take the group, and nothing else happens.
 *
 * The disk is only slow until the initiator gives it up (`login.sh`: after 5 to 10 s). Then the owner acts at once.
 */
import type { FailoverLab, Owner } from '../failover-lab.ts';
import type { Report } from '../scenario.ts';
import { Words } from '../words.ts';
import { type Act, failoverScenario, noteOutage } from './story.ts';

export const act: Act = async (all, report) => {
  const { lab } = all;
  const owner = await all.served();
  await all.answered();
  await byAnother(all, report, owner);
  const before = await all.load.status();
  const guest = lab.guest(owner.id);
  report.say(`${owner.node}, epoch ${owner.epoch}, loses its paths`);
  const words = new Words(guest, report);
  const cut = { guest: owner.id, network: 0 } as const;
  await lab.cut(cut);
  const told = await words.letsGo();
  report.check(
    'the owner lets go only when its paths have failed',
    /^(DISK_PATHS_LOST|FILESYSTEM_READ_ONLY|WRITES_LOST)/.test(told),
    told,
  );
  const { how, why } = await words.isOver();
  report.check('with its paths still gone it is over there', why !== '', why);
  report.check('the machine goes on, for the sake of its other groups', how === 'down', how);
  const next = await all.served({ not: owner.id, after: owner.epoch });
  await all.answered();
  report.check('another node serves', next.id !== owner.id, `${owner.node} → ${next.node}`);
  await noteOutage(all, report, before);
  const ineligible = await preflightOf(all, next.id, owner.node, false);
  report.check('the former owner counts as ineligible', ineligible !== '', ineligible);
  await lab.restore(cut);
  await preflightOf(all, next.id, owner.node, true);
  const still = await all.served();
  report.check('the group stays where it is', still.id === next.id, still.node);
};

async function byAnother(all: FailoverLab, report: Report, owner: Owner): Promise<void> {
  const other = all.lab.nodes.find(({ id }) => id !== owner.id);
  if (other === undefined) throw new RangeError('two nodes are needed');
  report.say(`${other.name}, which owns nothing, loses its paths`);
  const cut = { guest: other.id, network: 0 } as const;
  const words = new Words(all.lab.guest(owner.id), report);
  await all.lab.cut(cut);
  const code = await preflightOf(all, owner.id, other.name, false);
  report.check('a node without paths says that it cannot take the group', code !== '', code);
  await all.answered();
  const { epoch } = await all.served();
  report.check('the owner goes on', epoch === owner.epoch && !words.hasLetGo(), `epoch ${epoch}`);
  await all.lab.restore(cut);
  await preflightOf(all, owner.id, other.name, true);
}

/** Waits until `asking` has heard that `node` is eligible, or is not; answers the code. */
async function preflightOf(
  all: FailoverLab,
  asking: number,
  node: string,
  wanted: boolean,
): Promise<string> {
  const status = await all.waitForStatus(
    asking,
    ({ groups }) =>
      groups[0]?.preflight.some((one) => one.node === node && one.eligible === wanted) === true,
    `hears that ${node} is ${wanted ? '' : 'in'}eligible`,
  );
  return status.groups[0]?.preflight.find((one) => one.node === node)?.code ?? '';
}

export const pathsLost = failoverScenario({
  name: 'paths-lost',
  about:
    'the owner loses every path to its disk: it lets go, another serves, and it becomes eligible again',
  act,
});
