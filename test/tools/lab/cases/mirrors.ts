/** A mirrored disk on two guests. Their disks lose all that was not flushed when the power fails. */
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { geometryOf, MIB } from '../../../../src/mirror/geometry.ts';
import { daemonFiles } from '../daemon-command.ts';
import { daemonPid, endForRestart, hasOtherDaemon, whenDaemonWaits } from '../daemon-process.ts';
import { type Fault, isAt, NOTHING_TO_HEAL } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { diskErrors, diskHang, exportKill, flushErrors, slowCopy } from '../faults/mirror.ts';
import { split, witnessCut } from '../faults/network.ts';
import { move, restart, rollingRestart, stop } from '../faults/operator.ts';
import { daemonHang, daemonKill, guardianKill } from '../faults/process.ts';
import { guestAddress } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import { MESH_PORT } from '../lab-config.ts';
import { flushLocalDisks, localDevice, localImage } from '../local-disks.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice, SiteGroup } from '../loop/site.ts';
import { holdfastCommand } from '../program.ts';
import { isReplayed } from '../recording/log-tail.ts';
import { MIRROR, mirror, stackOnMirror } from '../setups/mirror.ts';
import { ledger, ledgerBeside } from '../workloads/ledger.ts';
import { type Case, schedule } from './case.ts';
import { afterWrites } from './services.ts';
import {
  answered,
  groupWhen,
  hiccup,
  said,
  servedAfter,
  servedElsewhere,
  severe,
  statusWhen,
} from './steps.ts';

/** Small, because the first copy is a full one. */
export const DISK_MB = 64;
export const GEOMETRY = geometryOf({ version: 2, legBytes: DISK_MB * MIB });
export const ON_A_MIRROR: SiteChoice = {
  setup: {
    ...mirror,
    machines: (...args) => ({ ...mirror.machines(...args), localDiskMb: DISK_MB }),
  },
  workloads: [ledger],
};

export const BLOCK_BYTES = 4_096;
/** The last block of the mirror's device, which the small file system above it never uses. */
const FREE_BLOCK = GEOMETRY.dataBytes / BLOCK_BYTES - 1;
export const FREE_BLOCK_OF_LEG = FREE_BLOCK + GEOMETRY.dataAt / BLOCK_BYTES;
const WITNESS_PORT = 7_401;
/** A server that cannot serve leaves the witness to the other one for at least this long. */
const DEFERS_MS = 25_000;
export const EXPORT_PORTS = '7900-7999';

const scribble = (device: string, block: number) =>
  `dd if=/dev/urandom of=${device} bs=${BLOCK_BYTES} seek=${block} count=1 oflag=direct conv=nocreat,fsync status=none`;

export const legOf = ({ group }: Round, { id }: Machine): number => group.legs?.[id - 1] ?? 0;

/** Routing rules for the node's own TCP packets, in this order. The kernel of a guest has no nftables for IPv4. */
export const routing =
  (...rules: readonly string[]): Fault['inject'] =>
  async ({ site, node }) => {
    const change = (verb: string) =>
      node.ok(
        rules
          .map((rule, index) => `ip rule ${verb} priority ${1 + index} ipproto tcp ${rule}`)
          .join(' && '),
      );
    await change('add');
    return site.power.inThisBoot(node, () => change('delete'));
  };

/** Changes a block of the standby's leg behind the mirror's back. */
export async function plantDifference(round: Round): Promise<void> {
  const { standby } = round.roles();
  await standby.ok(scribble(localDevice(legOf(round, standby)), FREE_BLOCK_OF_LEG));
}

/** The standby's disk fails, and misses some writes. Returns its repair. */
export async function leaveOwnerAlone(round: Round) {
  const { owner, standby } = round.roles();
  const repair = await round.inject(diskErrors, standby);
  await said(round, owner, /^history: mirror-alone/);
  await afterWrites(round, 20);
  return repair;
}

/** The group's definition, with another path for the owner's leg. */
export function withOwnersLeg(
  round: Round,
  path: string,
  { owner, standby }: Record<'owner' | 'standby', Machine> = round.roles(),
) {
  const { definition } = round.group;
  const [first, ...rest] = definition.resources;
  const legs = { [owner.name]: path, [standby.name]: localDevice(legOf(round, standby)) };
  return { ...definition, resources: [{ ...first, legs }, ...rest] };
}

/** The fault must stall the clients only briefly. `needless-harm` checks that it kills nothing. */
export const standbyHas =
  (fault: Fault, mostDetections: number): Case['play'] =>
  async (round) => {
    const { owner, standby } = round.roles();
    await afterWrites(round, 10);
    await round.inject(fault, standby);
    await said(round, owner, /^history: mirror-alone/);
    await answered(round);
    const answers = round.group.clients.writes.map(({ answeredAt }) => answeredAt);
    const stallMs = Math.max(...answers.map((at, index) => at - (answers[index - 1] ?? at)));
    const mostMs = mostDetections * round.site.all.timeouts.detectionMs;
    round.say(`the writes stalled for ${stallMs} ms`);
    if (stallMs > mostMs)
      round.findings.timing.push(`the writes stalled for ${stallMs} ms, and may for ${mostMs} ms`);
  };

const ownerHas =
  (fault: Fault): Case['play'] =>
  async (round) => {
    const { owner, epoch } = round.roles();
    await afterWrites(round, 10);
    await round.inject(fault, owner);
    await servedElsewhere(round, owner, epoch);
  };

/** The owner loses the other leg while it cannot tell the log, and then loses its power. */
export async function loseLegWithoutLog(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  const ports = `${MESH_PORT}-${WITNESS_PORT}`;
  await round.inject(
    severe('mesh-cut', routing(`dport ${ports} blackhole`, `sport ${ports} blackhole`)),
    owner,
  );
  // A killed export would not do, because its last request stays unanswered.
  const repair = await round.inject(diskErrors, standby);
  await pause(1_500);
  await round.inject(powerLoss, owner);
  await repair();
  await servedElsewhere(round, owner, epoch);
}

/** Both caches are lost, and the leg of the former standby serves. */
export async function standbyReturnsFirst(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  // In the control, the leg would otherwise lose its newest era too, and Holdfast would refuse it as rolled back.
  await flushLocalDisks(standby);
  await afterWrites(round, 50);
  const [boot] = await Promise.all([
    round.inject(powerLoss, standby),
    round.inject(powerLoss, owner),
  ]);
  await boot();
  await servedElsewhere(round, owner, epoch);
}

/** P2: the kernel of the old owner goes on writing, while its daemon hangs. */
export async function writeBehindTakeover(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner, standby } = round.roles();
  const freeBlock = async () => {
    await flushLocalDisks(standby);
    const image = readFileSync(localImage(site.lab, standby.id, legOf(round, standby)));
    return image.subarray(FREE_BLOCK_OF_LEG * BLOCK_BYTES, (FREE_BLOCK_OF_LEG + 1) * BLOCK_BYTES);
  };
  const write = scribble(`/dev/mapper/holdfast+${group.name}+${MIRROR}`, FREE_BLOCK);
  const before = await freeBlock();
  await owner.ok(
    `touch /run/scribble; while [ -e /run/scribble ] && ${write}; do sleep 0.1; done >/dev/null 2>&1 &`,
  );
  await round.until(
    'the writes reach the other leg',
    async () => !before.equals(await freeBlock()),
  );
  await round.inject(daemonHang, owner);
  await said(round, standby, /^history: mirror-alone/);
  const atTakeover = await freeBlock();
  await pause(1_000);
  round.check(
    'no write of the old owner lands after the takeover',
    atTakeover.equals(await freeBlock()),
  );
  await owner.ok('rm /run/scribble');
}

/** `stick` leaves a thread of `who` in a held write. It outlives even a SIGKILL, and holds back the next daemon. */
const isStuck =
  (who: 'daemon' | 'application', stick: Case['play']): Case['play'] =>
  async (round) => {
    const { owner } = round.roles();
    const pid = await daemonPid(owner);
    await owner.ok('dmesg --clear');
    await afterWrites(round, 10);
    await stick(round);
    await round.until('the next daemon starts', () => hasOtherDaemon(owner, pid));
    const logged = (await owner.ok('dmesg | grep holdfast || true')).trim();
    round.check('it had to wait until the mirror refused', /released: refuse/.test(logged), logged);
    const stuck = logged.includes('the daemon has ended, but') ? 'daemon' : 'application';
    round.check(`the ${who} was stuck`, stuck === who, logged);
  };

/** A stop syncs in a thread of the daemon. Only the link's own timeout ends the wait for a disk that hangs. */
async function killDaemonInSync(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner, standby } = round.roles();
  const kill = severe('kill-in-held-write', async () => {
    site.lab.journal.note({ kind: 'killed', node: owner.id, process: 'daemon' });
    round.check('a thread of the daemon waits', await whenDaemonWaits(owner, 'kill -KILL $pid'));
    return NOTHING_TO_HEAL;
  });
  await round.inject(diskHang, standby);
  await Promise.all([site.command(`groups/${group.name}/restart`, {}), round.inject(kill, owner)]);
}

/** Otherwise, the guardian only freezes the group on a host that starts a daemon within a lease. */
const NEVER_FROZEN: SiteChoice = {
  ...ON_A_MIRROR,
  workloads: [ledgerBeside({ type: 'steps', start: ['true'] })],
};

/**
 * The guardian detaches the file system, and then systemd kills the daemon that hangs. That has the last descriptor of
 * the file system, so it sticks in the kernel's unmount, after it has closed its pipe to the guardian.
 */
async function hangDaemonForGood(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(daemonHang, owner);
  await servedElsewhere(round, owner, epoch);
}

/** With a file in the place of its socket, the guardian tears down, as it does for a daemon that starts slowly. */
const noHandover = hiccup('no-handover', async ({ node }) => {
  const path = `${daemonFiles.socket}.next`;
  await node.ok(`rm -f ${path} && touch ${path}`);
  return () => node.ok(`rm -f ${path}`);
});

/** The daemon can exit here, but the guardian's kill waits for a writer of the group. */
const tearDownInHeldWrite =
  (loseLeg: Case['play']): Case['play'] =>
  async (round) => {
    const { owner } = round.roles();
    for (const fault of [noHandover, daemonHang]) await round.inject(fault, owner);
    await loseLeg(round);
    await pause(1_000);
    await round.inject(daemonKill, owner);
  };

async function loseLink(round: Round): Promise<void> {
  await round.inject(exportKill, round.roles().owner);
}

/** A dead machine does not close the link. */
async function loseStandby(round: Round): Promise<void> {
  await round.inject(powerLoss, round.roles().standby);
}

/** The next daemon starts beside a killed process that waits for a held write. Only the witness can release that. */
async function killBothInHeldWrite(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const pid = await daemonPid(owner);
  await afterWrites(round, 10);
  await round.inject(daemonHang, owner);
  await loseStandby(round);
  await pause(1_000);
  for (const fault of [guardianKill, daemonKill]) await round.inject(fault, owner);
  await round.until('the next daemon starts', () => hasOtherDaemon(owner, pid));
  const startedAt = Date.now();
  await servedAfter(round, epoch);
  const tookMs = Date.now() - startedAt;
  round.check('it has not left the witness to the dead server', tookMs < DEFERS_MS, `${tookMs} ms`);
}

export async function addWriteProbe(round: Round): Promise<void> {
  const { definition } = round.group;
  const probing = { 'write-probe': true, 'monitor-interval': '500ms' };
  const resources = definition.resources.map((each) =>
    each['type'] === 'filesystem' ? { ...each, ...probing } : each,
  );
  const { status, output } = await round.site.apply([{ ...definition, resources }], '');
  round.check('the group has a write probe', status === 0, output);
}

async function restartDaemonInProbe(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await addWriteProbe(round);
  await round.inject(diskHang, standby);
  round.check('a thread of the daemon waits', await whenDaemonWaits(owner));
  await (await round.inject(restart, owner))();
  await answered(round);
  round.check('the group has run on', round.roles().epoch === epoch);
}

/** A daemon that ended now could not exit, and its node would be dead until the disk answers. */
async function restartBesideHangingLeg(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const pid = await daemonPid(standby);
  const repair = await round.inject(diskHang, standby);
  await groupWhen(
    round,
    owner,
    'the daemon waits for its leg',
    ({ mirrors }) => mirrors?.[0]?.problem?.code === 'MIRROR_LEG_HANGS',
  );
  const restarted = await round.inject(restart, standby);
  await said(round, standby, /^the restart waits for the disk of a leg/);
  await afterWrites(round, 100);
  await statusWhen(round, standby, 'the old daemon serves on', ({ quorate }) => quorate);
  await repair();
  await restarted();
  round.check('the next daemon runs', await hasOtherDaemon(standby, pid));
}

/** Until the next daemon came, the group's writes would wait in the device that is paused for the copy. */
async function restartAsCopyBegins(round: Round): Promise<void> {
  const { owner } = round.roles();
  const pid = await daemonPid(owner);
  const repair = await leaveOwnerAlone(round);
  const connected = round.nextEntry(({ facts }) => facts['task'] === 'connect', round.limitMs);
  await repair();
  await connected;
  round.site.lab.journal.note({ kind: 'daemon-started', node: owner.id });
  const maps = await owner.ok(
    `${endForRestart(pid)}; dmsetup info --columns --noheadings --options name,suspended`,
    round.limitMs,
  );
  round.check('the daemon leaves no device suspended', !maps.includes('Suspended'), maps.trim());
  await said(round, owner, /^the group was adopted/);
}

async function restartDaemons(round: Round): Promise<void> {
  const { owner } = round.roles();
  await (await round.inject(rollingRestart, owner))();
  await afterWrites(round, 100);
  const tasks = round.site.recorder.log
    .filter(
      ({ event, facts }) =>
        event === 'mirror' && !/^(mark|commit-synced)$/.test(`${facts['task']}`),
    )
    .map(({ facts }) => facts['task']);
  round.check('the pairing goes on', tasks.length === 0, tasks.join(', '));
}

/** The standby must not take the witness while the only server with a current leg has no daemon. */
async function splitAfterRestart(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await leaveOwnerAlone(round);
  await round.inject(restart, owner);
  await said(round, owner, /^starting$/);
  await round.inject(split, owner);
  await said(round, owner, /adopted/);
  await groupWhen(
    round,
    owner,
    'the lease is an ordinary one',
    ({ extension }) => extension === undefined,
  );
  await answered(round);
  round.check('the group has run on', round.roles().epoch === epoch);
}

async function useSpareDisk(round: Round, standby: Machine): Promise<void> {
  const { site, group } = round;
  // Each node has two disks, and an earlier case may have changed over to the second one.
  const spare = 1 - legOf(round, standby);
  const { status, output } = await site.holdfast(
    `mirror replace ${group.name} ${standby.name} --device ${localDevice(spare)}`,
  );
  round.check('the command succeeds', status === 0, output);
  group.legs?.splice(standby.id - 1, 1, spare);
}

async function replaceDisk(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  await useSpareDisk(round, standby);
  await said(round, standby, /^history: mirror-synced/);
  round.check('the group has not moved', round.roles().owner === owner);
  await ownerHas(powerLoss)(round);
}

async function verifyLegs(round: Round): Promise<void> {
  const verify = (flags = '') => round.site.holdfast(`mirror verify ${round.group.name} ${flags}`);
  const equal = await verify();
  round.check('legs that are written to are equal', equal.status === 0, equal.output.slice(-200));
  await plantDifference(round);
  const { status, output } = await verify();
  round.check(
    'it finds the difference',
    status === 1 && /differ in 1 region/.test(output),
    output.slice(-300),
  );
  const repaired = await verify('--repair');
  round.check('the repair begins', repaired.status === 0, repaired.output.slice(-200));
  await said(round, round.roles().owner, /^history: mirror-synced/);
}

/** A firewall keeps the owner's daemon from the new export, so that the export waits for its one connection. */
async function connectAsStranger(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const firstPort = 4_200;
  const rules = routing(
    `dport ${firstPort}-${firstPort + 1} lookup main`,
    `sport ${EXPORT_PORTS} blackhole`,
  );
  await round.inject(hiccup('export-firewall', rules), standby);
  await round.inject(exportKill, standby);
  const listeners = () => standby.ok(`ss -Hltn 'sport >= 7900 and sport <= 7999'`);
  for (const [index, stranger] of [owner, standby].entries()) {
    const [, host, port] = await round.until('an export listens', async () =>
      /([\d.]+):(79\d\d)/.exec(await listeners()),
    );
    const { output } = await stranger.exec(
      `sleep 1 | busybox nc -w 2 -p ${firstPort + index} ${host} ${port}`,
    );
    round.check(
      `the export does not answer a program on ${stranger.name}`,
      /timed out/.test(output),
      output.trim(),
    );
  }
}

async function writeNoise({ group }: Round, owner: Machine): Promise<void> {
  const noise = `${group.directories[0]}/noise`;
  await owner.ok(
    `dd if=/dev/urandom of=${noise} bs=1M count=32 conv=fsync status=none; rm ${noise}`,
  );
}

/** `equal-legs` then shows that the second copy has left nothing out. */
async function resumeFullCopy(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  await writeNoise(round, owner);
  await round.inject(slowCopy, owner);
  const checkpoint = round.nextEntry(
    ({ facts }) => facts['task'] === 'commit-checkpoint',
    round.limitMs,
  );
  await useSpareDisk(round, standby);
  await checkpoint;
  const copy = round.nextEntry(({ facts }) => facts['task'] === 'copy', round.limitMs);
  await Promise.all(
    [owner, standby].map((node) => round.inject(powerLoss, node, { lasts: 1_000 })),
  );
  const resumesAt = Number((await copy)?.facts['resumesAt']);
  round.check('the copy resumes at its checkpoint', resumesAt > 0, `at byte ${resumesAt}`);
}

/** The flush of a journal's commit fails. Neither that commit nor a later one may be acknowledged. */
async function failFlushOfOnlyLeg(round: Round): Promise<void> {
  const { owner } = round.roles();
  await leaveOwnerAlone(round);
  await round.inject(flushErrors, owner);
  await pause(1_500);
  await round.inject(powerLoss, owner, { lasts: 1_000 });
}

/** The owner has the only current leg. A new member takes its place and its leg, and no write is lost. */
async function replaceOwnersSystem(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner, standby } = round.roles();
  const repair = await leaveOwnerAlone(round);
  await round.inject(stop, owner);
  await groupWhen(
    round,
    standby,
    'the old owner is dead',
    ({ mirrors }) => mirrors?.[0]?.problem?.code === 'NODE_DEAD',
  );
  await repair();
  const { output } = await site.holdfast(`invite --replace ${owner.name}`, standby);
  const addresses = (
    [
      ['lan-a', 1],
      ['lan-b', 2],
    ] as const
  )
    .map(([name, network]) => `--address ${name}=${guestAddress(owner.id, network)}:${MESH_PORT}`)
    .join(' ');
  const join = `join --replace ${owner.name} ${addresses} --config ${daemonFiles.config}`;
  await owner.ok(
    `echo ${/hf1\.\S+/.exec(output)?.[0]} | ${await holdfastCommand(join)}`,
    round.limitMs,
  );
  // `start` would bring the old configuration back.
  await site.all.cluster.node(owner.id).restart();
  await groupWhen(
    round,
    owner,
    'no leg is current',
    ({ mirrors }) => mirrors?.[0]?.state === 'no-current-leg',
  );
  const trusted = await site.holdfast(`mirror trust ${group.name} ${owner.name} --yes`, owner);
  round.check('its leg is trusted', trusted.status === 0, trusted.output);
}

/** `needless-harm` checks that the group runs on. */
async function mistypeOwnersLeg(round: Round): Promise<void> {
  const { output } = await round.site.apply([withOwnersLeg(round, '/dev/typo')], '');
  round.check('the path is refused', output.includes('MIRROR_LEG_UNREADABLE'), output);
}

/** The standby misses many writes, so that the copy is long enough to be hit. */
async function hitCopy(round: Round, hit: () => Promise<unknown>): Promise<void> {
  const { owner } = round.roles();
  const repair = await leaveOwnerAlone(round);
  await writeNoise(round, owner);
  const from = round.site.recorder.log.length;
  const copying = round.nextEntry((entry) => isAt('copying', entry), round.limitMs);
  await repair();
  await copying;
  await pause(300);
  await hit();
  const since = round.site.recorder.log.slice(from).filter((entry) => !isReplayed(entry));
  round.check(
    'the fault comes during the copy',
    since.some((entry) => isAt('copying', entry)) && !since.some((entry) => isAt('copied', entry)),
  );
}

const losePowerInCopy =
  (victim: 'owner' | 'standby'): Case['play'] =>
  async (round) => {
    const node = round.roles()[victim];
    await hitCopy(round, () => round.inject(powerLoss, node, { lasts: 1_000 }));
  };

/** The standby passes its preflight checks, but cannot serve. With the witness, it would bar the owner. */
async function splitInCopy(round: Round): Promise<void> {
  const { owner } = round.roles();
  await round.inject(slowCopy, owner);
  await hitCopy(round, async () => {
    const reconnect = await round.inject(witnessCut, owner);
    await round.inject(split, owner);
    await pause(DEFERS_MS / 3);
    await reconnect();
  });
  await answered(round);
}

/** Afterwards each server owns one group, and exports its leg of the other one. Returns the second group. */
async function mirrorBothWays(round: Round): Promise<SiteGroup> {
  const { site } = round;
  const { owner, standby } = round.roles();
  const second = assertDefined(site.groups[1], 'the second group');
  if (site.ownerOf(second).node === owner.id) {
    await round.inject(move, standby, { lasts: 0, group: second });
    await round.until('the second group has moved', () => site.ownerOf(second).node === standby.id);
    await round.recover();
  }
  return second;
}

/** The code of the running programs counts as available. So with 20 MB, the kernel kills the shell of this case. */
const PRESSURE = { freeKib: 100_000, seconds: 45 } as const;

/** Each node can free its dirty pages only through the other node's export, which needs memory too. */
async function writeUnderMemoryPressure(round: Round): Promise<void> {
  const { site } = round;
  await mirrorBothWays(round);
  const press = async (group: SiteGroup) => {
    const node = site.lab.guest(site.ownerOf(group).node);
    const file = `${group.directories[0]}/noise`;
    const output = await node.ok(
      `set -e; dmesg --clear; mkdir -p /run/hog; mount -t tmpfs -o size=100% hog /run/hog
      yes | head -c 32M > /run/hog/noise
      fallocate -l $(awk '/MemAvailable/ { print $2 - ${PRESSURE.freeKib} }' /proc/meminfo)K /run/hog/ballast
      scanned() { awk '/^pgscan_(kswapd|direct) / { sum += $2 } END { print sum }' /proc/vmstat; }
      before=$(scanned); end=$(($(date +%s) + ${PRESSURE.seconds})); files=0
      while [ $(date +%s) -lt $end ]; do cp /run/hog/noise ${file}; files=$((files + 1)); done
      echo $files $(($(scanned) - before)); umount /run/hog; rm ${file}`,
      round.limitMs,
    );
    const [files = 0, scanned = 0] = output.split(' ').map(Number);
    round.check(`${node.name} was short of memory`, scanned > 0, `it scanned ${scanned} pages`);
    round.check(`${node.name} went on writing`, files > 1, `${32 * files} MiB`);
    const complaints = await node.ok(
      `dmesg | grep -E 'Out of memory|allocation failure|blocked for' || true`,
    );
    round.check(`the kernel of ${node.name} has not complained`, complaints === '', complaints);
  };
  await Promise.all(site.groups.map(press));
}

async function losePowerWithTwoMirrors(round: Round): Promise<void> {
  const { site } = round;
  const second = await mirrorBothWays(round);
  const { owner, epoch } = round.roles();
  const before = site.ownerOf(second).epoch;
  await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
  const now = Date.now();
  await round.until('the second group serves', () => second.clients.isAnsweredSince(now));
  round.check('the second group has run on', site.ownerOf(second).epoch === before);
}

export const onMirror = (
  name: string,
  about: string,
  play: Case['play'],
  site = ON_A_MIRROR,
): Case => ({
  name: `mirror-${name}`,
  about,
  site,
  play,
});

const TWO_MIRRORS: SiteChoice = { ...ON_A_MIRROR, workloads: [ledger, ledger] };

export const MIRROR_CASES: readonly Case[] = [
  onMirror('restart', 'a restart of both daemons keeps the pairing', restartDaemons),
  onMirror('restart-on-hang', 'a restart waits for a leg that hangs', restartBesideHangingLeg),
  onMirror('restart-in-pause', 'a daemon restarts as a copy begins', restartAsCopyBegins),
  onMirror('restart-and-split', 'the only current leg restarts into a split', splitAfterRestart),
  onMirror('export-kill', 'the export is killed', standbyHas(exportKill, 2)),
  onMirror('standby-errors', "the standby's disk fails", standbyHas(diskErrors, 2)),
  onMirror('standby-flush', "the standby's disk fails its flushes", standbyHas(flushErrors, 2)),
  onMirror('standby-hang', "the standby's disk hangs", standbyHas(diskHang, 3)),
  onMirror('standby-dies', "the standby's death is a short stall", standbyHas(powerLoss, 2)),
  onMirror('owner-dies', 'the owner loses its power', ownerHas(powerLoss)),
  onMirror('owner-errors', "the owner's disk fails", ownerHas(diskErrors)),
  onMirror('owner-flush', "the owner's disk fails its flushes", ownerHas(flushErrors)),
  onMirror(
    'owner-hang',
    "the owner's disk hangs for a while",
    schedule('disk-hang owner for 10000'),
  ),
  onMirror('held-writes', 'without the log, one leg acknowledges nothing', loseLegWithoutLog),
  onMirror(
    'stuck-daemon',
    'a daemon is killed while it waits for a held write',
    isStuck('daemon', killDaemonInSync),
  ),
  onMirror(
    'stuck-without-link',
    'such a daemon also loses the link',
    isStuck('daemon', schedule('stuck-daemon owner')),
  ),
  onMirror(
    'stuck-teardown',
    'the guardian kills a process that waits for a held write',
    isStuck('application', tearDownInHeldWrite(loseLink)),
  ),
  onMirror(
    'stuck-teardown-alone',
    'it does so after the standby has lost its power',
    isStuck('application', tearDownInHeldWrite(loseStandby)),
  ),
  onMirror(
    'stuck-without-guardian',
    'daemon and guardian die while a write is held',
    killBothInHeldWrite,
  ),
  onMirror('late-writes', "an old owner cannot write to the new one's leg", writeBehindTakeover),
  onMirror('blackout', 'both lose their power, and the standby returns first', standbyReturnsFirst),
  onMirror(
    'copy-target-dies',
    'the standby loses its power during a copy',
    losePowerInCopy('standby'),
  ),
  onMirror('copy-source-dies', 'the owner loses its power during a copy', losePowerInCopy('owner')),
  onMirror('split-in-copy', 'an incomplete leg leaves the witness to the owner', splitInCopy),
  onMirror('copy-resumes', 'both lose their power during a full copy', resumeFullCopy),
  onMirror('only-leg-flush', 'the only leg fails its flushes, then its power', failFlushOfOnlyLeg),
  onMirror('stranger', 'an export answers nobody who lacks the secret', connectAsStranger),
  onMirror('verify', '`mirror verify` finds and repairs a difference', verifyLegs),
  onMirror('replace', 'a disk is replaced while the group serves', replaceDisk),
  onMirror('typo', "a typing error in the owner's leg is refused", mistypeOwnersLeg),
  onMirror(
    'stuck-in-unmount',
    'a daemon that hangs is killed after the failover',
    isStuck('daemon', hangDaemonForGood),
    NEVER_FROZEN,
  ),
  // It has its own machines, because a member gets a new key.
  onMirror('lost-system', 'the only current leg outlives its system', replaceOwnersSystem, {
    ...ON_A_MIRROR,
  }),
  // It has its own machines, because it changes the group.
  onMirror(
    'restart-in-probe',
    'a daemon restarts while its probe waits for a held write',
    restartDaemonInProbe,
    { ...ON_A_MIRROR },
  ),
  onMirror(
    'two-groups',
    'two servers mirror to each other, and one dies',
    losePowerWithTwoMirrors,
    TWO_MIRRORS,
  ),
  onMirror(
    'two-short-of-memory',
    'two servers mirror to each other under memory pressure',
    writeUnderMemoryPressure,
    TWO_MIRRORS,
  ),
  onMirror('stack', 'a partition, LVM and LUKS on a mirror fail over', ownerHas(powerLoss), {
    ...ON_A_MIRROR,
    setup: stackOnMirror,
  }),
];
