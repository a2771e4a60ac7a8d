/** What every `VolumePort` does for a lone member. The steps build on each other, and need no test runner. */
import assert from 'node:assert/strict';
import type { Millis } from '../../../src/lib/ids.ts';
import type {
  Generation,
  Mount,
  Notice,
  Notify,
  Peer,
  VolumePort,
} from '../../../src/volume/port.ts';

export type VolumeSubject = {
  readonly mount: Omit<Mount, 'epoch'>;
  readonly addresses: Peer['addresses'];
  /** The port of a new daemon on the same machine. */
  readonly open: (notify: Notify) => VolumePort | Promise<VolumePort>;
  readonly now: () => Millis;
  readonly until: (holds: () => boolean) => Promise<unknown>;
  /** Whether programs on this node can read the volume now. */
  readonly isReadable: () => boolean | Promise<boolean>;
  /** Starts a user of the mount that no signal ends. The result lets it end, and resolves when it has. */
  readonly startStuckUser: () => Promise<() => Promise<unknown>>;
};

/** Yields the name of each step that has held. */
export async function* volumePortContract(subject: VolumeSubject): AsyncGenerator<string> {
  const { signal } = new AbortController();
  const notices: Notice[] = [];
  const open = () => subject.open((_volume, _epoch, notice) => notices.push(notice));
  const outside = { ...subject.mount, epoch: 0 };
  let mount = outside;
  let port = await open();
  const lease = (forMs: Millis) =>
    port.register(mount, { serveUntilMs: subject.now() + forMs, downByMs: subject.now() + forMs });
  const generation = (number: number): Generation => {
    const { node, nodeNumber, epoch } = mount;
    const members = [{ node, number: nodeNumber, epoch, addresses: subject.addresses }];
    return { number, members, dead: [], newestEpoch: epoch };
  };
  const recover = async (number: number) => {
    for (const call of ['stop', 'fence', 'start'] as const)
      await port[call](mount, generation(number), signal);
    await subject.until(() => notices.length > 0);
    assert.deepEqual(notices.splice(0), [{ kind: 'recovered', generation: number }]);
    assert.equal(await subject.isReadable(), true);
  };
  const join = async (number: number) => {
    await port.check(outside, signal);
    mount = { ...mount, epoch: number };
    await lease(600_000);
    await port.join(mount, generation(number), signal);
    await recover(number);
  };
  const adopt = async () => {
    port.close();
    port = await open();
    return await port.adopt(mount, signal);
  };

  await join(1);
  await port.defend(mount, generation(1), signal);
  await assert.rejects(port.check(outside, signal), { code: 'VOLUME_LEFT_OVER' });
  yield 'the first member mounts';

  await lease(-1);
  assert.equal(await subject.isReadable(), false);
  yield 'the end of the lease suspends the mount';

  assert.deepEqual(await adopt(), { isStopped: false });
  await lease(600_000);
  assert.equal(await subject.isReadable(), true);
  yield 'the next daemon adopts and resumes it';

  await port.stop(mount, generation(2), signal);
  assert.deepEqual(await adopt(), { isStopped: true });
  await recover(3);
  yield 'the next daemon finds a stopped lock manager';

  const release = await subject.startStuckUser();
  const busy = await port.unmount(mount, signal);
  assert.equal(busy?.code, 'VOLUME_BUSY');
  assert.deepEqual(await port.defend(mount, generation(3), signal), busy);
  assert.equal(await subject.isReadable(), true);
  await release();
  assert.equal(await port.defend(mount, generation(3), signal), null);
  yield 'a user that outlasts SIGKILL keeps the mount in service';

  await lease(-1);
  assert.equal(await port.unmount(mount, signal), null);
  assert.deepEqual(notices.splice(0), [{ kind: 'detached' }]);
  await port.clear(mount, { isFenced: false }, signal);
  await join(4);
  yield 'the last member leaves without a lease, and joins again';

  const end = new AbortController();
  const clearing = port.clear(mount, { isFenced: false }, end.signal).catch(() => {}); // aborted below
  assert.equal(await subject.isReadable(), false);
  yield 'an expelled member reads nothing';
  end.abort();
  await clearing;
  port.close();
}
