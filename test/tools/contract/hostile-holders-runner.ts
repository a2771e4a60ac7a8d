/**
 * Lets the user `nobody` hold a group's file system, and prints a line of JSON for each case. Run it in new mount and
 * pid namespaces: `node hostile-holders-runner.ts DIRECTORY [WORD]`. The directory contains the compiled `holder.c`.
 */
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { findBlockDevice, isFree } from '../../../src/linux/disk/block-device.ts';
import { mountsEverywhere } from '../../../src/linux/disk/device-users.ts';
import type { Gfs2 } from '../../../src/linux/disk/gfs2.ts';
import { continueUsers, suspendMount } from '../../../src/linux/disk/gfs2-suspend.ts';
import { unmountDirectly } from '../../../src/linux/disk/mount-call.ts';
import { rawWriters } from '../../../src/linux/disk/raw-writers.ts';
import { deviceNumber } from '../../../src/linux/disk/superblock.ts';
import { unmountAll } from '../../../src/linux/disk/unmounter/client.ts';
import { mountAt } from '../../../src/linux/mounts.ts';
import { processStat, sendSignal } from '../../../src/linux/process/process.ts';
import { type Abandoned, detach } from '../../../src/volume/gfs2/abandon.ts';
import { unmountVolume } from '../../../src/volume/gfs2/unmount.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { filesystem } from '../../resources/scenarios/labs.ts';
import { contextOf, filesystemOn } from '../../resources/support/definitions.ts';
import { DiskStage } from '../../resources/support/disk-stage.ts';
import { must, works } from '../../resources/support/shell.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';

const [scratch, word = ''] = process.argv.slice(2);
const disks = new DiskStage(assertDefined(scratch, 'DIRECTORY'));
const context = contextOf();
const report = reporting();
const TOP = disks.directory('top');
const AT = `${TOP}/data`;
const HOLDER = `${scratch}/holder`;
const NOBODY = 'setpriv --reuid=65534 --regid=65534 --clear-groups';
/** The copy in the first namespace stays, and the one in the second follows the unmount. */
const PRIVATE = `${NOBODY} unshare -Urm`;
const SLAVE = `${PRIVATE} --propagation slave`;
const IDLE = 'echo begun; exec sleep 600';
/** The default, a shorter one, and one of which no share passes while the tests run. */
const [STOP_MS, SHORT_STOP_MS, ENDLESS_STOP_MS] = [15_000, 8_000, 3_600_000];

let device = '';
let fstype = '';
const started: number[] = [];
const definition = (stopTimeoutMs = STOP_MS) =>
  filesystemOn({ device, fstype, directory: AT }, { stopTimeoutMs });
const freed = () => until(() => isFree(device), { what: 'the disk is free' });

/** Returns the pid when the script has printed a line. */
function hold(launcher: string, script = IDLE): Promise<number> {
  const child = spawn('sh', ['-c', `exec ${launcher} sh -ec "$0"`, script], {
    cwd: '/',
    detached: true,
    env: { ...process.env, AT, DEVICE: device },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const pid = assertDefined(child.pid, 'the holder');
  started.push(pid);
  return new Promise((resolve, reject) => {
    child.stdout.once('data', () => resolve(pid));
    child.once('close', () => reject(new Error(`has not begun: ${script}`)));
  });
}

/** As fusermount(1) makes it for `nobody`, with a server that never answers. */
function mountDeadFuse(directory: string): Promise<number> {
  const options = 'fd=3,rootmode=40000,user_id=65534,group_id=65534,allow_other';
  const mount = `mount -i -n --no-canonicalize -t fuse -o ${options} -- - ${directory}`;
  return hold('', `mkdir -p ${directory}; exec 3<>/dev/fuse; ${mount}; ${IDLE}`);
}

async function stopped(timeoutMs = STOP_MS): Promise<string> {
  const { status, detail } = await filesystem.stop(definition(timeoutMs), context);
  equal(status, 0, detail);
  ok(await isFree(device));
  return detail;
}

/** The mount lies in a shared one, as under systemd. Two bystanders with copies must survive each case. */
async function play(name: string, run: () => Promise<void>, type = 'ext4'): Promise<void> {
  if (!name.includes(word)) return;
  await report(name, async () => {
    fstype = type;
    device = disks.disk('held', type);
    must('mount', '--make-shared', '-t', 'tmpfs', 'top', TOP);
    try {
      equal((await filesystem.start(definition(), context)).status, 0);
      const bystanders = [
        await hold(SLAVE),
        await hold(`unshare -m --propagation slave ${NOBODY}`),
      ];
      await run();
      ok(bystanders.every(isAlive), 'a bystander was killed');
    } finally {
      for (const pid of started.splice(0)) sendSignal(-pid, 'SIGKILL');
      await filesystem.kill(definition(), context);
      works('umount', '--lazy', TOP);
      disks.destroy();
    }
  });
}

const ENDINGS: Readonly<Record<string, () => Promise<unknown>>> = {
  'a stop': stopped,
  async 'the check after a kill'() {
    await filesystem.kill(definition(), context);
    equal(await isFree(device), false);
    match((await filesystem.stopStray(definition(), context)).detail, /killed \d+ /);
  },
  async "a volume's unmount"() {
    await mountAsVolume();
    const subject = { source: device, number: deviceNumber(device), directory: AT };
    const anchor = `${TOP}/anchor`;
    equal(await unmountVolume({ subject, anchor, clock, signal: context.signal }), null);
  },
  async "a volume's removal by force"() {
    await mountAsVolume();
    const mount = { definition: { filesystem: { directory: AT } } };
    await detach({ mount, gfs2: { device: deviceNumber(device) } } as Abandoned);
  },
};

/** Without the descriptor that the agent keeps open. */
async function mountAsVolume(): Promise<void> {
  await filesystem.kill(definition(), context);
  must('mount', device, AT);
}

for (const [ending, end] of Object.entries(ENDINGS)) {
  await play(`${ending} ends a user's namespace, and follows no link in it`, async () => {
    const secret = await layTrap(PRIVATE);
    await end();
    equal(statSync(secret).mode & 0o777, 0o600);
    await freed();
  });
}

await play("a stop follows no link in root's container, and kills no process there", async () => {
  const secret = await layTrap('unshare -m');
  equal(await stopped(), '');
  equal(statSync(secret).mode & 0o777, 0o600);
});

/** umount(8) sets its lock file to mode 0644. Returns the file of root that stands in for it. */
async function layTrap(launcher: string): Promise<string> {
  const secret = `${TOP}/secret`;
  must('install', '-m', '600', '/dev/null', secret);
  const trap = `mount -t tmpfs none /run; mkdir -p /run/mount /run/copy; mount --bind $AT /run/copy
    echo 'SRC=none TARGET=/run/copy ROOT=/ OPTS=x-any' > /run/mount/utab; ln -sf ${secret} /run/mount/utab.lock`;
  await hold(launcher, `${trap}; ${IDLE}`);
  return secret;
}

await play("a stop leaves the mount with which root's sandbox hides the mount point", async () => {
  const sandbox = await hold(
    'unshare -m',
    `umount $AT; mount --bind ${TOP} /mnt; mount -t tmpfs mask /mnt/data; ${IDLE}`,
  );
  await hold(PRIVATE);
  await stopped();
  match(readFileSync(`/proc/${sandbox}/mountinfo`, 'utf8'), / mask /);
});

await play(
  "a user cannot have another user's server killed by sending it a descriptor",
  async () => {
    const maker = await hold(PRIVATE);
    const server = `exec setpriv --reuid=33 ${HOLDER}`;
    const victims = [
      await hold('', `${server} 3</proc/${maker}/ns/mnt`),
      await hold('', `AT=/ ${server} open send`),
    ];
    const { detail } = await filesystem.stop(definition(SHORT_STOP_MS), context);
    match(detail, /perhaps a mount in \/proc\/\d+\/fd\/3/);
    ok(victims.every(isAlive));
  },
);

const IN_MNT = 'mount -t tmpfs none /mnt; mkdir /mnt/a';
const HOLDERS: Readonly<Record<string, readonly [launcher: string, script: string]>> = {
  'a process that ignores SIGTERM': [NOBODY, `exec ${HOLDER} open`],
  'nested namespaces that ignore SIGTERM': [`${PRIVATE} unshare -Urm`, `exec ${HOLDER}`],
  'a process that keeps forking in a namespace': [PRIVATE, `exec ${HOLDER} hop`],
  'a process that keeps forking in the directory': [NOBODY, `cd $AT; exec ${HOLDER} hop`],
  'users that a supervisor starts again': [
    NOBODY,
    `for i in 1 2 3; do (while :; do (cd $AT; ${IDLE}) || :; done) & done 2>&-; exec sleep 600`,
  ],
  'a thread with its own namespace': [SLAVE, `exec ${HOLDER} thread own-mounts`],
  'a thread with its own descriptors': [NOBODY, `exec ${HOLDER} thread own-files open`],
  'a process whose main thread has ended': [PRIVATE, `exec ${HOLDER} zombie`],
  'a chroot that hides the copy': [PRIVATE, `exec ${HOLDER} chroot`],
  'a descriptor of a namespace': [NOBODY, `exec ${HOLDER} keep-namespace`],
  // Some kernels refuse this bind mount unless one CPU has made both namespaces.
  'a namespace that is mounted in another': [
    `taskset -c 0 ${SLAVE}`,
    `${IN_MNT}; : >/mnt/ns; unshare --mount=/mnt/ns true; ${IDLE}`,
  ],
  'a detached copy': [
    SLAVE,
    `${IN_MNT}; mount --bind $AT /mnt/a; cd /mnt/a; umount -l /mnt/a; ${IDLE}`,
  ],
  'a copy by open_tree': [SLAVE, `exec ${HOLDER} open-tree`],
  'an overlay': [
    SLAVE,
    `${IN_MNT}; mount -t overlay -o lowerdir=$AT:/usr/share none /mnt/a; ${IDLE}`,
  ],
  'a copy behind 16,000 mounts, in ten namespaces': [
    SLAVE,
    `${IN_MNT}; for i in $(seq 14); do mount --mkdir --rbind /mnt /mnt/$i; done; mount --bind $AT /mnt/a
      for i in $(seq 9); do unshare -m sleep 600 & done; ${IDLE}`,
  ],
};

for (const [name, [launcher, script]] of Object.entries(HOLDERS)) {
  for (const timeoutMs of [SHORT_STOP_MS, ENDLESS_STOP_MS]) {
    await play(`a stop with a timeout of ${timeoutMs} ms ends ${name}`, async () => {
      await hold(launcher, script);
      match(await stopped(timeoutMs), /killed/);
    });
  }
}

await play(
  'each holder gets SIGTERM before SIGKILL, also that of root and a resident',
  async () => {
    const pids = [
      await hold('', `exec ${HOLDER} open`),
      await hold(NOBODY, `exec ${HOLDER} open`),
      await hold(PRIVATE, `exec ${HOLDER}`),
    ];
    const detail = await stopped(ENDLESS_STOP_MS);
    for (const pid of pids)
      match(detail, new RegExp(`killed ${pid} [^;]* SIGTERM.*killed ${pid} [^;]* SIGKILL`));
  },
);

await play('a stop spares a process whose path looks like the number of the disk', async () => {
  const number = deviceNumber(device).replace(/\d+/g, (part) =>
    Number(part).toString(16).padStart(2, '0'),
  );
  const program = `${TOP}/run ${number} daily/sleep`;
  must('install', '-D', '/bin/sleep', program);
  const bystander = await hold('', `echo begun; exec '${program}' 600`);
  await hold(NOBODY, `cd $AT; ${IDLE}`);
  await stopped();
  ok(isAlive(bystander));
});

await play("a user's endless mappings do not hide a process that only maps a file", async () => {
  for (let count = 0; count < 4; count += 1)
    await hold(NOBODY, `cd $(mktemp -d -p ${TOP}); exec ${HOLDER} many-mappings`);
  const mapper = await hold('', `exec ${HOLDER} map`);
  match(await stopped(ENDLESS_STOP_MS), new RegExp(`^killed ${mapper} `));
});

await play('the check after a kill ends a set-uid program that has uid 0', async () => {
  must('install', '-m', '4755', HOLDER, `${TOP}/sudo`);
  await hold('', `exec ${TOP}/sudo open`);
  await filesystem.kill(definition(), context);
  match((await filesystem.stopStray(definition(), context)).detail, /killed \d+ /);
  await freed();
});

for (const verb of ['stop', 'stopStray'] as const) {
  await play(
    `${verb} ends the holders of a detached XFS that has shut down`,
    async () => {
      must('touch', `${AT}/file`);
      const holders = [
        await hold(NOBODY, `cd $AT; ${IDLE}`),
        await hold(NOBODY, `exec 3<$AT/file; ${IDLE}`),
      ];
      must('xfs_io', '-x', '-c', 'shutdown', AT);
      if (verb === 'stop') must('umount', '--lazy', AT);
      else await filesystem.kill(definition(), context);
      const { detail } = await filesystem[verb](definition(), context);
      for (const holder of holders) match(detail, new RegExp(`killed ${holder} `));
      await freed();
    },
    'xfs',
  );
}

await play(
  'a stop spares a suspect and a forged path if another process is the holder',
  async () => {
    const forged = `mount -t tmpfs none ${TOP}; mount --mkdir -t tmpfs $DEVICE $AT; cd $AT; ${IDLE}`;
    const innocent = [await hold(SLAVE, `exec ${HOLDER} chroot`), await hold(SLAVE, forged)];
    const guilty = await hold(PRIVATE, `mount --bind $AT /mnt; ${IDLE}`);
    match(await stopped(), new RegExp(`^killed ${guilty} \\(\\S+, uid \\d+\\) with SIGTERM$`));
    ok(innocent.every(isAlive));
    deepEqual(await mountsEverywhere(await findBlockDevice(device)), []);
  },
);

await play("a stop takes the copy from root's sandbox with a chroot", async () => {
  await hold('unshare -m', `exec ${HOLDER} chroot`);
  equal(await stopped(), '');
});

for (const [place, directory] of Object.entries({ on: AT, below: `${AT}/inner`, above: TOP })) {
  await play(`a stop removes a user's dead FUSE mount ${place} the mount`, async () => {
    await mountDeadFuse(directory);
    equal(await stopped(), '');
  });
  await play(`a kill removes a user's dead FUSE mount ${place} the mount`, async () => {
    await mountDeadFuse(directory);
    equal((await filesystem.kill(definition(), context)).status, 0);
    await freed();
  });
}

for (const [what, launcher] of Object.entries({ process: `env -C ${AT}`, mount: 'unshare -m' })) {
  await play(`the check after a kill ends nothing while root has a ${what} there`, async () => {
    const holders = [await hold(launcher), await hold(NOBODY, `cd $AT; ${IDLE}`)];
    await filesystem.kill(definition(), context);
    equal((await filesystem.stopStray(definition(), context)).detail, '');
    ok(holders.every(isAlive));
  });
}

await play('no unmount follows a link on its way, or takes another mount', async () => {
  const victim = `${TOP}/real/victim`;
  must('mount', '--mkdir', '-t', 'tmpfs', 'victim', victim);
  await hold(NOBODY, `ln -s real ${TOP}/link; ln -s ${victim} ${TOP}/last; ${IDLE}`);
  const { id } = assertDefined(mountAt(victim), 'the mount');
  const byLinks = [`${TOP}/link/victim`, `${TOP}/last`].map((directory) => ({ id, directory }));
  const steps = [...byLinks, { id: id + 1, directory: victim }].flatMap((target) =>
    (['unmount', 'detach'] as const).map((how) => ({ ...target, how })),
  );
  equal(
    (await unmountAll([{ namespace: null, steps }], { timeoutMs: STOP_MS })).length,
    steps.length,
  );
  for (const { directory } of byLinks) equal(await unmountDirectly(directory), false);
  notEqual(mountAt(victim), null);
});

await play('a user can neither pass for a raw writer nor block the search for one', async () => {
  await mountDeadFuse(`${TOP}/dev/dead`);
  await hold(NOBODY, `DEVICE=${TOP}/dev/dead exec ${HOLDER} swap`);
  await hold(NOBODY, `exec ${HOLDER} swap`);
  await stopped();
  const written = openSync(device, 'r+');
  const writers = await rawWriters(await findBlockDevice(device)).finally(() => closeSync(written));
  deepEqual(
    writers.map((writer) => Number.parseInt(writer, 10)),
    [process.pid],
  );
});

await play(
  "a volume's suspension stops a user with a bind mount, and does not walk there",
  async () => {
    const bind = (name: string) => `mount --bind $AT/${name} /mnt; ${IDLE}`;
    must('mkdir', `${AT}/of-root`, `${AT}/of-user`);
    const others = [await hold('unshare -m', bind('of-root')), await hold(PRIVATE)];
    const user = await hold(PRIVATE, bind('of-user'));
    const inodes = new Set<number>();
    const gfs2 = {
      table: `test-${device.replaceAll('/', '')}`,
      device: deviceNumber(device),
      isInService: true,
      setBlocked: () => {},
      giveUpLock: (inode: string) => inodes.add(Number(inode)),
    } as unknown as Gfs2;
    const isStopped = (pid: number) => processStat(pid)?.state === 'T';
    try {
      await suspendMount(gfs2);
      deepEqual(inodes, new Set([AT, `${AT}/of-root`].map((path) => statSync(path).ino)));
      await until(() => isStopped(user), { what: 'the user is stopped' });
      equal(others.some(isStopped), false);
    } finally {
      continueUsers(gfs2);
    }
  },
);

// What a failed case has left running must not keep the report waiting.
process.exit(0);
