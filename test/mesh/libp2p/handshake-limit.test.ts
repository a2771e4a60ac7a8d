import { expect, it, vi } from 'vitest';
import { type Handshake, HandshakeLimit } from '../../../src/mesh/libp2p/handshake-limit.ts';

it('the handshake of a member does not wait for those of strangers', async () => {
  const limit = new HandshakeLimit(1_000, (host) => host === 'member');
  const strangers = Array.from({ length: 40 }, (_, at) => `stranger-${at}`);
  const served: string[] = [];
  for (const host of [...strangers, 'member']) {
    const onData = () => void served.push(host);
    const handshake: Handshake = { status: 'open', abort: vi.fn(), send: vi.fn(), onData };
    expect(limit.begin(handshake, host, 0)).toBe(true);
    handshake.onData?.(new Uint8Array(1));
  }
  await vi.waitUntil(() => served.includes('member'), 240_000);
  expect(served.indexOf('member')).toBeLessThanOrEqual(1);
});

it('strangers cannot collect open handshakes over several periods', () => {
  const limit = new HandshakeLimit(1_000, (host) => host === 'member');
  const ended: string[] = [];
  const hosts = ['member', ...Array.from({ length: 41 }, (_, at) => `stranger-${at}`)];
  for (const [at, host] of hosts.entries()) {
    const abort = () => void ended.push(host);
    limit.begin({ status: 'open', abort, send: vi.fn(), onData: vi.fn() }, host, at * 100);
  }
  expect(ended).toEqual(['stranger-0']);
});
