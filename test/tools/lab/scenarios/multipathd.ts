/**
 * Debian's udev and multipathd on two nodes, with two paths each. A path comes back in both ways that it can: as a new
 * device, and as an old device that was silent during the takeover. Neither may end the ownership.
 *
 * The sabotage `rule` leaves Holdfast's udev rule out.
 */

import { extraSession } from '../extra-session.ts';
import { FailoverLab, type Owner } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import { SECOND_PORTAL, secondPortal } from '../multipath.ts';
import type { Report, Scenario, ScenarioContext, ScenarioReport } from '../scenario.ts';
import { verdict } from './story.ts';

const LIMIT_MS = 90_000;
/** Writes take all paths in turn, so a path without a registration fails at once. */
const SETTINGS = `defaults {
  find_multipaths no
  polling_interval 2
}
overrides {
  no_path_retry fail
  fast_io_fail_tmo 1
  path_grouping_policy multibus
  path_selector "round-robin 0"
  path_checker tur
}`;
const INSTALL_RULE = `install -D -t /usr/lib/holdfast $HOLDFAST_ROOT/config/udev/path-gate
  install -D -m 644 -t /etc/udev/rules.d $HOLDFAST_ROOT/config/udev/*.rules`;

export const multipathd: Scenario = {
  name: 'multipathd',
  about: 'paths come back under a real multipathd: the owner registers them first, and serves on',
  lab: { needs: { multipathd: 'multipath-tools' } },
  sabotages: ['rule'],
  run,
};

async function run({ lab, report, sabotage }: ScenarioContext): Promise<ScenarioReport> {
  const say = (line: string) => report.say(line);
  await secondPortal(lab);
  const [first, second] = [lab.guest(1), lab.guest(2)];
  const all = await FailoverLab.start({
    ...{ lab, say, disk: { 'reservation-type': 5 } },
    prepare: async () => {
      await lab.guest(3).ok('iscsiadm -m node -u'); // It only votes.
      await Promise.all([first, second].map((guest) => startMultipathd(guest, sabotage)));
    },
  });
  const owner = await all.served();
  const [active, spare] = owner.id === 1 ? [first, second] : [second, first];
  await all.answered();

  say(`${active.name} logs its second path out, and in again`);
  await active.ok(`iscsiadm -m node -p ${SECOND_PORTAL} -u`);
  await untilPaths(active, 1);
  await active.ok(`iscsiadm -m node -p ${SECOND_PORTAL} -l`);
  await servesOn(all, report, owner, 'a new device');
  if (sabotage !== undefined) return report.done();

  say(`${spare.name} loses its first path, and takes over without it`);
  const cut = { guest: spare.id, network: 0 } as const;
  await lab.cut(cut);
  await untilPaths(spare, 1);
  await active.powerOff();
  const next = await all.served({ not: owner.id, after: owner.epoch });
  await all.answered();
  await lab.restore(cut);
  await servesOn(all, report, next, 'a repaired cable');
  return await verdict(all, report);
}

async function startMultipathd(guest: Machine, sabotage: string | undefined): Promise<void> {
  const initiator = `iqn.2026-01.lab:${guest.name}`;
  await extraSession(guest, { initiator, portal: SECOND_PORTAL, lun: 0 });
  await guest.ok(
    `set -e; ${sabotage === undefined ? INSTALL_RULE : ''}
     echo '${SETTINGS}' > /etc/multipath.conf
     modprobe -a dm-multipath dm-round-robin; modprobe scsi_dh_alua || true
     /lib/systemd/systemd-udevd --daemon </dev/null >/lab/udev.log 2>&1
     udevadm trigger --action=add --sysname-match='sd*' --settle
     setsid multipathd -d </dev/null >/lab/multipathd.log 2>&1 &`,
    LIMIT_MS,
  );
  await untilPaths(guest, 2);
}

/** Waits until the kernel's map has so many active paths. */
async function untilPaths(guest: Machine, count: number): Promise<void> {
  let seen = '';
  await until(
    async () => {
      seen = (await guest.exec('dmsetup status; tail /run/holdfast-paths/*/* /lab/[mu]*.log'))
        .output;
      return seen.match(/ \d+:\d+ A /g)?.length === count;
    },
    { what: `${guest.name} uses ${count} path(s)`, limitMs: LIMIT_MS, intervalMs: 1_000 },
    () => seen,
  );
}

async function servesOn(all: FailoverLab, report: Report, owner: Owner, path: string) {
  await untilPaths(all.lab.guest(owner.id), 2);
  await all.load.waitForAcknowledged(200, LIMIT_MS);
  const { epoch } = await all.served();
  report.check(`${path} joins the map in the same epoch`, epoch === owner.epoch, `epoch ${epoch}`);
}
