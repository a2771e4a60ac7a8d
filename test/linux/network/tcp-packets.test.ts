/** Any client can send a SYN. `kernel-clients.programs.test.ts` has the packets that a kernel must accept. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { connectionOf, readSyn, synPacket } from '../../../src/linux/network/tcp-packets.ts';

/** From port 40000 to port 5432, with one option. */
const HEADER = Buffer.from('9c40153800000001000000006002ffff00000000020405b4', 'hex');
const synOf = (client: string, server: string) =>
  synPacket({
    client: { address: Buffer.from(client, 'hex'), port: 40_000 },
    server: { address: Buffer.from(server, 'hex'), port: 5_432 },
    header: HEADER,
  }).bytes;
const changed = (packet: Buffer, at: number, value: number) => Buffer.from(packet.with(at, value));

describe.each([
  { family: 4, client: 'c6336402', server: 'c0000232', protocolAt: 9 },
  { family: 6, client: '1'.repeat(32), server: '2'.repeat(32), protocolAt: 6 },
])('a SYN over IPv$family', ({ client, server, protocolAt }) => {
  const packet = synOf(client, server);
  const flagsAt = packet.length - HEADER.length + 13;

  it('keeps its ends and options, and loses its data', () => {
    const syn = assertDefined(readSyn(Buffer.concat([packet, Buffer.from('data')])), 'a SYN');
    expect(connectionOf(syn.server, syn.client)).toBe(`${server}1538${client}9c40`);
    expect(synPacket(syn).bytes).toEqual(packet);
  });

  it('is none with another flag or protocol, or if it is cut short', () => {
    const others: Buffer[] = [0x12, 0x03, 0x06, 0x10].map((flags) =>
      changed(packet, flagsAt, flags),
    );
    others.push(changed(packet, protocolAt, 17), changed(packet, flagsAt - 1, 0x40));
    for (let length = 0; length < packet.length; length += 1)
      others.push(packet.subarray(0, length));
    expect(others.filter((other) => readSyn(other) !== null)).toEqual([]);
  });

  it('is read and rebuilt without an exception, however it is damaged', async () => {
    const damage = fc.array(fc.tuple(fc.nat(packet.length - 1), fc.nat(255)));
    const read = (changes: readonly [number, number][]) => {
      const syn = readSyn(changes.reduce((bytes, change) => changed(bytes, ...change), packet));
      if (syn !== null) expect(readSyn(synPacket(syn).bytes)).not.toBeNull();
    };
    await fc.assert(fc.property(damage, read), { seed: 1, numRuns: 500 });
  });
});

it('a fragment is no SYN', () => {
  expect(readSyn(changed(synOf('c6336402', 'c0000232'), 6, 0x20))).toBeNull();
});
