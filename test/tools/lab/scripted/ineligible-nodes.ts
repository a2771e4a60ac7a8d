/**
 * Nodes that must not get a disk, and what the cluster says about them:
 * - LVM would activate the group's volume group at boot, and fstab names the file system on its other disk.
 * - A standby logs in under the owner's initiator name.
 */

import { daemonFiles } from '../daemon-command.ts';
import { extraSession } from '../extra-session.ts';
import { FailoverLab } from '../failover-lab.ts';
import { GROUP } from '../lab-config.ts';
import { holdfastCommand } from '../program.ts';
import type { Scenario, ScenarioContext, ScenarioReport } from '../scenario.ts';

const NO_AUTOACTIVATION =
  "echo 'activation { auto_activation_volume_list = [] }' > /etc/lvm/lvmlocal.conf";

export const ineligibleNodes: Scenario = {
  name: 'ineligible-nodes',
  about: 'a node that would touch the disk at boot, and two with one initiator name, get no disk',
  lab: { luns: 2, needs: { lvm: 'lvm2' } },
  run,
};

async function run({ lab, report, record }: ScenarioContext): Promise<ScenarioReport> {
  const say = (line: string) => report.say(line);
  const third = lab.guest(3);
  const resources = [
    { name: 'a', type: 'disk', ...(await lab.diskParameters(0)) },
    { name: 'b', type: 'disk', ...(await lab.diskParameters(1)) },
    { name: 'volumes', type: 'volume-group', vgname: 'shop', disks: ['b'] },
  ];
  const prepare = async () => {
    for (const id of [1, 2]) await lab.guest(id).ok(`modprobe dm-mod; ${NO_AUTOACTIVATION}`);
    await third.ok(`modprobe dm-mod && vgcreate shop /dev/lab/lun1 && lvcreate -an -Zn -L8m shop &&
      echo "UUID=$(blkid -p -o value -s UUID /dev/lab/lun0) /mnt ext4 defaults" > /etc/fstab`);
  };
  const all = await FailoverLab.start({
    lab,
    say,
    prepare,
    clients: false,
    groups: [{ name: GROUP, resources }],
  });
  await record(all, []);
  const owner = await all.served();
  const untilCode = (id: number, wanted: string | null) =>
    all.waitForStatus(
      3,
      ({ groups }) =>
        groups.some(({ preflight }) =>
          preflight.some(({ node, code }) => node === `node${id}` && code === wanted),
        ),
      `node${id} is ${wanted ?? 'eligible'}`,
    );

  await untilCode(3, 'DISK_USED_AT_BOOT');
  const { output } = await third.exec(
    await holdfastCommand(`doctor --json --config ${daemonFiles.config}`),
  );
  for (const words of ['/etc/fstab:1 uses UUID=', 'vgchange --setautoactivation n shop']) {
    report.check(
      `doctor says "${words}"`,
      output.includes(words),
      output.includes(words) ? undefined : output,
    );
  }
  await third.ok(': > /etc/fstab');
  await lab.guest(owner.id).ok('vgchange --setautoactivation n shop');
  await untilCode(3, null);
  say('node3 is eligible after both remedies');

  const twin = lab.guest(owner.id === 1 ? 2 : 1);
  await extraSession(twin, { initiator: `iqn.2026-01.lab:${owner.node}`, lun: 0 });
  const { verdict } = await untilCode(twin.id, 'INITIATOR_CLASH');
  const alerts = verdict.dangers.map(({ text }) => text).join('; ');
  report.check('status names the common name', alerts.includes('are both iqn.'), alerts);
  const next = await all.served({ after: owner.epoch });
  report.check('the group leaves both twins', next.id === 3, next.node);
  return report.done();
}
