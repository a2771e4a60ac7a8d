/**
 * `node stack-runner.ts HOLDFAST [PATTERN]`, in a guest: right and wrong storage stacks on real SCSI disks, with udev.
 * It prints a line of JSON for each scenario. The first scenario makes the stack for all others.
 */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, statfsSync, writeFileSync } from 'node:fs';
import { PROBLEMS, type ProblemCode } from '../../../src/lib/problems.ts';
import { namesIn } from '../../../src/linux/kernel-files.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import {
  type Description,
  Lun,
  newAgents,
  Stack,
  sh,
  undoStep,
} from '../../resources/support/stack-stage.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';
import { RESOURCE_AGENT_CONTRACT, reset } from './resource-agent.ts';

const [program = '', only = ''] = process.argv.slice(2);
const report = reporting();
const [a, b, c, d] = [new Lun(0), new Lun(1), new Lun(2), new Lun(3)];
const ORDERS = Array.from({ length: 200 }, (_, index) => `order-${index}\n`).join('');
const [PARTITION, XFS] = [randomUUID(), randomUUID()];
const KEY = '/run/key';
const keyFile = { 'key-file': KEY };
writeFileSync(KEY, Buffer.concat([randomBytes(60), Buffer.from([0, 255, 10])]), { mode: 0o600 });

const disk = ({ identity }: Lun) => ['disk', { identity }] as const;
const xfs = { fstype: 'xfs', uuid: XFS, directory: '/srv/db' };
const WHOLE: Description = {
  a: disk(a),
  b: disk(b),
  part: ['partition', { disk: 'a', number: 2, uuid: PARTITION, size: '300MiB' }],
  pool: ['volume-group', { vgname: 'my-shop', disks: ['part', 'b'] }],
  vault: ['luks', { disk: 'pool', volume: 'the-log', size: '64MiB', ...keyFile }],
  data: ['filesystem', { disk: 'pool', volume: 'data', size: '420MiB', ...xfs }],
  log: ['filesystem', { disk: 'vault', fstype: 'ext4', directory: '/srv/db/log' }],
  www: ['bind', { filesystem: 'log', subdirectory: 'www', directory: '/srv/www' }],
};

const changed = (name: string, parameters: object): Description => {
  const [type = '', before] = WHOLE[name] ?? [];
  return { ...WHOLE, [name]: [type, { ...before, ...parameters }] };
};
const withKey = (source: object) => changed('vault', { 'key-file': undefined, ...source });
const maps = () => namesIn('/sys/block').filter((name) => name.startsWith('dm-'));
const allGone = () => until(() => maps().length === 0, { what: 'no map is left' });
const holders: ChildProcess[] = [];

/** Starts a process that runs the script and then stays. */
async function hold(script: string, ...wrapper: readonly string[]): Promise<ChildProcess> {
  const argv = [...wrapper, 'sh', '-ec', `${script}; echo; exec sleep 600`];
  const child = spawn('env', argv, { stdio: ['ignore', 'pipe', 'inherit'] });
  holders.push(child);
  await once(child.stdout, 'data', { signal: AbortSignal.timeout(60_000) });
  return child;
}

async function story(name: string, description: Description, run: (stack: Stack) => Promise<void>) {
  if (!name.startsWith('prepare makes') && !new RegExp(only).test(name)) return;
  await report(name, async () => {
    const stack = new Stack(description);
    try {
      await run(stack);
    } finally {
      for (const child of holders.splice(0)) child.kill('SIGKILL');
      await stack.kill();
    }
    await allGone();
  });
}

/** `words` must match the message, followed by the remedy. */
function refused(outcome: Outcome | null, code: ProblemCode, words: string): void {
  equal(outcome?.code, code, JSON.stringify(outcome));
  match(`${outcome.detail} ${PROBLEMS[code].remedy}`, new RegExp(words));
  doesNotMatch(outcome.detail, /hunter2/);
}

async function asNextOwner(look: () => void, description = WHOLE): Promise<void> {
  const next = new Stack(description);
  try {
    await next.must('preflight', 'start');
    look();
  } finally {
    await next.must('stop');
  }
}

await story(
  'prepare makes the stack only with --yes, and only on empty disks',
  WHOLE,
  async (stack) => {
    match(stack.prepare(program), /the-log \(64MiB\), data \(420MiB\).*nothing was changed/s);
    sh(`echo precious | dd of=${b.device} conv=fsync`);
    match(stack.prepare(program, '--yes'), /DISK_NOT_EMPTY/);
    sh(`cmp -n 4M ${a.device} /dev/zero`);
    match(stack.prepare(program, '--yes', '--force'), new RegExp(`data  uuid: ${XFS}`));
    deepEqual(maps(), []);
    await stack.must('preflight', 'start', 'monitor', 'start');
    equal(sh('vgs --noheadings --binary -o autoactivation my-shop'), '0');
    await stack.must('stop');
  },
);

const LVM_ON_LUKS: Description = {
  d: disk(d),
  vault: ['luks', { disk: 'd', 'key-command': ['cat', KEY] }],
  pool: ['volume-group', { vgname: 'inner', disks: ['vault'] }],
  data: ['filesystem', { disk: 'pool', volume: 'all', fstype: 'btrfs', directory: '/srv/db' }],
};
await story('a volume group may lie on LUKS', LVM_ON_LUKS, async (stack) => {
  match(stack.prepare(program, '--yes'), /done;/);
  await stack.must('start', 'monitor', 'stop');
});

await story('each layer keeps the contract of an agent', WHOLE, async (stack) => {
  const { context } = stack;
  for (const { name, type } of context.resources) {
    const part = stack.part(name);
    const newAgent = () => newAgents().get(type) ?? part.agent;
    // udev may have a new map open, and the kernel removes it afterwards.
    const settled = <T>(answer: Promise<T>) => answer.finally(() => sh('udevadm settle'));
    const undo: typeof undoStep = (item) => settled(undoStep(item));
    const lab = { ...part, context, newAgent, undo, lease: async () => {}, holds: true };
    for (const clause of type === 'disk' || type === 'filesystem' ? [] : RESOURCE_AGENT_CONTRACT) {
      await report(`${type}: ${clause.name}`, () => reset(lab).then(() => clause.run(lab)));
    }
    equal((await stack.act('start', name)).status, 0);
  }
});

const HOLDERS: Readonly<Record<string, () => unknown>> = {
  'no holder': () => {},
  'a foreign bind mount': () => sh('mkdir -p /srv/other; mount --bind /srv/www /srv/other'),
  'a shell inside the bind mount': () => hold('cd /srv/www'),
  'a container': () => hold('exec 3>>/srv/www/open', 'unshare', '--mount'),
};
for (const [holder, begin] of Object.entries(HOLDERS)) {
  await story(`a stop keeps 200 unsynced lines with ${holder}`, WHOLE, async (stack) => {
    const files = [`/srv/www/${holder}`, `/srv/db/${holder}`];
    await stack.must('start');
    await begin();
    for (const file of files) writeFileSync(file, ORDERS);
    await stack.must('stop');
    deepEqual(maps(), []);
    await asNextOwner(() => {
      for (const file of files) equal(readFileSync(file, 'utf8'), ORDERS);
    });
  });
}

await story('a stop fails and names a process that holds a volume', WHOLE, async (stack) => {
  await stack.must('start');
  const { pid } = await hold('exec 3<>/dev/my-shop/data');
  refused(await stack.attempt('stop'), 'MAPPING_BUSY', `my--shop-data \\(used by ${pid} `);
});

await story(
  'layers that outlive their teardown bar a takeover until they go',
  WHOLE,
  async (stack) => {
    await stack.must('start');
    const holder = await hold('exec 3>>/srv/www/open; echo old >&3');
    await stack.tearDown();
    const next = new Stack(WHOLE);
    const keys = () => sh(`sg_persist -k ${a.device}; sg_persist -k ${b.device}`);
    const before = keys();
    refused(await next.attempt('start'), 'DISK_HAS_HOLDERS', 'part \\(used by my--shop');
    refused(await next.act('preflight', 'vault'), 'MAPPING_LEFT_OVER', 'vault.*dmsetup remove');
    equal(keys(), before);
    holder.kill('SIGKILL');
    // The agent's own descriptors end with the daemon.
    for (const name of ['data', 'log']) await stack.act('kill', name);
    await allGone();
    await asNextOwner(() => {});
  },
);

const PLAIN: Description = {
  c: disk(c),
  pool: ['volume-group', { vgname: 'plain', disks: ['c'] }],
};
const makePlain = () =>
  sh(
    `wipefs -a ${c.device}; vgcreate --setautoactivation n plain ${c.device}; lvcreate -y -L 8M -n raw plain`,
  );

await story('wrong: the volume group is active on the standby', PLAIN, async (stack) => {
  makePlain();
  refused(await stack.act('preflight', 'pool'), 'VOLUME_GROUP_ACTIVE', 'plain-raw.*vgchange -an');
  refused(await stack.attempt('start'), 'DISK_HAS_HOLDERS', 'plain-raw.*vgchange -an');
});

await story(
  'an old volume is not attached to a disk that has logged in anew',
  PLAIN,
  async (stack) => {
    makePlain();
    const holder = await hold('exec 3<>/dev/plain/raw; echo stale-page >&3');
    c.replug();
    equal((await stack.act('start', 'c')).status, 0, 'the idle proof cannot see the old volume');
    refused(await stack.act('start', 'pool'), 'VOLUME_GROUP_ACTIVE', 'plain-raw');
    await stack.kill();
    holder.kill('SIGKILL');
    await allGone();
    equal(sh(`head -c 4M ${c.device} | grep -ac stale-page || true`), '0');
  },
);

await story(
  'wrong: a local volume group has the same name',
  changed('pool', { vgname: 'plain' }),
  async (stack) => {
    makePlain();
    try {
      refused(await stack.attempt('start'), 'VOLUME_GROUP_ACTIVE', 'rename');
      await stack.must('stop');
      await stack.tearDown();
      sh('dmsetup info plain-raw');
    } finally {
      sh('vgchange -an plain');
    }
  },
);

writeFileSync('/run/wrong', 'hunter2', { mode: 0o600 });
writeFileSync('/run/exposed', 'hunter2', { mode: 0o644 });
const failing = ['sh', '-c', 'echo hunter2 >&2; exit 3'];
const WRONG: readonly [string, Description, ProblemCode, string][] = [
  [
    'a missing disk',
    changed('pool', { disks: ['part'] }),
    'VOLUME_GROUP_INCOMPLETE',
    `${b.identity}.*add the named disk`,
  ],
  [
    'another volume group',
    changed('pool', { vgname: 'shoe' }),
    'VOLUME_GROUP_NOT_FOUND',
    'shoe.*`pvs`',
  ],
  [
    'a missing volume',
    changed('data', { volume: 'date' }),
    'VOLUME_MISSING',
    'date.*shop-data.*`lvs`',
  ],
  ['a missing partition', changed('part', { number: 1 }), 'PARTITION_CHANGED', 'has 2 .*sfdisk'],
  ['a wrong key', withKey({ 'key-file': '/run/wrong' }), 'LUKS_KEY_WRONG', 'luksAddKey'],
  [
    'a wrong key from a command',
    withKey({ 'key-command': ['echo', 'hunter2'] }),
    'LUKS_KEY_WRONG',
    'trailing newline',
  ],
  ['a readable key', withKey({ 'key-file': '/run/exposed' }), 'SECRET_FILE_EXPOSED', '0644.*chmod'],
  [
    'a failing key command',
    withKey({ 'key-command': failing }),
    'LUKS_KEY_MISSING',
    'status 3.*try the command',
  ],
  ['an empty keyring', withKey({ 'key-keyring': 'none' }), 'LUKS_KEY_MISSING', 'none.*keyctl padd'],
  [
    'no LUKS header',
    { b: disk(b), vault: ['luks', { disk: 'b', ...keyFile }] },
    'LUKS_HEADER_MISSING',
    'luksHeaderRestore',
  ],
  [
    'another file system',
    changed('data', { uuid: PARTITION }),
    'FILESYSTEM_UUID_MISMATCH',
    `found=${XFS}.*blkid`,
  ],
];
for (const [name, description, code, words] of WRONG) {
  await story(`wrong: ${name}`, description, async (stack) =>
    refused(await stack.attempt('start'), code, words),
  );
}

await story('wrong: a partition table that changed', WHOLE, async (stack) => {
  const setUuid = (device: string, uuid: string) =>
    sh(`sfdisk --no-reread --no-tell-kernel --part-uuid ${device} 2 ${uuid}`);
  // The old table stays in this node's page cache.
  await hold(`exec 3<${a.device}; partx - ${a.device} >/dev/null`);
  sh(`blockdev --flushbufs ${a.medium}`);
  setUuid(a.medium, XFS);
  const outcome = await stack.attempt('start');
  setUuid(a.device, PARTITION);
  // After a write, udev makes the kernel's partitions anew. The next start must come later, to remove them.
  sh('udevadm settle');
  refused(outcome, 'PARTITION_CHANGED', `has 2 \\(${XFS}.*restore the table`);
});

await story('wrong: a disk is added to a served volume group', WHOLE, async (stack) => {
  await stack.must('start');
  sh(`wipefs -a ${c.device}; vgextend my-shop ${c.device}`);
  const outcome = await stack.attempt('monitor');
  sh(`vgreduce my-shop ${c.device}`);
  refused(outcome, 'VOLUME_GROUP_INCOMPLETE', c.identity);
  equal(outcome?.status, 190);
  await stack.must('monitor');
});

await story(
  'wrong: an application has put a link in the place of a bind source',
  changed('www', { subdirectory: 'link' }),
  async (stack) => {
    await stack.must('start');
    await stack.act('stop', 'www');
    sh('cd /srv/db/log; rmdir link; ln -s /etc link; chown -h nobody link');
    refused(await stack.act('start', 'www'), 'PATH_NOT_TRUSTED', '/srv/db/log/link');
  },
);

await story(
  'a binary key comes from the keyring',
  withKey({ 'key-keyring': 'holdfast:db' }),
  async (stack) => {
    refused(await stack.attempt('preflight'), 'LUKS_KEY_MISSING', 'holdfast:db');
    sh(`keyctl padd user holdfast:db @u < ${KEY}`);
    await stack.must('preflight', 'start', 'stop');
  },
);

const DIRECT: Description = {
  c: disk(c),
  data: ['filesystem', { disk: 'c', directory: '/srv/db' }],
};
for (const type of ['xfs', 'btrfs']) {
  await story(
    `wrong: a snapshot of the ${type} is mounted on the standby`,
    DIRECT,
    async (stack) => {
      sh(`mkfs.${type} -q -f ${type === 'xfs' ? `-m uuid=${XFS}` : ''} ${c.device}; udevadm settle
      cp --sparse=always /tmp/lun2 /tmp/snapshot; mount -o loop /tmp/snapshot /mnt`);
      try {
        refused(await stack.attempt('preflight'), 'FILESYSTEM_UUID_IN_USE', '/mnt.*nouuid');
        refused(await stack.attempt('start'), 'FILESYSTEM_UUID_IN_USE', '/mnt');
        if (type !== 'xfs') return;
        refused(await new Stack(WHOLE).attempt('preflight'), 'FILESYSTEM_UUID_IN_USE', '/mnt');
        sh('umount /mnt; mount -o loop,nouuid /tmp/snapshot /mnt');
        await stack.must('preflight', 'start', 'stop');
      } finally {
        sh('umount /mnt; rm /tmp/snapshot');
      }
    },
  );
}

const mebibytes = () => (statfsSync('/srv/db').blocks * statfsSync('/srv/db').bsize) / 2 ** 20;

await story(
  'growth of LUN, volume and XFS while they are served is no alarm',
  WHOLE,
  async (stack) => {
    await stack.must('start');
    b.grow();
    await stack.must('monitor');
    b.rescan();
    sh(`pvresize ${b.device}; lvextend -l +100%FREE my-shop/data; xfs_growfs /srv/db`);
    await stack.must('monitor', 'start', 'stop');
    await asNextOwner(() => ok(mebibytes() > 700));
  },
);

await story(
  'a takeover finds the growth that a file system had on another node',
  DIRECT,
  async (stack) => {
    c.grow();
    sh(`mkfs.ext4 -q -F /tmp/lun2`);
    await stack.must('start');
    ok(mebibytes() > 500);
  },
);

await story(
  'a takeover finds the growth that a layer had on another node',
  { c: disk(c), part: ['partition', { disk: 'c', number: 1 }] },
  async (stack) => {
    c.grow();
    sh('wipefs -a /tmp/lun2; echo , | sfdisk /tmp/lun2');
    await stack.must('start', 'monitor');
  },
);

await story(
  'disk grow: partition, volume group, LUKS and ext4 grow while mounted',
  WHOLE,
  async (stack) => {
    await stack.must('start');
    writeFileSync('/srv/db/log/orders', ORDERS);
    a.grow();
    await rejects(stack.grow(), { code: 'GROW_AMBIGUOUS' });
    deepEqual(await stack.grow('log'), ['part', 'pool', 'vault', 'log']);
    deepEqual(await stack.grow(), []);
    await stack.must('monitor', 'stop');
    await asNextOwner(() => equal(readFileSync('/srv/db/log/orders', 'utf8'), ORDERS));
  },
);

await story('disk grow: btrfs grows while mounted', DIRECT, async (stack) => {
  sh('wipefs -a /tmp/lun2; mkfs.btrfs -q -f /tmp/lun2');
  await stack.must('start');
  c.grow();
  deepEqual(await stack.grow(), ['c', 'data']);
  deepEqual(await stack.grow(), []);
  await stack.must('monitor', 'stop');
});

process.exit(0);
