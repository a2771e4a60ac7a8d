/** The tags between daemons. The daemon of node N has the incarnation N, unless a test says otherwise. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { PingKeys } from '../../../../src/daemon/detector/io/ping-keys.ts';
import type { Heartbeat } from '../../../../src/detector/heartbeat.ts';

const PING = { from: 1, to: 2, tick: 30, link: 0, mark: 20 };
const UNTAGGED = { ...PING, tag: new Uint8Array(0) };
const heartbeatOf = (number: number, incarnation = number) =>
  ({ from: `node${number}`, incarnation }) as Heartbeat;
const newKeys = () => new PingKeys(randomUUID);

function acquainted() {
  const daemons = [newKeys(), newKeys(), newKeys()] as const;
  for (const [from, sender] of daemons.entries()) {
    for (const [to, receiver] of daemons.entries())
      if (from !== to) receiver.takeKey(sender.withKey(heartbeatOf(from + 1), `node${to + 1}`));
  }
  const [first, second, third] = daemons;
  return { first, second, third, ping: first.tagged(PING) ?? expect.fail('no key') };
}

it('a ping counts at its receiver, and its echo at its sender', () => {
  const { first, second, ping } = acquainted();
  expect(second.isAuthentic({ ...ping, isEcho: false })).toBe(true);
  expect(first.isAuthentic({ ...ping, isEcho: true })).toBe(true);
});

it.each([
  { from: 3 },
  { to: 3 },
  { tick: 31 },
  { link: 1 },
  { mark: 21 },
  { tag: new Uint8Array(16) },
  { tag: new Uint8Array(0) },
])('neither counts after the change %o', (change) => {
  const { first, second, ping } = acquainted();
  expect(second.isAuthentic({ ...ping, ...change, isEcho: false })).toBe(false);
  expect(first.isAuthentic({ ...ping, ...change, isEcho: true })).toBe(false);
});

it('an echo counts after a later ping has left', () => {
  const { first, ping } = acquainted();
  first.tagged({ ...PING, tick: 34 });
  expect(first.isAuthentic({ ...ping, isEcho: true })).toBe(true);
});

it('a ping counts neither back at its sender nor at a third node', () => {
  const { first, third, ping } = acquainted();
  expect(first.isAuthentic({ ...ping, isEcho: false })).toBe(false);
  expect(first.isAuthentic({ ...ping, from: 2, to: 1, isEcho: false })).toBe(false);
  expect(third.isAuthentic({ ...ping, isEcho: false })).toBe(false);
});

it('a daemon that has sent no key gets no ping, and no ping in its name counts', () => {
  const keys = newKeys();
  keys.takeKey(heartbeatOf(2));
  expect(keys.tagged(PING)).toBeNull();
  expect(keys.isAuthentic({ ...UNTAGGED, isEcho: true })).toBe(false);
  expect(keys.isAuthentic({ ...UNTAGGED, from: 2, to: 1, isEcho: false })).toBe(false);
});
