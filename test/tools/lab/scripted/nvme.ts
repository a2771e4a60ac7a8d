import type { Finding } from '../../../../src/fencing/verify/types.ts';
import { NVMET_LIMITS } from '../../../fencing/devices/nvme/controller.ts';
import { FENCE_DEVICE_CONTRACT } from '../../contract/fence-device.ts';
import type { ClauseReport } from '../../contract/report-line.ts';
import { allowStart, awaitsOperator } from '../allow-start.ts';
import { Background } from '../background.ts';
import { FAILOVER_LIMIT_MS, FailoverLab } from '../failover-lab.ts';
import { type Cut, guestAddress, repositoryRoot, until } from '../kernel/index.ts';
import { connect, disconnect, nvmeParameters } from '../kernel/nvme.ts';
import type { Lab, Machine } from '../lab.ts';
import { applyCommand, holdfastCommand, runnerCommand } from '../program.ts';
import type { Report, Scenario } from '../scenario.ts';
import { staleWrite } from '../stale-write.ts';
import { type Act, noteOutage, USUAL_GROUP, verdict } from './story.ts';

const LUNS = 3;
const DISK = '/dev/lab/lun0';
const PATIENCE = { limitMs: FAILOVER_LIMIT_MS, intervalMs: 500 };

async function reconnect(guest: Machine, path?: Parameters<typeof connect>[2]): Promise<void> {
  await disconnect(guest);
  await connect(guest, LUNS, path);
}

/** Runs `near` on node1 while `far` listens on node2. */
async function onTwoNodes(lab: Lab, { near, far }: { near: string; far: string }) {
  const listener = new Background(lab.guest(2), 'listener');
  const from = listener.log.length;
  await listener.start(far);
  await until(
    () => listener.log.includes('listening', from),
    PATIENCE,
    () => listener.log,
  );
  const answer = await lab.guest(1).exec(near, 2 * FAILOVER_LIMIT_MS);
  await listener.stop();
  return answer;
}

async function contract(lab: Lab, report: Report): Promise<void> {
  // The connection must outlast the contract's pause.
  await reconnect(lab.guest(1), { keepAliveSeconds: 12 });
  const far = `${runnerCommand('nvme-runner')} ${DISK}`;
  const { status, output } = await onTwoNodes(lab, { far, near: `${far} ${guestAddress(2, 2)}` });
  const lines = output.match(/^\{.*/gm) ?? [];
  for (const { name, error } of lines.map((line) => JSON.parse(line) as ClauseReport))
    report.check(name, error === null, error ?? undefined);
  const isWhole = status === 0 && lines.length === FENCE_DEVICE_CONTRACT.length;
  report.check('each clause of the contract ran', isWhole, isWhole ? undefined : output);
  await reconnect(lab.guest(1));
}

async function verify(lab: Lab, report: Report): Promise<void> {
  const wire = `node ${repositoryRoot}/test/fencing/wire.ts`;
  const toNode2 = `${wire} connect ${guestAddress(2, 2)} 7799`;
  const commands = {
    far: `${wire} listen 7799 ${await holdfastCommand(`disk attend ${nvmeParameters(0).identity}`)}`,
    near: await holdfastCommand(`--json disk verify ${DISK} --scratch --with-command '${toNode2}'`),
  };
  const { output } = await onTwoNodes(lab, commands);
  const { findings = [] }: { findings?: Finding[] } = JSON.parse(
    /^\{.*/m.exec(output)?.[0] ?? '{}',
  );
  for (const { outcome, check, seen } of findings) report.say(`  ${outcome}: ${check}: ${seen}`);
  const limits = findings.flatMap((finding) =>
    finding.outcome === 'works' ? [] : `${finding.check}: ${finding.outcome}`,
  );
  const isSame = limits.join() === NVMET_LIMITS.join();
  report.check(
    'verify finds the same limits as on the emulation',
    isSame,
    isSame ? undefined : output,
  );
  const names = new Set(findings.map(({ check }) => check));
  report.check('it names each check once', names.size === findings.length);
  const scsi = /REGISTER|RESERVE|\bPREEMPT|CACHE|UNIT|APTPL|PTPL_|PRgen|attention/.exec(output);
  report.check('it uses no word of SCSI', scsi === null, scsi?.[0]);

  await reconnect(lab.guest(2), { host: 1 });
  const twins = (await onTwoNodes(lab, commands)).output.trim();
  report.check('it refuses two nodes with one host NQN', twins.includes('INITIATOR_CLASH'), twins);
  await reconnect(lab.guest(2));
}

const unsafe: Act = async (all, report) => {
  const cases = [
    { code: 'RESERVATION_TYPE_UNSAFE', disk: { ...nvmeParameters(1), 'reservation-type': 5 } },
    { code: 'VOLATILE_RESERVATIONS', disk: { identity: nvmeParameters(2).identity } },
  ];
  const groups = cases.map(({ disk }, at) => ({
    name: `unsafe${at}`,
    resources: [{ name: 'disk', type: 'disk', ...disk }],
  }));
  const guest = all.lab.guest(1);
  await guest.ok(await applyCommand(guest, groups, '--no-wait'), FAILOVER_LIMIT_MS);
  for (const { code } of cases) {
    await all.waitForStatus(
      1,
      (status) =>
        status.groups.some(
          ({ preflight }) =>
            preflight.filter((check) => check.code === code).length === all.lab.nodes.length,
        ),
      `each node refuses with ${code}`,
    );
  }
  const [, ...refused] = await all.lab.reservations(LUNS, FAILOVER_LIMIT_MS);
  report.check(
    'no node takes a disk in an unsafe mode',
    refused.every(({ keys }) => Object.keys(keys).length === 0),
  );
};

/** The second cut leaves only the path that has come back. */
const paths: Act = async (all, report) => {
  const { lab } = all;
  const owner = await all.served();
  await connect(lab.guest(owner.id), LUNS, { network: 1 });
  const resources = async () => JSON.stringify((await all.group(owner.id))?.resources) ?? '';
  const before = await all.load.status();
  for (const network of [0, 1] as const) {
    const cut: Cut = { between: [0, owner.id], network };
    await lab.cut(cut);
    const named = new RegExp(`DISK_PATH_LOST.*?traddr=${guestAddress(0, network)}`);
    const tail = () => all.cluster.logTail(owner.id);
    await until(async () => (await resources()).includes('DISK_PATH_LOST'), PATIENCE, tail);
    const told = named.exec(all.cluster.node(owner.id).daemon.log)?.[0];
    report.check('the owner names the lost path', told !== undefined, told ?? tail());
    await all.answered();
    await lab.restore(cut);
    await until(async () => /^(?!.*DISK_)./.test(await resources()), PATIENCE, tail);
    const { epoch } = await all.served();
    report.check(`path ${network} is lost and comes back in one epoch`, epoch === owner.epoch);
  }
  await noteOutage(all, report, before);

  // The daemons have the old block devices open, so the kernel gives the new ones other names.
  for (const guest of lab.nodes) if (guest.id !== owner.id) await reconnect(guest);
  await disconnect(lab.guest(owner.id));
  const next = await all.served({ not: owner.id, after: owner.epoch });
  await all.answered();
  report.say(`the owner’s device has vanished, and ${next.node} serves`);
  for (const network of [1, 0] as const) {
    await reconnect(lab.guest(owner.id), { network });
    const { verdict, output } = await staleWrite(lab.guest(owner.id));
    report.check(
      `path ${network} refuses the old owner`,
      verdict === 'reservation-conflict',
      output,
    );
  }
};

async function powerCut({ lab, cluster }: FailoverLab, guests: readonly Machine[]): Promise<void> {
  await Promise.all(guests.map((guest) => guest.powerOff()));
  if (!lab.storage.isOn) await lab.boot(0);
  await Promise.all(lab.nodes.map(({ id }) => cluster.bootAgain(id)));
  await cluster.settled();
}

/** Twice, because the leader does not always try the old owner first. */
const powerLoss: Act = async (all, report) => {
  for (const _ of [1, 2]) {
    const owner = await all.served();
    await powerCut(all, all.lab.nodes);
    const next = await all.served({ after: owner.epoch });
    await all.answered();
    const way = `${owner.node} in epoch ${owner.epoch}, ${next.node} in ${next.epoch}`;
    report.check('after a power loss of all nodes, another node serves', next.id !== owner.id, way);
  }
};

const targetForgets: Act = async (all, report) => {
  const owner = await all.served();
  await powerCut(all, [...all.lab.nodes, all.lab.storage]);
  await until(
    async () => awaitsOperator(await all.group(1)),
    PATIENCE,
    () => all.cluster.logTails,
  );
  report.say(`the storage has lost its power too: ${(await all.group(1))?.why}`);
  await until(() => allowStart(all.lab.guest(1)), PATIENCE);
  const next = await all.served({ after: owner.epoch });
  await all.answered();
  report.check('one command brings the group back', (await all.served()).epoch === next.epoch);
};

const WITHOUT_CLUSTER = { contract, verify };
const ACTS = { paths, 'power-loss': powerLoss, 'target-forgets': targetForgets, unsafe };

export const nvme: Scenario = {
  name: 'nvme',
  about: 'Linux’ NVMe target: the contract, verify, two paths, power cuts and unsafe modes',
  lab: { luns: LUNS, transport: 'nvme' },
  parts: Object.keys({ ...WITHOUT_CLUSTER, ...ACTS }),
  run: async (context) => {
    const { lab, report, only } = context;
    const chosen = <T>(parts: Record<string, T>) =>
      Object.entries(parts).flatMap(([name, part]) =>
        only?.includes(name) === false ? [] : [part],
      );
    for (const part of chosen(WITHOUT_CLUSTER)) await part(lab, report);
    if (chosen(ACTS).length === 0) return report.done();
    const all = await FailoverLab.start({ lab, say: (line) => report.say(line) });
    await context.record(all, [USUAL_GROUP]);
    await all.answered();
    for (const act of chosen(ACTS)) await act(all, report);
    return await verdict(all, report);
  },
};
