/**
 * Runs the contract of `MirrorPort` and the checks that only concern Linux in one guest, and prints the name of each
 * check that holds. Two ports of one kernel play the two nodes, with a network stack each. Each disk is a loop device
 * on a file, below a map that can fail one kind of request.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { constants, open } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import type { MirrorName } from '../../../src/cluster/mirror.ts';
import { listenForEvidence } from '../../../src/daemon/lease/io/evidence-listener.ts';
import { publish } from '../../../src/lease/guardian/publish.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { requestsOf } from '../../../src/linux/disk/request-counts.ts';
import { prepareTrial } from '../../../src/linux/network/esp-trial.ts';
import { trackFork } from '../../../src/linux/process/pending-forks.ts';
import { geometryOf, MIB } from '../../../src/mirror/geometry.ts';
import { KERNEL_MIRRORS } from '../../../src/mirror/kernel/kernel-mirror.ts';
import type { Label } from '../../../src/mirror/label.ts';
import type { MirrorPort } from '../../../src/mirror/port.ts';
import {
  type FailingRequests,
  MIRROR_PORT_CHECKS,
  type MirrorBench,
  type Side,
  TopRequest,
  Trial,
} from '../../tools/contract/mirror-port.ts';
import { CABLE, HOSTS, SecondNetwork, STANDBY_NETWORK } from './second-network.ts';

const LEG_BYTES = 48 * MIB;
/** The argument `1` chooses the first version of the label. */
const FORMAT =
  process.argv[2] === '1'
    ? { legBytes: LEG_BYTES }
    : ({ version: 2, legBytes: LEG_BYTES } as const);

/** The second argument. */
const LINKS: Readonly<Record<string, { family: 4 | 6; isEncrypted: boolean }>> = {
  encrypted: { family: 4, isEncrypted: true },
  'encrypted-ipv6': { family: 6, isEncrypted: true },
  signed: { family: 4, isEncrypted: false },
};
const { family, isEncrypted } = assertDefined(LINKS[process.argv[3] ?? 'encrypted'], 'a link');
const DAEMONS = {
  own: { host: HOSTS[family].standby, port: 7_400 },
  peer: { host: HOSTS[family].owner, port: 7_401 },
};
const network = new SecondNetwork();

const sh = (command: string): string =>
  execFileSync('sh', ['-ec', command], {
    encoding: 'utf8',
    env: { ...process.env, DM_DISABLE_UDEV: '1' },
  }).trim();

const writeCommand = (device: string, offset: number, text: string): string =>
  `echo ${text} | dd of=${device} bs=4k seek=${offset / 4_096} conv=sync oflag=direct status=none`;
const offsetOnLeg = (mib: number): number => geometryOf(FORMAT).dataAt + mib * MIB;

class KernelSide implements Side {
  readonly name: MirrorName;
  readonly device: string;
  readonly label: Label;
  readonly #node: string;
  readonly #loop: string;
  port: MirrorPort;

  constructor(node: string) {
    this.#node = node;
    this.#loop = sh(`truncate -s ${LEG_BYTES} /tmp/${node}; losetup --find --show /tmp/${node}`);
    sh(`dmsetup create ${node}-bad --table '0 ${LEG_BYTES / 512} flakey ${this.#loop} 0 0 1'
        dmsetup create ${node} --table '${this.#table('nothing')}'`);
    this.device = `/dev/mapper/${node}`;
    this.label = {
      cluster: 'c',
      mirror: 'm',
      node,
      leg: node,
      ...FORMAT,
      blockBytes: 512,
    };
    this.name = { group: 'g', resource: node };
    this.port = this.#open();
  }

  startNewDaemon(): void {
    this.port = this.#open();
  }

  #open(): MirrorPort {
    const port = KERNEL_MIRRORS.open(this.name);
    if (this.#node === 'one') return port;
    const [start, fence] = [port.export.bind(port), port.fence.bind(port)];
    port.export = (...values) => network.enter(() => start(...values));
    port.fence = () => network.enter(fence);
    return port;
  }

  held() {
    return KERNEL_MIRRORS.held(this.label);
  }

  fails(what: FailingRequests): void {
    sh(
      `dmsetup load ${this.#node} --table '${this.#table(what)}'; dmsetup resume --nolockfs ${this.#node}`,
    );
  }

  textAt(mib: number): string {
    const block = `dd if=${this.#loop} bs=4k skip=${offsetOnLeg(mib) / 4_096} count=1 iflag=direct status=none`;
    return sh(`${block} | tr -d '\\0'`);
  }

  put(mib: number, text: string): void {
    sh(writeCommand(this.device, offsetOnLeg(mib), text));
  }

  #table(fails: FailingRequests): string {
    const to = (what: string) =>
      `${what === fails ? `/dev/mapper/${this.#node}-bad` : this.#loop} 0 0`;
    return `0 ${LEG_BYTES / 512} delay ${to('reads')} ${to('writes')} ${to('flushes')}`;
  }
}

/** Another process makes it, because the kernel may hold it. */
function request(command: string): TopRequest {
  const child = spawn('sh', ['-c', command], { stdio: 'ignore' });
  return new TopRequest(once(child, 'exit').then(([status]) => status === 0));
}

const deviceOf = (map: string): string =>
  `dm-${sh(`dmsetup info -c --noheadings -o minor ${map}`)}`;
const top = (): string => deviceOf('holdfast+g+one');

const MARKER = 'a-card-number-4111';

/** All packets on the cable, from before `work` until two seconds after it. */
async function captured(work: () => Promise<void>): Promise<Buffer> {
  const options = ['-n', '-Z', 'root', '--immediate-mode', '-U', '-w', '/tmp/packets'];
  const capture = spawn('tcpdump', ['-i', CABLE, ...options]);
  await once(capture.stderr, 'data');
  await work();
  await pause(2_000);
  capture.kill();
  await once(capture, 'exit');
  return readFileSync('/tmp/packets');
}

/** The called side runs in a process of its own, because it asks its kernel all the time. */
async function trialPasses(): Promise<boolean> {
  const secret = randomUUID();
  const module = import.meta.resolve('../../../src/linux/network/esp-trial.ts');
  const script = `const { prepareTrial } = await import('${module}');
    const trial = await prepareTrial(${JSON.stringify(DAEMONS)}, '${secret}', 'called');
    console.log('ready'); await trial.run(); process.exit();`;
  const node = [process.execPath, '--input-type=module', '-e', script];
  const called = spawn('ip', ['netns', 'exec', STANDBY_NETWORK, ...node]);
  const ended = once(called, 'exit');
  await once(called.stdout, 'data');
  const trial = await prepareTrial({ own: DAEMONS.peer, peer: DAEMONS.own }, secret, 'caller');
  const passes = await trial.run();
  await ended;
  return passes;
}

sh('modprobe -a loop dm-delay dm-flakey');
const bench: MirrorBench = {
  owner: new KernelSide('one'),
  standby: new KernelSide('two'),
  end: { host: DAEMONS.own.host, secret: 'a'.repeat(64), encryption: isEncrypted ? DAEMONS : null },
  write: (mib, text) => request(writeCommand(`/dev/${top()}`, mib * MIB, text)),
  read: (mib) =>
    request(`dd if=/dev/${top()} of=/dev/null bs=4k skip=${mib * 256} count=1 iflag=direct`),
  flush: () => request(`sync /dev/${top()}`),
  holdExport() {
    const exporter = Number(sh('pgrep -x qemu-nbd'));
    process.kill(exporter, 'SIGSTOP');
    return () => process.kill(exporter, 'SIGCONT');
  },
  throttleCopies() {
    const path = '/sys/module/dm_mirror/parameters/raid1_resync_throttle';
    const before = sh(`cat ${path}; echo 5 > ${path}`);
    return () => sh(`echo ${before} > ${path}`);
  },
  async until(what, holds) {
    for (const untilMs = Date.now() + 30_000; !holds(); await pause(10))
      assert.ok(Date.now() < untilMs, `${what}: ${JSON.stringify(bench.owner.port.look())}`);
  },
};

/** They begin where the contract has ended. */
const LINUX_CHECKS: typeof MIRROR_PORT_CHECKS = {
  async 'the top device takes no discards, keeps its pages stable, and has the usual read-ahead'({
    owner,
  }) {
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    const queue = (name: string) =>
      readFileSync(`/sys/block/${top()}/queue/${name}`, 'utf8').trim();
    assert.deepEqual(['discard_max_bytes', 'stable_writes', 'read_ahead_kb'].map(queue), [
      '0',
      '1',
      '128',
    ]);
    await owner.port.down();
  },
  async 'blkid and wipefs report that a leg is in use'({ owner }) {
    assert.match(sh(`blkid -p ${owner.device}`), /PTTYPE="dos"/);
    assert.match(sh(`wipefs ${owner.device}`), /dos/);
  },
  async 'paired legs answer a read that the own leg fails, and pass each flush on'(trial) {
    const { owner, standby } = trial;
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    await trial.pair({ mark: null, backlog: null });
    await owner.port.mark();
    // qemu-nbd passes a flush on only after a write.
    assert.equal(await bench.write(7, 'data').ended, 'acknowledged');
    standby.fails('flushes');
    const flush = bench.flush();
    await bench.until(
      'the failed flush',
      () => owner.port.look().stack?.hasOtherLegFailed === true,
    );
    standby.fails('nothing');
    owner.fails('reads');
    assert.equal(await bench.read(7).ended, 'acknowledged');
    owner.fails('nothing');
    await trial.goAlone();
    assert.equal(await flush.ended, 'acknowledged');
    await owner.port.down();
    await standby.port.fence();
  },
  async 'a write with FUA is in flight while the other leg flushes it'(trial) {
    const { owner, standby } = trial;
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    await trial.pair({ mark: null, backlog: null });
    // The first write to a chunk would wait for a flush of the era metadata.
    assert.equal(await bench.write(7, 'data').ended, 'acknowledged');
    standby.fails('flushes');
    sh('dmsetup suspend --nolockfs two-bad');
    const write = request(`${writeCommand(`/dev/${top()}`, 7 * MIB, 'durable')} oflag=dsync`);
    const disk = deviceOf('two');
    await bench.until(
      'the flush behind the write',
      () => standby.textAt(7) === 'durable' && requestsOf(disk).inFlight > 0,
    );
    assert.deepEqual([write.end, owner.port.look().link?.inFlight], ['held', 1]);
    sh('dmsetup resume two-bad');
    await bench.until(
      'the failed flush',
      () => owner.port.look().stack?.hasOtherLegFailed === true,
    );
    standby.fails('nothing');
    await trial.goAlone();
    assert.equal(await write.ended, 'acknowledged');
    await owner.port.down();
    await standby.port.fence();
  },
  async 'a copy of zeros takes no space on a thin disk'(trial) {
    const { owner, standby } = trial;
    const usedMib = () => statSync('/tmp/two').blocks / 2_048;
    const { dataAt, dataBytes } = trial.geometry;
    for (const file of ['one', 'two'])
      sh(`fallocate --punch-hole -o ${dataAt} -l ${dataBytes} /tmp/${file}`);
    sh(
      `dmsetup load two --table '0 ${LEG_BYTES / 512} linear '$(losetup -nO name -j /tmp/two)' 0'; dmsetup resume two`,
    );
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    assert.equal(await bench.write(9, 'data').ended, 'acknowledged');
    await trial.pair({ mark: null, backlog: null });
    await owner.port.mark();
    assert.deepEqual([await trial.differences(), standby.textAt(9)], [[], 'data']);
    assert.ok(usedMib() < 5, `${usedMib()} MiB are used`);
    await owner.port.down();
    await standby.port.fence();
    standby.fails('nothing');
  },
  async 'a reader of the top device is named'({ owner }) {
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    const reader = await open(`/dev/${top()}`, 'r');
    const users = await owner.port.describeUsers().finally(() => reader.close());
    assert.match(users, new RegExp(`^/dev/mapper/holdfast\\+g\\+one is open: ${process.pid} `));
    await owner.port.down();
  },
  async 'a journal cannot commit behind a flush that the only leg has failed'({ owner }) {
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    sh(`mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 /dev/${top()}; mount /dev/${top()} /mnt
        echo first > /mnt/first; sync /mnt/first`);
    owner.fails('flushes');
    const commit = request('echo second > /mnt/second && sync /mnt/second');
    const isHeld = () => owner.port.look().stack?.hasOwnLegFailed === true;
    await bench.until('the failed flush', () => isHeld() || commit.end !== 'held');
    assert.equal(commit.end, 'held');
    await owner.port.refuse();
    await owner.port.unguard();
    assert.equal(await commit.ended, 'failed');
    await owner.port.untrack();
    sh('umount /mnt');
    await owner.port.down();
    owner.fails('nothing');
  },
  async 'a daemon that dies does not leave the top device paused'({ owner }) {
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    const maps = import.meta.resolve('../../../src/mirror/kernel/maps.ts');
    const program = `const maps = new (await import('${maps}')).Maps(${JSON.stringify(owner.name)});
      await maps.whileTopIsPaused(() => maps.get('top').isSuspended && process.kill(process.pid, 'SIGKILL'));`;
    assert.equal(spawnSync(process.execPath, ['--eval', program]).signal, 'SIGKILL');
    await bench.until('the end of the pause', () => owner.port.look().stack?.isPaused === false);
    assert.equal(await bench.write(1, 'after').ended, 'acknowledged');
  },
  async 'no copy begins if another process has resumed the top device'(trial) {
    const { owner, standby } = trial;
    await trial.connect();
    await owner.port.pause();
    sh('dmsetup resume holdfast+g+one');
    await assert.rejects(owner.port.copy({ mark: null, backlog: null }), {
      code: 'MAP_REFUSED',
    });
    assert.partialDeepStrictEqual(owner.port.look().stack, { table: 'alone', isSuspended: false });
    await owner.port.down();
    await standby.port.fence();
  },
  async 'a node finds a name with dashes, and no mirror of another cluster on its machine'({
    owner,
  }) {
    const name = { group: 'a-b', resource: 'c--d' };
    const port = KERNEL_MIRRORS.open(name);
    await port.up(owner.device, owner.label, { wipesMetadata: true });
    assert.deepEqual(owner.held(), [name]);
    assert.deepEqual(KERNEL_MIRRORS.held({ ...owner.label, cluster: 'other' }), []);
    await port.down();
  },
  async 'a claim that only a new child of the daemon still holds is waited for'({ owner }) {
    for (const step of [
      () => owner.port.tryWrite(owner.device, owner.label),
      () => owner.port.up(owner.device, owner.label, { wipesMetadata: false }),
    ]) {
      const claim = await open(owner.device, constants.O_RDONLY | constants.O_EXCL);
      await assert.rejects(step(), { code: /^(DISK_IN_USE|MAP_REFUSED)$/ });
      await owner.port.down();
      void trackFork(pause(1_000).then(() => claim.close()));
      await step();
    }
    await owner.port.down();
  },
  async 'the cable carries what is written only if the link is not encrypted'(trial) {
    const { owner, standby } = trial;
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    await trial.pair({ mark: null, backlog: null });
    const packets = await captured(async () => {
      assert.equal(await bench.write(7, MARKER).ended, 'acknowledged');
    });
    assert.equal(standby.textAt(7), MARKER);
    assert.ok(packets.length > 4_096, `${packets.length} bytes were captured`);
    assert.equal(packets.includes(MARKER), !isEncrypted);
  },
  async "a daemon that starts beside the link gets a guardian's datagrams, and no others"() {
    const address = `${family === 6 ? `[${DAEMONS.peer.host}]` : DAEMONS.peer.host}:${DAEMONS.peer.port}`;
    const epochs: number[] = [];
    const listener = await listenForEvidence(address, ({ epoch }) => epochs.push(epoch));
    const evidence = {
      kind: 'torn-down',
      clusterId: 'c',
      group: 'g',
      epoch: 3,
      secret: 's',
    } as const;
    await network.enter(() => publish(evidence, [address], { clock, log: console.log }));
    assert.deepEqual(epochs, Array(7).fill(3));
    assert.equal(await bench.write(8, 'data').ended, 'acknowledged');
    await listener.stop();
  },
  async 'after a flush of all keys and policies, nothing goes out in clear text'(trial) {
    const { owner, standby } = trial;
    sh('ip xfrm state flush; ip xfrm policy flush');
    const writes: TopRequest[] = [];
    // This chunk has been written in this era, so the data need not wait for the era metadata.
    const packets = await captured(async () => void writes.push(bench.write(7, MARKER)));
    assert.equal(packets.includes(MARKER), !isEncrypted);
    assert.equal(writes[0]?.end, isEncrypted ? 'held' : 'acknowledged');
    await trial.goAlone();
    await writes[0]?.ended;
    await owner.port.down();
    await standby.port.fence();
  },
  async 'legs pair between unequal MTUs, which a trial reports'(trial) {
    const { owner, standby } = trial;
    const setMtu = (bytes: number) => sh(`ip -n ${STANDBY_NETWORK} link set to-owner mtu ${bytes}`);
    assert.equal(await trialPasses(), true);
    setMtu(1_400);
    assert.equal(await trialPasses(), false);
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    await trial.connect();
    // A whole block goes to the machine with the smaller MTU.
    await owner.port.writeGeneration({ lineage: 'm', pairing: trial.pairing }, 'both');
    await owner.port.down();
    await standby.port.fence();
    setMtu(1_500);
  },
  async "only an encrypted link is independent of another program's policies"(trial) {
    const { owner, standby } = trial;
    const [here, there] = [DAEMONS.peer.host, DAEMONS.own.host];
    sh(`ip xfrm policy add src ${there} dst ${here} proto udp dir in tmpl proto esp reqid 7
        ip xfrm policy add src ${there} dst ${here} proto tcp dir in tmpl proto esp reqid 7`);
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    await (isEncrypted ? trial.connect() : assert.rejects(trial.connect(), /no answer/));
    await owner.port.down();
    await standby.port.fence();
    sh('ip xfrm policy flush');
  },
  async 'no key and no socket is left'() {
    // Those of the trials expire.
    await bench.until('the end of the trials', () => sh('ip xfrm state') === '');
    await pause(1_000);
    for (const prefix of ['', `ip netns exec ${STANDBY_NETWORK}`])
      assert.equal(
        sh(`${prefix} ip xfrm state; ${prefix} ss -Hua '( sport = :7400 or sport = :7401 )'`),
        '',
      );
  },
  async 'no map is left'() {
    assert.equal(sh('dmsetup ls | grep -c holdfast || true'), '0');
  },
};

const trial = new Trial(bench);
for (const [name, check] of Object.entries({ ...MIRROR_PORT_CHECKS, ...LINUX_CHECKS })) {
  await check(trial);
  console.log(`holds: ${name}`);
}
console.log('all checks hold');
