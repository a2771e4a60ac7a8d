/** Disks below a mirror that are neither well nor dead: they crawl, only read, have a bad sector, or come back. */
import { METADATA_BYTES } from '../../../../src/mirror/geometry.ts';
import { daemonPid, endForRestart } from '../daemon-process.ts';
import type { Fault } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { badSector, diskCrawl, diskSluggish, writeErrors } from '../faults/mirror.ts';
import { groupStop, stop } from '../faults/operator.ts';
import type { Machine } from '../lab.ts';
import { localDevice, setLocalDisks, spoilBlock, unplug } from '../local-disks.ts';
import type { Round } from '../loop/round.ts';
import type { Case } from './case.ts';
import { legsAreFree, mirrorWhen } from './mirror-steps.ts';
import {
  addWriteProbe,
  BLOCK_BYTES,
  FREE_BLOCK_OF_LEG,
  GEOMETRY,
  leaveOwnerAlone,
  legOf,
  ON_A_MIRROR,
  onMirror,
  standbyHas,
  withOwnersLeg,
} from './mirrors.ts';
import { afterWrites } from './services.ts';
import {
  answered,
  groupWhen,
  hiccup,
  said,
  servedAfter,
  servedElsewhere,
  severe,
} from './steps.ts';

const LONGEST_CRAWL_MS = 25_000;

const IN_DATA = FREE_BLOCK_OF_LEG * BLOCK_BYTES;
const IN_METADATA = GEOMETRY.metadataAt + METADATA_BYTES / 2;

const spoiled = (round: Round, offsetBytes: number, fails: 'reads' | 'writes' = 'reads') =>
  hiccup('bad-sector', async ({ site, node }) => {
    site.hasHadIoErrors = true;
    await spoilBlock(node, legOf(round, node), offsetBytes, fails);
    return () => setLocalDisks(node, 'working');
  });

/** The write probe would move the group to that disk. `needless-harm` checks that it runs on. */
async function crawlOnStandby(round: Round): Promise<void> {
  await addWriteProbe(round);
  const beganAt = Date.now();
  await standbyHas(diskCrawl, 8)(round);
  // Short gaps between the writes do not show how long the service has crawled.
  const crawledMs = Date.now() - beganAt;
  if (crawledMs > LONGEST_CRAWL_MS)
    round.findings.timing.push(`the service crawled for ${crawledMs} ms`);
  // A write with FUA is two requests to that disk, and together they take long enough to count as a hang.
  await dropsSlowLeg(round, /too slow|does not answer/);
  await afterWrites(round, 500);
}

async function dropsSlowLeg(round: Round, reason: RegExp): Promise<void> {
  const why = await said(round, round.roles().owner, /^history: mirror-alone/);
  round.check('the owner says why it goes on alone', reason.test(why), why);
}

/** The same, under a load like a database's checkpoints: scattered pages, and then a sync. */
async function sluggishUnderLoad(round: Round, before?: typeof endDaemonForRestart): Promise<void> {
  const { owner, standby } = round.roles();
  const file = `${round.group.directories[0]}/pages`;
  const checkpoint = 'for (1..1500) { sysseek F, 8192 * $_, 0; syswrite F, "x" x 4096 } F->sync';
  await addWriteProbe(round);
  await owner.ok(`dd if=/dev/zero of=${file} bs=1M count=16 conv=fsync status=none; touch /run/load
    perl -MIO::Handle -e 'open F, "+<", "${file}" or die; while (-e "/run/load") { ${checkpoint} }' >/dev/null 2>&1 &`);
  await afterWrites(round, 10);
  await before?.(round, owner);
  await round.inject(diskSluggish, standby);
  await dropsSlowLeg(round, /too slow/);
  await owner.ok('rm /run/load');
  await afterWrites(round, 100);
}

async function endDaemonForRestart(round: Round, node: Machine): Promise<void> {
  const pid = await daemonPid(node);
  round.site.lab.journal.note({ kind: 'daemon-started', node: node.id });
  await node.ok(endForRestart(pid), round.limitMs);
}

/** The next daemon meets the slow disk while it adopts the group, when no monitor runs. */
async function sluggishInAdoption(round: Round): Promise<void> {
  await sluggishUnderLoad(round, endDaemonForRestart);
  await said(round, round.roles().owner, /^the group was adopted/);
}

/** A node that began the takeover would make the sound leg stale. */
const startsElsewhere =
  (faultOf: (round: Round) => Fault): Case['play'] =>
  async (round) => {
    const { owner, epoch } = round.roles();
    const preferred = round.site.lab.guest(1);
    const start = await round.inject(groupStop, owner);
    await legsAreFree(round);
    await round.inject(faultOf(round), preferred);
    await start();
    await said(round, preferred, /^history: takeover-failed/);
    await servedElsewhere(round, preferred, epoch);
  };

async function failOverToBadMetadata(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await round.inject(spoiled(round, IN_METADATA), standby);
  await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
}

async function verifyBadSectors(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const expectations = [
    [owner, '--repair', /MIRROR_BAD_SECTOR/],
    [standby, '', /differ in 1 region/],
  ] as const;
  for (const [node, flags, expected] of expectations) {
    const repair = await round.inject(spoiled(round, IN_DATA), node);
    const { status, output } = await round.site.holdfast(
      `mirror verify ${round.group.name} ${flags}`,
    );
    round.check(
      `it finds the one of ${node.name}`,
      status === 1 && expected.test(output),
      output.slice(-300),
    );
    await repair();
  }
}

/** `needless-harm` checks that the group runs on. */
async function meetBadSectorInCopy(round: Round): Promise<void> {
  const { clients, directories } = round.group;
  const { owner } = round.roles();
  const { failedWrites } = clients;
  await owner.ok(`dd if=/dev/urandom of=${directories[0]}/filler bs=1M count=12 conv=fsync`);
  const repair = await round.inject(badSector, owner);
  const failedCopies = () =>
    round.site.recorder.log.filter(({ facts }) => /cannot read/.test(String(facts['why'])));
  await round.until('two copies have failed', () => failedCopies().length >= 2);
  await mirrorWhen(
    round,
    'it names the cause',
    ({ problem }) => problem?.code === 'MIRROR_LEG_UNREADABLE',
  );
  await repair();
  await afterWrites(round, 20);
  round.check('no write has failed', clients.failedWrites === failedWrites, clients.lastError);
  await owner.ok(`rm ${directories[0]}/filler`);
}

async function replugOnlyLeg(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await leaveOwnerAlone(round);
  const plugIn = await round.inject(
    severe('unplug', () => unplug(owner, legOf(round, owner))),
    owner,
  );
  await said(round, owner, /^group \S+ is down here$/);
  await plugIn();
  await servedAfter(round, epoch);
}

/** The steps of docs/install/mirror.md, "The only current leg is damaged". */
async function rescueOnlyLeg(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner, standby } = round.roles();
  const repair = await leaveOwnerAlone(round);
  const start = await round.inject(stop, owner);
  await groupWhen(round, standby, 'it has no owner', (status) => status.owner === null);
  const [old, spare] = [legOf(round, owner), 1 - legOf(round, owner)];
  await owner.ok(
    `dd if=${localDevice(old)} of=${localDevice(spare)} bs=1M iflag=direct conv=fsync status=none`,
  );
  const definition = withOwnersLeg(round, localDevice(spare), { owner, standby });
  const { status, output } = await site.apply([definition], '--no-wait', standby);
  round.check('the new path is applied', status === 0, output);
  group.legs?.splice(owner.id - 1, 1, spare);
  await start();
  await answered(round);
  await repair();
}

/** A case that changes the group or a device has its own machines. */
export const SICK_LEG_CASES: readonly Case[] = [
  onMirror(
    'read-only',
    'the group starts on a disk that fails its writes',
    startsElsewhere(() => writeErrors),
  ),
  onMirror(
    'unwritable-metadata',
    'the group starts on a disk that fails a write to its era metadata',
    startsElsewhere((round) => spoiled(round, IN_METADATA, 'writes')),
  ),
  onMirror(
    'slow-start',
    'the group starts on a disk that needs seconds for each request',
    startsElsewhere(() => diskCrawl),
  ),
  onMirror(
    'unreadable-metadata',
    "the standby's era metadata have a bad sector, and the owner dies",
    failOverToBadMetadata,
  ),
  onMirror(
    'bad-sector-in-copy',
    "a copy meets a bad sector in the owner's free space",
    meetBadSectorInCopy,
  ),
  onMirror('sluggish', "the standby's disk cannot keep up with the load", sluggishUnderLoad, {
    ...ON_A_MIRROR,
  }),
  onMirror(
    'sluggish-in-adoption',
    "the standby's disk turns slow while the owner's daemon restarts",
    sluggishInAdoption,
    { ...ON_A_MIRROR },
  ),
  onMirror('bad-sector', '`mirror verify` finds a bad sector on either leg', verifyBadSectors),
  onMirror('rescue', 'the only current leg is copied to a new disk by hand', rescueOnlyLeg, {
    ...ON_A_MIRROR,
  }),
  onMirror('crawl', "the standby's disk needs seconds for each request", crawlOnStandby, {
    ...ON_A_MIRROR,
  }),
  onMirror('replug', 'the only current leg returns as another device', replugOnlyLeg, {
    ...ON_A_MIRROR,
  }),
];
