/** Any client can send frames, so only a peer's own hello may count. */
import { expect, it } from 'vitest';
import {
  type Circle,
  decodeHello,
  encodeHello,
} from '../../../../src/daemon/detector/io/hello-format.ts';
import { PingKeys } from '../../../../src/daemon/detector/io/ping-keys.ts';
import type { Heartbeat } from '../../../../src/detector/heartbeat.ts';

let secrets = 0;

/** Three daemons that have exchanged heartbeats. */
function circles(): readonly [Circle, Circle, Circle] {
  const speakers = [1, 2, 3].map((number) => ({
    node: `node${number}`,
    number,
    incarnation: 100 + number,
  }));
  const all = speakers.map((self) => ({
    self,
    peers: speakers.filter((peer) => peer !== self),
    keys: new PingKeys(() => `secret ${++secrets}`),
  }));
  for (const { self, keys } of all) {
    const heartbeat = { from: self.node, incarnation: self.incarnation } as Heartbeat;
    for (const to of all) to.keys.takeKey(keys.withKey(heartbeat, to.self.node));
  }
  return all as unknown as [Circle, Circle, Circle];
}

const [first, second, third] = circles();
const HELLO = encodeHello(first, 9, ({ node }) => node === 'node3');

it('one broadcast tells each peer whether it is heard, also with padding', () => {
  const padded = Buffer.concat([HELLO, Buffer.alloc(30)]);
  expect(decodeHello(second, padded)).toEqual({ from: 'node1', round: 9, hearsUs: false });
  expect(decodeHello(third, padded)).toEqual({ from: 'node1', round: 9, hearsUs: true });
  expect(decodeHello(first, padded)).toBeNull();
});

it('a hello with any changed or missing byte is refused', () => {
  const alone = encodeHello({ ...first, peers: [third.self] }, 9, () => true);
  expect(decodeHello(third, alone)).not.toBeNull();
  for (const at of alone.keys()) {
    expect(decodeHello(third, alone.with(at, (alone[at] ?? 0) ^ 1)), `byte ${at}`).toBeNull();
    expect(decodeHello(third, alone.subarray(0, at))).toBeNull();
  }
});

it('a hello of another cluster, or to an earlier daemon, is refused', () => {
  expect(decodeHello(circles()[1], HELLO)).toBeNull();
  expect(decodeHello({ ...second, self: { ...second.self, incarnation: 5 } }, HELLO)).toBeNull();
});
