/**
 * The target stands still, as while one controller takes over from the other. The application waits in its write, and
 * goes on in the same epoch. The initiators get open-iscsi's usual replacement timeout, so no path fails.
 */
import { setTimeout } from 'node:timers/promises';
import type { Lab } from '../lab.ts';
import { Words } from '../words.ts';
import { type Act, failoverScenario, noteOutage } from './story.ts';

const PAUSES_S = [4, 15, 60];
const SESSIONS = '/sys/class/iscsi_session/session*/recovery_tmo';
const USUAL_REPLACEMENT_S = 120;
/** As in `login.sh`. */
const LAB_REPLACEMENT_S = 5;

export const act: Act = async (all, report) => {
  const { lab } = all;
  const owner = await all.served();
  await all.answered();
  const words = new Words(lab.guest(owner.id), report);
  await setReplacementTimeout(lab, USUAL_REPLACEMENT_S);
  for (const seconds of PAUSES_S) {
    const before = await all.load.status();
    report.say(`the storage pauses for ${seconds} s`);
    lab.storage.freeze();
    await setTimeout(seconds * 1_000);
    lab.storage.thaw();
    await all.answered();
    await all.waitForStatus(
      owner.id,
      ({ groups }) => groups[0]?.fitness.filter(({ fit }) => fit).length === lab.nodes.length - 1,
      'hears that the standbys are fit again',
    );
    await noteOutage(all, report, before);
    const { node, epoch } = await all.served();
    const isSame = epoch === owner.epoch && !words.hasLetGo();
    report.check(`after ${seconds} s, the same epoch serves`, isSame, `${node}, epoch ${epoch}`);
  }
  await setReplacementTimeout(lab, LAB_REPLACEMENT_S);
};

async function setReplacementTimeout(lab: Lab, seconds: number): Promise<void> {
  for (const node of lab.nodes)
    await node.ok(`for s in ${SESSIONS}; do echo ${seconds} > $s; done`);
}

export const storagePause = failoverScenario({
  name: 'storage-pause',
  about:
    'the storage pauses for 4, 15 and 60 s: the application waits, and goes on in the same epoch',
  act,
});
