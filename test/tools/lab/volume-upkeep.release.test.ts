/** Follows `docs/configure/volumes.md` on real kernels: apply, doctor, format, a further journal, standby and fsck. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Findings } from '../../../src/cli/doctor/finding.ts';
import { VIRTUAL_MACHINE_TIMEOUTS } from '../../../src/cluster/timing.ts';
import type { VolumeStatus } from '../../../src/operator/api/operator.ts';
import { GFS2 } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';
import { FailoverLab } from './failover-lab.ts';
import { GROUP } from './lab-config.ts';
import { openLab } from './open-lab.ts';
import { holdfastCommand } from './program.ts';

const LIMIT_MS = 90_000;
const say = (line: string) => void process.stderr.write(`${line}\n`);

it('an operator sets a volume up, adds a journal and checks it', { timeout: 600_000 }, async () => {
  provide(GFS2, say);
  const lab = await openLab('kernel', { nodes: 2, luns: 2 });
  onTestFinished(() => lab.down());
  const all = await FailoverLab.start({
    lab,
    say,
    timeouts: VIRTUAL_MACHINE_TIMEOUTS,
    groups: [{ name: GROUP, resources: [] }],
    clients: false,
  });
  const holdfast = await holdfastCommand();
  const type = async (command: string, id = 1) => {
    const output = await lab.guest(id).ok(command, LIMIT_MS);
    say(`node${id}# ${command}\n${output}`);
    return output;
  };
  const doctor = async () => {
    const { output } = await lab.guest(1).exec(`${holdfast} doctor --json`, LIMIT_MS);
    const findings: Findings = JSON.parse(output).findings;
    const lines = findings
      .filter(({ check }) => check === 'volumes')
      .map(({ level, text }) => `${level} ${text}`)
      .join('\n');
    say(lines);
    return lines;
  };
  const mounts = (volume?: VolumeStatus) =>
    volume?.nodes.filter(({ state }) => state === 'mounted') ?? [];
  const mounted = async (count: number) => {
    const { volumes } = await all.waitForStatus(
      1,
      (status) => mounts(status.volumes?.[0]).length === count,
      `${count} mounts`,
      LIMIT_MS,
    );
    return Number(mounts(volumes?.[0])[0]?.node.at(-1));
  };

  const { identity } = await lab.diskParameters(1);
  const volume = {
    name: 'shared',
    disk: { identity },
    'cluster-filesystem': { directory: '/srv/shared' },
    interconnect: 'lan-a',
  };
  writeFileSync(join(lab.guest(1).share, 'shared.yaml'), JSON.stringify({ volumes: [volume] }));
  await type(`${holdfast} apply -f /lab/shared.yaml`);
  expect(await doctor()).toMatch(
    /good the kernel.*good packets reach.*failure shared: VOLUME_NOT_FORMATTED/s,
  );

  await type(`${holdfast} disk format ${identity} --type gfs2 --journals 1`);
  const first = await mounted(1);
  expect(await doctor()).toContain('VOLUME_JOURNALS_MISSING');
  await type(`${holdfast} why shared`);
  await type('gfs2_jadd -j 1 -J 64 /srv/shared && echo kept > /srv/shared/file', first);
  await mounted(2);
  expect(await doctor()).not.toMatch(/^(failure|warning|unknown)/m);

  await type(`${holdfast} standby --volume shared`);
  const last = Number(
    /node(\d), epoch/.exec(await type(`! ${holdfast} disk release ${identity}`))?.[1],
  );
  await type('blockdev --flushbufs /dev/lab/lun1 && fsck.gfs2 -y /dev/lab/lun1', last);
  await type(`${holdfast} online --volume shared --no-wait`);
  await mounted(2);
  expect(await type('cat /srv/shared/file', 3 - first)).toContain('kept');
});
