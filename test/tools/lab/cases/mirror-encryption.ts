/** What the interconnects show of a mirror's data: before an upgrade, behind a firewall, and with `encrypt: false`. */
import { randomUUID } from 'node:crypto';
import type { Findings } from '../../../../src/cli/doctor/finding.ts';
import { PREVIOUS_COMMIT } from '../../../e2e/support/releases.ts';
import { exportKill } from '../faults/mirror.ts';
import { move, restart } from '../faults/operator.ts';
import { blockUdp, captured } from '../interconnect-tap.ts';
import type { Round } from '../loop/round.ts';
import { bundledProgram } from '../program.ts';
import { installCommand } from '../systemd-unit.ts';
import type { Case } from './case.ts';
import { mirrorWhen, redundant, setParameters, typed } from './mirror-steps.ts';
import { ON_A_MIRROR, onMirror } from './mirrors.ts';
import { afterWrites } from './services.ts';
import { servedElsewhere } from './steps.ts';

async function expectMarker(round: Round, claim: string, isSeen: boolean): Promise<void> {
  const marker = randomUUID();
  const [directory] = round.group.directories;
  const write = `yes ${marker} | head -c 64K | dd of=${directory}/marker conv=fsync status=none`;
  const frames = await captured(round.site.lab, () => round.roles().owner.ok(write));
  round.check(claim, frames.includes(marker) === isSeen, `${frames.length} bytes were captured`);
}

async function expectDoctor(round: Round, level: 'good' | 'failure'): Promise<void> {
  const { output } = await round.site.holdfast('doctor --json', round.roles().owner);
  const findings: Findings = JSON.parse(output).findings;
  const levels = findings.flatMap((found) => (found.check === 'encryption' ? found.level : []));
  round.check(
    `\`doctor\` says ${level} of each interconnect`,
    `${levels}` === `${level},${level}`,
    output,
  );
}

const pairedWith = (round: Round, isEncrypted: boolean) =>
  mirrorWhen(
    round,
    `its legs are current, ${isEncrypted ? 'with' : 'without'} encryption`,
    ({ state, link }) => state === 'redundant' && link?.isEncrypted === isEncrypted,
  );

async function upgradeBehindFirewall(round: Round): Promise<void> {
  const { site } = round;
  const { owner, standby, epoch } = round.roles();
  await expectMarker(round, 'the previous release sends the marker in clear text', true);
  const exportPid = await standby.ok('pidof qemu-nbd');
  const openFirewall = await blockUdp(site.lab);
  for (const node of [standby, owner]) {
    await node.ok(installCommand(await bundledProgram()));
    await (await round.inject(restart, node))();
    await site.all.whole();
  }
  await mirrorWhen(
    round,
    'it says why it has not changed over',
    ({ state, problem }) => state === 'redundant' && problem?.code === 'ENCRYPTION_BLOCKED',
  );
  round.check('the legs have stayed paired', (await standby.ok('pidof qemu-nbd')) === exportPid);
  const { output } = await site.holdfast('status --check');
  round.check('`status` has an alert', output.includes('still mirrored in clear text'), output);
  await expectDoctor(round, 'failure');

  await openFirewall();
  await pairedWith(round, true);
  await expectMarker(round, 'after the change-over, the marker is not on the wire', false);
  await expectDoctor(round, 'good');
  await afterWrites(round, 10);
  round.check('the group has run on', round.roles().epoch === epoch);
}

async function neverFallBack(round: Round): Promise<void> {
  const { site } = round;
  const { owner, standby, epoch } = round.roles();
  await expectMarker(round, 'by default, the marker is not on the wire', false);
  await round.inject(move, standby, { lasts: 0 });
  await servedElsewhere(round, owner, epoch);
  await redundant(round);
  await expectMarker(round, 'nor is it after a move', false);

  const openFirewall = await blockUdp(site.lab);
  await round.inject(exportKill, owner);
  const inClearText = await captured(
    site.lab,
    () =>
      mirrorWhen(round, 'no link is made', ({ problem }) => problem?.code === 'MIRROR_LINK_FAILED'),
    'tcp portrange 7900-7999 and greater 200',
  );
  round.check('a blocked link is not replaced by one in clear text', inClearText.length === 0);

  await setParameters(round, { encrypt: false });
  await pairedWith(round, false);
  await expectMarker(round, 'with `encrypt: false`, the marker is on the wire', true);
  round.check('`status` says so', (await typed(round, 'status')).includes('in clear text over'));
  for (const node of site.lab.nodes)
    round.check(`${node.name} has no key left`, (await node.ok('ip xfrm state')) === '');

  await openFirewall();
  await setParameters(round, {});
  await pairedWith(round, true);
  await expectMarker(round, 'without that key, the marker is gone again', false);
}

export const MIRROR_ENCRYPTION_CASES: readonly Case[] = [
  onMirror('encryption', 'the data are encrypted unless one key turns that off', neverFallBack),
  onMirror(
    'encryption-upgrade',
    'a mirror of the previous release changes over while it serves, once the firewall allows it',
    upgradeBehindFirewall,
    { ...ON_A_MIRROR, firstCommit: PREVIOUS_COMMIT },
  ),
];
