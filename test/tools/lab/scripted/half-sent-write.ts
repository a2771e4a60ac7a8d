/**
 * The target has a write's command, and still waits for its data, when another node takes the disk. An owner that is
 * frozen or cut off leaves such writes behind. They must never land (P2), and must not hold the takeover up for good.
 *
 * Holdfast does not run. The reset hangs on Debian 12's target: see `../pitfalls.md`.
 */
import { PORTAL_GROUP, repositoryRoot, until } from '../kernel/index.ts';
import type { Lab } from '../lab.ts';
import type { Scenario } from '../scenario.ts';
import { sgPersist } from '../sg-persist.ts';

const DEVICE = '/dev/lab/lun0';
const LIMIT_MS = 30_000;
const COMMANDS = `${PORTAL_GROUP}/acls/*:node1/lun_0/statistics/scsi_auth_intr/num_cmds`;

export const halfSentWrite: Scenario = {
  name: 'half-sent-write',
  about: 'a write that waits for its data neither lands after a preempt, nor hangs a reset',
  lab: { nodes: 2, luns: 1 },
  async run({ lab, report }) {
    const [owner, next] = [lab.guest(1), lab.guest(2)];
    // In the new session, the target must ask for the data of each write.
    await lab.storage.ok(`echo No > ${PORTAL_GROUP}/param/ImmediateData`);
    await owner.ok(
      `iscsiadm -m node -u; sh ${repositoryRoot}/test/tools/lab/kernel/guest/login.sh 1`,
    );
    await sgPersist(owner, '-o -G -S 0xa1', DEVICE);
    await sgPersist(owner, '-o -R -K 0xa1 -T 5', DEVICE);
    await sgPersist(next, '-o -G -S 0xa2', DEVICE);

    await holdWrite(lab, 1);
    report.check('without a preempt, the write lands', await lands(lab, 1));

    await holdWrite(lab, 2);
    await report.time('preempt', () => sgPersist(next, '-o -A -K 0xa2 -S 0xa1 -T 5', DEVICE));
    report.check('after PREEMPT AND ABORT, it does not', !(await lands(lab, 2)));

    await holdWrite(lab, 3);
    const reset = await report.time('reset', () => next.exec(`sg_reset -d -N ${DEVICE}`, LIMIT_MS));
    report.check('a reset ends beside such a write', reset.status === 0, reset.output);
    return report.done();
  },
};

/** node1 sends WRITE (10) for one block, and does not hear the target's request for the data. */
async function holdWrite(lab: Lab, block: number): Promise<void> {
  const owner = lab.guest(1);
  const commands = async () => Number(await lab.storage.ok(`cat ${COMMANDS}`));
  await sgPersist(owner, '-i -k', DEVICE); // It takes the unit attentions.
  const before = await commands();
  await lab.cut({ guest: 1, network: 0, direction: 'to-guest' });
  const write = `sg_raw -s 512 /dev/sg0 2a 0 0 0 0 ${block} 0 0 1 0`;
  await owner.ok(`(yes late | ${write}; touch /run/ended${block}) >/dev/null 2>&1 &`);
  await until(async () => (await commands()) > before, {
    what: 'the target has the command',
    limitMs: LIMIT_MS,
  });
}

/** Lets the held write go on, and reads its block through node2. */
async function lands(lab: Lab, block: number): Promise<boolean> {
  await lab.restoreAll();
  await until(async () => (await lab.guest(1).exec(`test -e /run/ended${block}`)).status === 0, {
    what: 'the write ends',
    limitMs: LIMIT_MS,
  });
  const read = `dd if=${DEVICE} skip=${block} count=1 iflag=direct status=none`;
  return (await lab.guest(2).ok(read)).startsWith('late');
}
