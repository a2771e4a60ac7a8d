/**
 * Runs in one guest, and prints the name of each check that holds. Two ports of one kernel play the two nodes, over the
 * loopback interface. Each disk is a loop device on a file, below a map that can fail one kind of request.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { geometryOf, MIB } from '../../../src/mirror/geometry.ts';
import { KERNEL_MIRRORS } from '../../../src/mirror/kernel/kernel-mirror.ts';
import type { Label } from '../../../src/mirror/label.ts';
import type { Facts, MirrorPort } from '../../../src/mirror/port.ts';

const LEG_BYTES = 48 * MIB;
const GEOMETRY = geometryOf(LEG_BYTES);
const END = { host: '127.0.0.1', secret: 'a'.repeat(64) };

const sh = (command: string): string =>
  execFileSync('sh', ['-ec', command], {
    encoding: 'utf8',
    env: { ...process.env, DM_DISABLE_UDEV: '1' },
  }).trim();

class Side {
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
      legBytes: LEG_BYTES,
      blockBytes: 512,
    };
    this.port = KERNEL_MIRRORS.open({ group: 'g', resource: node });
  }

  /** As a new daemon. */
  forget(): void {
    this.port = KERNEL_MIRRORS.open({ group: 'g', resource: this.#node });
  }

  fails(what: 'nothing' | 'reads' | 'writes' | 'flushes'): void {
    sh(
      `dmsetup load ${this.#node} --table '${this.#table(what)}'; dmsetup resume --nolockfs ${this.#node}`,
    );
  }

  /** The text at this MiB of the data. */
  textAt(mib: number): string {
    const block = `dd if=${this.#loop} bs=4k skip=${256 * (mib + 1)} count=1 iflag=direct status=none`;
    return sh(`${block} | tr -d '\\0'`);
  }

  #table(fails: 'nothing' | 'reads' | 'writes' | 'flushes'): string {
    const to = (what: string) =>
      `${what === fails ? `/dev/mapper/${this.#node}-bad` : this.#loop} 0 0`;
    return `0 ${LEG_BYTES / 512} delay ${to('reads')} ${to('writes')} ${to('flushes')}`;
  }
}

async function until(what: string, holds: () => boolean): Promise<void> {
  for (const untilMs = Date.now() + 30_000; !holds(); await pause(10))
    assert.ok(Date.now() < untilMs, `${what}: ${JSON.stringify(facts())}`);
}

sh('modprobe -a loop dm-delay dm-flakey');
const [owner, standby] = [new Side('one'), new Side('two')];
const facts = (): Facts => owner.port.look();
const top = (): string =>
  sh(`echo /dev/dm-$(dmsetup info -c --noheadings -o minor holdfast+g+one)`);

/** A request of another process. `end` stays `held` until the kernel answers. */
function request(command: string) {
  const child = spawn('sh', ['-c', command], { stdio: 'ignore' });
  const state = { end: 'held', ended: Promise.resolve('') };
  state.ended = once(child, 'exit').then(([status]) => {
    state.end = status === 0 ? 'acknowledged' : 'failed';
    return state.end;
  });
  return state;
}
const write = (mib: number, text: string) =>
  request(
    `echo ${text} | dd of=${top()} bs=4k seek=${256 * mib} conv=sync oflag=direct status=none`,
  );
const flush = () => request(`sync ${top()}`);

let pairing = 0;
async function connect(secret = END.secret): Promise<void> {
  await standby.port.fence();
  const port = await standby.port.export(standby.device, standby.label, END);
  pairing += 1;
  await owner.port.connect(GEOMETRY, pairing, { ...END, port, secret });
}

/** Returns how much the copy had to do. */
async function pair(mark: number | null): Promise<number> {
  await connect();
  await owner.port.pause();
  // The export is stopped, so that nothing is copied before the look.
  const exporter = Number(sh('pgrep -x qemu-nbd'));
  process.kill(exporter, 'SIGSTOP');
  await owner.port.copy(GEOMETRY, mark);
  const bytes = facts().stack?.uncopiedBytes ?? 0;
  process.kill(exporter, 'SIGCONT');
  await owner.port.resume();
  await until('the copy', () => facts().stack?.uncopiedBytes === 0);
  await owner.port.settle(GEOMETRY);
  assert.partialDeepStrictEqual(facts().stack, {
    table: 'paired',
    hasOwnLegFailed: false,
    hasOtherLegFailed: false,
  });
  return Math.round(bytes / MIB);
}

async function goAlone(): Promise<void> {
  await owner.port.dropLeg(GEOMETRY);
  await owner.port.removeLink();
}

const differences = () => owner.port.compare({ from: 0, bytes: GEOMETRY.dataBytes });
let mark = 0;

/** Each one begins where the one before it has ended. */
const CHECKS: Readonly<Record<string, () => Promise<void>>> = {
  async 'a disk is blank until it has data, and keeps its label'() {
    assert.equal(await owner.port.lacks(), null);
    const size = { bytes: LEG_BYTES, blockBytes: 512 };
    assert.deepEqual(await owner.port.readDisk(owner.device), {
      ...size,
      label: null,
      isBlank: true,
    });
    for (const { port, device, label } of [owner, standby]) await port.writeLabel(device, label);
    sh(`echo old | dd of=${standby.device} bs=1M seek=1 conv=fsync status=none`);
    assert.deepEqual(await standby.port.readDisk(standby.device), {
      ...size,
      label: standby.label,
      isBlank: false,
    });
  },
  async 'no stack and no export is built on a disk with another label'() {
    const wrong = { code: 'MIRROR_WRONG_DISK' };
    await assert.rejects(
      owner.port.up(standby.device, owner.label, { wipesMetadata: true }),
      wrong,
    );
    await assert.rejects(standby.port.export(owner.device, standby.label, END), wrong);
    assert.deepEqual(facts(), { export: 'none', stack: null, link: null, hasRemains: false });
  },
  async 'a new stack serves alone, takes no discards, and claims its disk'() {
    await owner.port.up(owner.device, owner.label, { wipesMetadata: true });
    assert.partialDeepStrictEqual(facts().stack, {
      table: 'alone',
      guard: 'on',
      top: 'tracking',
      isOpen: false,
    });
    assert.equal(await write(1, 'first').ended, 'acknowledged');
    const queue = (name: string) =>
      readFileSync(`/sys/block/${top().slice(5)}/queue/${name}`, 'utf8').trim();
    assert.deepEqual(['discard_max_bytes', 'stable_writes', 'read_ahead_kb'].map(queue), [
      '0',
      '1',
      '128',
    ]);
    await assert.rejects(owner.port.writeLabel(owner.device, owner.label), { code: 'DISK_IN_USE' });
  },
  async 'an export does not answer a wrong secret'() {
    await assert.rejects(connect('b'.repeat(64)), /MIRROR_LINK_FAILED.*no answer/);
    assert.equal(standby.port.look().export, 'running');
  },
  async 'a full copy makes the legs equal'() {
    assert.equal(await pair(null), GEOMETRY.mirroredBytes / MIB);
    mark = await owner.port.mark(GEOMETRY);
    assert.deepEqual(await differences(), []);
    assert.equal(standby.textAt(1), 'first');
    assert.equal((await standby.port.readLeg(standby.device, { flushes: true })).era, mark);
  },
  async 'a new daemon finds the link and the export'() {
    owner.forget();
    standby.forget();
    assert.partialDeepStrictEqual(facts(), {
      link: { pairing, isOpen: true },
      stack: { table: 'paired' },
    });
    assert.equal(standby.port.look().export, 'running');
  },
  async 'after the fence, a write and a flush are held until the leg is dropped'() {
    await standby.port.fence();
    await until('the end of the link', () => facts().link?.isOpen === false);
    await owner.port.hangUp();
    const requests = [write(2, 'second'), flush()];
    await until('a failed request', () => facts().stack?.hasOtherLegFailed === true);
    assert.deepEqual(
      requests.map(({ end }) => end),
      ['held', 'held'],
    );
    await goAlone();
    assert.deepEqual(await Promise.all(requests.map(({ ended }) => ended)), [
      'acknowledged',
      'acknowledged',
    ]);
    assert.deepEqual([owner.textAt(2), standby.textAt(2)], ['second', '']);
  },
  async 'the next copy takes only the written chunks and the metadata'() {
    assert.equal(await write(9, 'third').ended, 'acknowledged');
    assert.equal(await pair(mark), 4);
    assert.deepEqual(await differences(), []);
  },
  async 'a comparison finds a block that differs'() {
    sh(
      `echo odd | dd of=${standby.device} bs=4k seek=${256 * 21} conv=sync oflag=direct status=none`,
    );
    assert.deepEqual(await differences(), [20 * MIB]);
  },
  async 'after a flush that the other disk fails, writes still reach both legs, and the failure stays known'() {
    assert.equal(await write(3, 'before').ended, 'acknowledged');
    standby.fails('flushes');
    const failed = flush();
    await until('the failed flush', () => facts().stack?.hasOtherLegFailed === true);
    standby.fails('nothing');
    for (const text of ['then', 'last']) assert.equal(await write(3, text).ended, 'acknowledged');
    assert.equal(await flush().ended, 'acknowledged');
    assert.deepEqual([owner.textAt(3), standby.textAt(3), failed.end], ['last', 'last', 'held']);
    assert.equal(facts().stack?.hasOtherLegFailed, true);
    await goAlone();
    assert.equal(await failed.ended, 'acknowledged');
  },
  async 'a flush that the own disk fails is held too, and a new daemon still knows of it'() {
    await pair(null);
    assert.equal(await write(4, 'before').ended, 'acknowledged');
    owner.fails('flushes');
    const failed = flush();
    await until('the failed flush', () => facts().stack?.hasOwnLegFailed === true);
    owner.fails('nothing');
    for (const text of ['then', 'last']) assert.equal(await write(4, text).ended, 'acknowledged');
    assert.deepEqual([owner.textAt(4), standby.textAt(4), failed.end], ['last', 'last', 'held']);
    owner.forget();
    assert.partialDeepStrictEqual(facts().stack, {
      hasOwnLegFailed: true,
      hasOtherLegFailed: false,
    });
  },
  async 'a table that refuses fails the held write and the held flush, and the stack goes'() {
    await owner.port.hangUp();
    const requests = [write(5, 'refused'), write(4, 'refused'), flush()];
    await until('a failed request', () => facts().stack?.hasOtherLegFailed === true);
    await owner.port.refuse(GEOMETRY);
    await owner.port.unguard(GEOMETRY);
    await owner.port.untrack(GEOMETRY);
    assert.deepEqual(await Promise.all(requests.map(({ ended }) => ended)), [
      'failed',
      'failed',
      'failed',
    ]);
    assert.equal(await flush().ended, 'failed');
    await owner.port.down();
    assert.deepEqual(facts(), { export: 'none', stack: null, link: null, hasRemains: false });
    assert.equal((await owner.port.readLeg(owner.device, { flushes: true })).isSound, true);
  },
  async 'a copy that cannot read its source does not fail that leg'() {
    await owner.port.up(owner.device, owner.label, { wipesMetadata: false });
    await connect();
    await owner.port.pause();
    owner.fails('reads');
    await owner.port.copy(GEOMETRY, null);
    await until('the failed read', () => facts().stack?.isSourceUnreadable === true);
    assert.equal(facts().stack?.hasOwnLegFailed, false);
    owner.fails('nothing');
    await goAlone();
    await owner.port.resume();
  },
  async 'the guard holds a failed write of the metadata'() {
    owner.fails('writes');
    const held = write(6, 'lost');
    await until('the guard', () => facts().stack?.guard === 'holding');
    assert.equal(held.end, 'held');
    await owner.port.unguard(GEOMETRY);
    assert.equal(await held.ended, 'failed');
    await owner.port.untrack(GEOMETRY);
    await owner.port.down();
    await standby.port.fence();
    assert.equal(sh(`dmsetup ls | grep -c holdfast || true`), '0');
  },
};

for (const [name, check] of Object.entries(CHECKS)) {
  await check();
  console.log(`holds: ${name}`);
}
console.log('all checks hold');
